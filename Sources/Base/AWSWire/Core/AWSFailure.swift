// The error of a call to AWS or of a credential look-up.

/// Why credentials or a response could not be obtained. The description is for logs and never contains a secret.
public struct AWSFailure: Error, Sendable, Equatable, CustomStringConvertible {
  public let description: String
  /// STS has refused to issue credentials, as opposed to being unavailable.
  var isDenial: Bool = false

  public init(_ description: String) { self.description = description }
}
