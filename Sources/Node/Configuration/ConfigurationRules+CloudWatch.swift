// Reads and checks `metrics.cloudwatch`, whose endpoint, region and credentials may come from AWS's standard settings.
import AWSWire

extension Configuration.CloudWatch {
  init(_ section: ConfigurationSection, environment: [String: String]) throws(Quantities.Refusal) {
    let standard = AWSEnvironment(environment)
    guard let region = section.text("region") ?? standard.region else {
      throw .init("has no region; add `region`, or set AWS_REGION")
    }
    let url: String
    do { url = try section.text("endpoint") ?? standard.origin(of: "cloudwatch", hostPrefix: "monitoring", region: region) } catch {
      throw .init("has no `endpoint`, and none can be derived: \(error)")
    }
    let (keyID, secret, token): (String?, String?, String?) = (
      section.text("access_key"), section.text("secret_key"), section.text("session_token")
    )
    guard (keyID == nil) == (secret == nil), token == nil || keyID != nil else {
      throw .init("needs both `access_key` and `secret_key`; leave out all keys to use AWS's credential chain")
    }
    self.init(endpoint: try ServiceURL.parse(url), region: region, keyID: keyID, secret: secret, sessionToken: token)
  }
}

extension ConfigurationRules {
  func cloudWatch(_ checker: inout ConfigurationChecker) {
    guard let section = root.section("metrics")?.section("cloudwatch") else { return }
    // A value that was already reported would look like a missing one.
    guard section.values.values.allSatisfy({ $0.text != nil }) else { return }
    do { _ = try Configuration.CloudWatch(section, environment: checker.environment) } catch {
      checker.fault(section.mark, section.path, error.reason)
    }
  }
}
