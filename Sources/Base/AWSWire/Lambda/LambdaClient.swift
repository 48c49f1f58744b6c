// The entry point for calling functions that run at AWS.

/// Shares credentials and connections among remote functions. Creating a client or a function does no I/O.
public final class LambdaClient: Sendable {
  private let provider: CredentialProvider

  /// - Parameters:
  ///   - environment: the variables that configure AWS's SDKs, usually the process's.
  ///   - defaultRegion: used if neither a function's ARN, the environment nor the profile names a region.
  ///   - endpoints: URLs by service, and under the empty name for all others. They win over the environment.
  ///   - warn: called on any thread when credentials cannot be obtained.
  public init(
    environment: [String: String], defaultRegion: String, endpoints: [String: String] = [:], warn: @escaping @Sendable (String) -> Void
  ) {
    provider = CredentialProvider(environment: environment, defaultRegion: defaultRegion, endpoints: endpoints, warn: warn)
  }

  public func function(_ reference: FunctionReference) -> RemoteFunction { RemoteFunction(reference, provider: provider) }

  /// Fails the calls in flight and all later ones, and waits for the client's thread to end.
  public func shutdown() { provider.shutdown() }
}
