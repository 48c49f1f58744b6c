// How the stage compiler finds the function that an integration names.
import AWSWire

/// Why a function that a definition names cannot be called.
public struct FunctionLookupError: Error, Equatable, Sendable {
  /// What is wrong and how to fix it. The compiler adds the place.
  public let message: String

  public init(_ message: String) { self.message = message }
}

/// Maps function references to invokers. It runs when a stage is compiled, never for a request.
public struct FunctionResolver {
  let resolve: (FunctionReference) -> Result<(any FunctionInvoker)?, FunctionLookupError>

  public init(_ resolve: @escaping (FunctionReference) -> Result<any FunctionInvoker, FunctionLookupError>) {
    self.resolve = { reference in resolve(reference).map { $0 } }
  }

  private init(constant: Result<(any FunctionInvoker)?, FunctionLookupError>) { resolve = { _ in constant } }

  /// Refuses every function.
  public static var empty: FunctionResolver {
    FunctionResolver { .failure(FunctionLookupError("there is no function \"\($0.name)\"; add it under `functions`")) }
  }

  /// Accepts every function and calls none, for commands that serve no requests.
  public static var offline: FunctionResolver { FunctionResolver(constant: .success(nil)) }
}
