// Local values for the settings that tell a CDK application where it is deployed and what its parts are called.
import APIModel
import Config
import Foundation

/// Secrets and the addresses of other services get none, because the application would only fail later.
struct DeploymentSettings {
  let project: FrameworkProject
  /// Otherwise only the account and the region get values.
  let hasPlaceholders: Bool

  /// - Parameter names: of variables or context, such as `ZONE_NAME`, `zoneName` or `zone-name`.
  func values(for names: [String]) -> [String: String] {
    var values: [String: String] = [:]
    for name in names where !name.hasPrefix("CDK_DEFAULT_") {
      let words: String = name.replacingOccurrences(of: "(?<=[a-z])(?=[A-Z])|[-:.]", with: "_", options: .regularExpression).lowercased()
      values[name] = rules(for: words).first { words.range(of: "(^|_)(\($0.ending))$", options: .regularExpression) != nil }?.value
    }
    return values
  }

  private func rules(for words: String) -> [(ending: String, value: String)] {
    let account: String = ExecuteAPISettings().account
    let target: [(String, String)] = [("account(_id|_number)?", account), ("region(_name)?", project.defaultRegion)]
    guard hasPlaceholders else { return target }
    let label: String = words.replacing("_", with: "-")
    return target + [
      ("^((app|cdk|deploy|deployment|target)_)?(stage|env|environment)(_name)?", "dev"),
      ("^((api|app|aws|base|custom|root|site)_)?domain(_name)?|zone_name", "example.invalid"), ("zone_id", "Z0000000000000"),
      ("zone_cert|cert(ificate)?_arn", "arn:aws:acm:us-east-1:\(account):certificate/\(label)"),
      ("layer(_version)?_arn", "arn:aws:lambda:\(project.defaultRegion):\(account):layer:\(label):1"),
      ("email(_address)?", "dev@example.com"), ("vpc_id", "vpc-00000000"),
      ("(app|bucket|project|queue|stack|table)_name|bucket|subdomain", label),
    ]
  }
}
