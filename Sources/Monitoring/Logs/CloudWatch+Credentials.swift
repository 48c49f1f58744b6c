// The credentials that the configuration gives for exporting logs and metrics to CloudWatch.
import AWSWire
import Config

extension Configuration.CloudWatch {
  /// Nil if the credential chain is to be used.
  public var credentials: AWSCredentials? {
    let keys: (id: String?, secret: String?) = (keyID, secret)
    guard let id = keys.id, let secret = keys.secret else { return nil }
    return AWSCredentials(keyID: id, secret: secret, sessionToken: sessionToken)
  }
}
