// Finds the function that an integration names: in the API's stack, in the node's configuration, among the uploaded ones, or at AWS.
import APIModel
import AWSWire
import Catalog
import ControlPlane
import Functions
import Gateway
import Runtime

/// Resolves the functions of one API while its stages are compiled.
final class FunctionDirectory {
  private let service: FunctionService
  private let table: FileFunctions
  private let stack: [String: PackagedFunction]
  private let stackName: String
  private var resolved: [String: Result<any FunctionInvoker, UnavailableFunction>] = [:]
  /// The functions on this node that the API calls.
  private(set) var local: [any FunctionInvoker] = []
  /// The names that an uploaded function must not take: those of the stack, and those of the functions that the API calls at AWS.
  private(set) var reservedNames: Set<String>
  private let review: StageReview?

  /// - Parameter review: for a deployer's API.
  init(_ service: FunctionService, table: FileFunctions, stack: StackPart? = nil, review: StageReview? = nil) {
    self.service = service
    self.review = review
    self.table = table
    self.stack = Dictionary((stack?.functions ?? []).map { ($0.definition.name, $0) }) { first, _ in first }
    (stackName, reservedNames) = (stack?.stack ?? "", Set(self.stack.keys))
  }

  var resolver: FunctionResolver {
    FunctionResolver { reference in
      self.service.exclusively { self.resolve(reference) }.mapError { FunctionLookupError($0.description) }
    }
  }

  private func resolve(_ reference: FunctionReference) -> Result<any FunctionInvoker, UnavailableFunction> {
    if let review, let reason = review.refusal(of: review.stageGuard.use(of: reference)) {
      return .failure(UnavailableFunction(description: reason))
    }
    if let function = stack[reference.name] { return resolve(function, from: .stack(stackName)) }
    if let function = table.local[reference.name] { return resolve(function, from: .file) }
    if let remote = table.names.remote[reference.name] { return .success(service.invoker(atAWS: remote)) }
    let isAtAWS: Bool = reference.isAtAWS && review?.stageGuard.allows(GrantUse(.awsCredentials)) != false
    if isAtAWS { reservedNames.insert(reference.name) }
    if service.mayBeUploaded(reference) {
      let fallback: (any FunctionInvoker)? = isAtAWS && service.callsUndeclaredFunctions ? service.invoker(atAWS: reference) : nil
      return .success(service.invoker(uploaded: reference, fallback: fallback))
    }
    if isAtAWS && service.callsUndeclaredFunctions { return .success(service.invoker(atAWS: reference)) }
    return .failure(UnavailableFunction(description: unknown(reference.name, isAtAWS: isAtAWS)))
  }

  private func resolve(_ function: PackagedFunction, from origin: ResourceOrigin) -> Result<any FunctionInvoker, UnavailableFunction> {
    let name: String = function.definition.name
    if let known = resolved[name] { return known }
    let result: Result<any FunctionInvoker, UnavailableFunction>
    do throws(UnavailableFunction) {
      let invoker: any FunctionInvoker = try service.invoker(for: function, from: origin)
      local.append(invoker)
      result = .success(invoker)
    } catch { result = .failure(UnavailableFunction(description: "the function \(name) cannot run: \(error)")) }
    resolved[name] = result
    return result
  }

  private func unknown(_ name: String, isAtAWS: Bool) -> String {
    let known: [String] = table.names.all.union(stack.keys).sorted()
    let suggestion: String = NearMiss.nearest(to: name, among: known).map { " (did you mean \($0)?)" } ?? ""
    guard service.isDevelopment else { return "there is no function \(name)\(suggestion); add it to `functions` in the configuration" }
    return "there is no function \(name)\(suggestion); run it here with `--function \(name)=FOLDER/MODULE.HANDLER`"
      + (isAtAWS ? ", or call it at AWS with `--aws`" : "")
  }
}
