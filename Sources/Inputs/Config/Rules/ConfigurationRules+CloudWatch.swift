// Reads and checks `metrics.cloudwatch` and `log.cloudwatch`, whose endpoint, region and credentials may come from AWS's standard settings.
import AWSWire

extension Configuration.CloudWatch {
  init(_ section: ConfigurationSection, environment: [String: String], isForLogs: Bool = false) throws(Quantities.Refusal) {
    let standard = AWSEnvironment(environment)
    guard let region = section.text("region") ?? standard.region else {
      throw .init("has no region; add `region`, or set AWS_REGION")
    }
    let url: String
    let (service, prefix): (String, String) = isForLogs ? ("cloudwatch_logs", "logs") : ("cloudwatch", "monitoring")
    do { url = try section.text("endpoint") ?? standard.origin(of: service, hostPrefix: prefix, region: region) } catch {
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
  public func cloudWatch(_ checker: inout ConfigurationChecker) {
    for name in ["metrics", "log"] { cloudWatch(in: name, &checker) }
  }

  /// Whether access and execution logs go to CloudWatch Logs, here or at AWS, even without a destination in `log`.
  var collectsLogs: Bool {
    let isStored: Bool = root.section("admin")?.texts("deployers").isEmpty == false && root.section("log")?["store"]?.size != 0
    return isStored || root.section("log")?["cloudwatch"] != nil
  }

  private func cloudWatch(in parent: String, _ checker: inout ConfigurationChecker) {
    guard let section = root.section(parent)?.section("cloudwatch") else { return }
    // A value that was already reported would look like a missing one.
    guard section.values.values.allSatisfy({ $0.text != nil }) else { return }
    do { _ = try Configuration.CloudWatch(section, environment: checker.environment, isForLogs: parent == "log") } catch {
      checker.fault(section.mark, section.path, error.reason)
    }
  }
}
