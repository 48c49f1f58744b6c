// What the user tells `tidegate init --cluster`, and the names that follow from it.
import APIModel
import Runtime

/// Unless it has a `problem`, its texts need no quoting in YAML or in a shell.
public struct ClusterLayout {
  struct Machine {
    let address: String
    let publicAddress: String

    var isValid: Bool {
      [address, publicAddress].allSatisfy { ClusterLayout.isWord($0, ".:") && SocketAddress(host: $0, port: 1)?.isUnspecified == false }
    }

    func endpoint(_ port: UInt16) -> String { HostPort(host: address, port: port).description }
  }

  /// How the names of AWS's public layers of libraries begin.
  static let publicLayers: [String] = ["AWSLambdaPowertools", "AWSSDKPandas-", "AWSDataWrangler-"]
  static let layerParameters: [String] = ["/aws/service/powertools/", "/aws/service/aws-sdk-pandas/"]
  /// Common types that need no network, for which `ClusterIAM` has the permissions.
  private static let commonTypes: [String] = [
    "Pipes::Pipe", "KinesisFirehose::DeliveryStream", "IoT::TopicRule", "Events::Connection", "Events::ApiDestination",
    "Cognito::UserPoolIdentityProvider", "Cognito::UserPoolUser", "Cognito::UserPoolUserToGroupAttachment", "Cognito::ManagedLoginBranding",
    "Cognito::UserPoolUICustomizationAttachment", "Scheduler::Schedule", "Scheduler::ScheduleGroup", "Events::EventBusPolicy",
    "SQS::QueueInlinePolicy", "SNS::TopicInlinePolicy",
  ]
  static let cloudFrontTypes: [String] = [
    "Distribution", "OriginAccessControl", "CloudFrontOriginAccessIdentity", "CachePolicy", "OriginRequestPolicy", "ResponseHeadersPolicy",
    "Function",
  ]
  private static let machinesMax: Int = 64

  let machines: [Machine]
  let name: String
  let account: String?
  let region: String
  let prefix: String
  let nodeRole: String?

  /// Without a prefix, stacks reach all of the account's data.
  var opensAccount: Bool { prefix.isEmpty }
  /// A distribution could read a bucket outside the prefix through that bucket's origin access identity.
  var companionTypes: [String] {
    ClusterLayout.commonTypes + (opensAccount ? ClusterLayout.cloudFrontTypes.map { "CloudFront::" + $0 } : [])
  }

  public init(nodes: [String], name: String, account: String?, region: String, prefix: String, nodeRole: String?) {
    machines = nodes.map { text in
      let parts: [String] = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
      return Machine(address: parts[0], publicAddress: parts[parts.count - 1])
    }
    self.name = Grant.normalized(name)
    self.account = account
    self.region = region
    self.prefix = prefix
    self.nodeRole = nodeRole
  }

  var partition: String { region.hasPrefix("cn-") ? "aws-cn" : region.hasPrefix("us-gov-") ? "aws-us-gov" : "aws" }
  /// Begins the names at AWS. Clusters in one account must not share it.
  var label: String { "tidegate-\(name.prefix { $0 != "." }.prefix(10))-\(String(StableHash.hash(name), radix: 36).suffix(4))" }
  var rolePrefix: String { label + "-app-" }
  var principal: String { nodeRole ?? iam("role/\(label)-node") }
  var companionRole: String { iam("role/\(label)-companion") }
  var codeBucket: String { "\(label)-code-\(account ?? "")" }
  var boundary: String { iam("policy/\(label)-boundary") }

  func iam(_ resource: String) -> String { "arn:\(partition):iam::\(account ?? ""):\(resource)" }

  public var problem: String? {
    if !(1...ClusterLayout.machinesMax).contains(machines.count) { return "--cluster needs 1 to \(ClusterLayout.machinesMax) of --node." }
    if let index = machines.firstIndex(where: { !$0.isValid }) {
      return "--node number \(index + 1) is not an IP address or PRIVATE=PUBLIC."
    }
    if Set(machines.map { SocketAddress(host: $0.address, port: 1) }).count < machines.count { return "--node repeats an address." }
    let labels: [Substring] = name.split(separator: ".", omittingEmptySubsequences: false)
    let hasLabels: Bool = labels.count > 1 && labels.allSatisfy { (1...63).contains($0.count) && $0.first != "-" && $0.last != "-" }
    guard hasLabels, name.count <= 200, ClusterLayout.isWord(name, ".-"), labels.last?.first?.isLetter == true else {
      return "--name takes a DNS name in ASCII, such as api.example.com."
    }
    if let account, account.utf8.count != 12 || !account.allSatisfy({ $0.isASCII && $0.isNumber }) { return "--account takes 12 digits." }
    guard ClusterLayout.isWord(region, "-"), region.split(separator: "-").count > 2, region.last?.isNumber == true else {
      return "--region takes a name such as eu-west-1."
    }
    guard ClusterLayout.isWord(prefix, "-_"), prefix.count <= 20 else { return "--prefix takes up to 20 letters, digits, - and _." }
    guard principal.hasPrefix(iam("role/")), !principal.hasSuffix("/"), ClusterLayout.isWord(principal, ":/+=.@_-") else {
      return "--node-role takes the ARN of a role in the account of --account."
    }
    return nil
  }

  fileprivate static func isWord(_ text: String, _ punctuation: String) -> Bool {
    text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber) || punctuation.contains($0) }
  }
}
