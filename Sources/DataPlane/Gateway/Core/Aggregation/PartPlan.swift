// One part of an aggregate, compiled: its backend, and the texts from which its request is made.
import APIModel
import AWSWire
import Runtime
import VTL

final class PartPlan: Sendable {
  enum Backend: Sendable {
    case upstream(String)
    case function(FunctionPlan)
    case service(ServicePlan, action: ArraySlice<UInt8>?)
  }

  let definition: AggregateDefinition.Part
  let backend: Backend
  let method: ArraySlice<UInt8>
  let path: PlaceholderText
  let query: [(name: ArraySlice<UInt8>, value: PlaceholderText)]
  let headers: [(name: ArraySlice<UInt8>, value: PlaceholderText)]
  let body: PlaceholderText?
  let select: JSONPath?
  /// One bit for each part that it waits for.
  let dependencies: UInt64
  /// `"name":`
  let memberName: [UInt8]

  var sources: [PlaceholderText.Source] { PartPlan.sources(path, query + headers, body) }
  var service: ServicePlan? { if case .service(let plan, _) = backend { plan } else { nil } }

  /// Whether a function gets the client's whole request as a proxy event.
  var sendsEvent: Bool { if case .function = backend { body == nil } else { false } }

  init(
    _ part: AggregateDefinition.Part, parameters: [String], parts: [String], functions: FunctionResolver, services: ServiceDirectory
  ) throws(AggregateError) {
    func text(_ text: String, _ key: String) throws(AggregateError) -> PlaceholderText {
      do throws(AggregateError) { return try PlaceholderText(text, parameters: parameters, parts: parts) } catch {
        throw AggregateError(error.message, at: [key])
      }
    }
    let (target, key): (String, String)
    switch part.backend {
    case .upstream(let name): (backend, target, key) = (.upstream(name), part.path ?? "/", "path")
    case .function(let name): (backend, target, key) = (.function(try PartPlan.function(name, part, functions)), "/", "function")
    case .service(let text, let role):
      let (plan, uri): (ServicePlan, ServiceURI) = try PartPlan.service(text, role: role, services)
      backend = .service(plan, action: uri.action.map { Array($0.utf8)[...] })
      (target, key) = (
        plan.endpoint.pathPrefix + uri.path + "?" + uri.query.map { "\($0.name)=\($0.value)" }.joined(separator: "&"), "service"
      )
    }
    let location: Substring = target.prefix { $0 != "?" }
    guard location.hasPrefix("/"), location.utf8.allSatisfy({ PercentEncoding.isSafe($0, isInPath: true) }) else {
      throw AggregateError("must start with `/`; percent-encode spaces, `#` and characters outside ASCII", at: [key])
    }
    path = try text(String(location), key)
    query = try target.dropFirst(location.count + 1).split(separator: "&").map { parameter throws(AggregateError) in
      let name: Substring = parameter.prefix { $0 != "=" }
      let value: String = PercentEncoding.decodedString(parameter.dropFirst(name.count + 1), plusIsBlank: true)
      return (PercentEncoding.decoded(Array(name.utf8)[...]), try text(value, key))
    }
    headers = try part.headers.map { header throws(AggregateError) in (Array(header.name.utf8)[...], try text(header.value, "headers")) }
    body = try part.body.map { body throws(AggregateError) in try text(body, "body") }
    do throws(JSONPathError) {
      select = try part.select.map { path throws(JSONPathError) in try JSONPath(path.hasPrefix("$") ? path : "$." + path) }
    } catch {
      throw AggregateError("is not a JSONPath: \(error)", at: ["select"])
    }
    var awaited: UInt64 = 0
    for case .part(let index, _) in PartPlan.sources(path, query + headers, body) { awaited |= 1 << index }
    for name in part.after {
      guard let index = parts.firstIndex(of: name) else { throw AggregateError("`\(Shown.text(name))` is not a part", at: ["after"]) }
      awaited |= 1 << index
    }
    (definition, dependencies) = (part, awaited)
    method = Array((part.method ?? (part.body == nil ? "GET" : "POST")).utf8)[...]
    memberName = JSONValue.string(part.name).serialized() + [UInt8(ascii: ":")]
  }

  private static func sources(
    _ path: PlaceholderText, _ named: [(name: ArraySlice<UInt8>, value: PlaceholderText)], _ body: PlaceholderText?
  ) -> [PlaceholderText.Source] { path.sources + named.flatMap(\.value.sources) + (body?.sources ?? []) }

  private static func function(
    _ name: String, _ part: AggregateDefinition.Part, _ functions: FunctionResolver
  ) throws(AggregateError) -> FunctionPlan {
    guard let reference = FunctionReference(name) else { throw AggregateError("is not a function's name or ARN", at: ["function"]) }
    switch functions.resolve(reference) {
    case .failure(let error): throw AggregateError(error.message, at: ["function"])
    case .success(let invoker):
      return FunctionPlan(
        reference: reference, invoker: invoker, format: part.body == nil ? .version2 : .custom, mode: .buffered, operationName: nil)
    }
  }

  private static func service(
    _ text: String, role: String?, _ directory: ServiceDirectory
  ) throws(AggregateError) -> (ServicePlan, ServiceURI) {
    if let role, !ServicePlan.isRole(role) { throw AggregateError("is not a role; write arn:aws:iam::ACCOUNT:role/NAME", at: ["role"]) }
    do throws(AWSFailure) {
      let uri: ServiceURI = try ServiceURI(text.hasPrefix("arn:") ? text : "arn:aws:apigateway:\(try directory.defaultRegion()):\(text)")
      guard uri.action?.utf8.allSatisfy(PercentEncoding.isUnreserved) ?? true else {
        throw AWSFailure("the action must be a constant name")
      }
      return (try ServicePlan(uri, role: role, resources: [], directory: directory), uri)
    } catch { throw AggregateError(error.description, at: ["service"]) }
  }
}
