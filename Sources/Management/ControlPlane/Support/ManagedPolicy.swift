// A managed IAM policy as it is stored, and its attachments to roles.
import APIModel
import Runtime

/// The members with capital letters are those of `GetPolicy`. A role's record has the `attachment` of each policy in `managed`, by ARN.
struct ManagedPolicy: JSONRecord {
  struct Version: JSONRecord {
    var document: String = ""
    var creationTime: String?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("Document", &document)
      map("CreateDate", &creationTime)
    }
  }

  struct Attachment: JSONRecord {
    var policyID: String = ""
    var version: String = ""
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("PolicyId", &policyID)
      map("DefaultVersionId", &version)
    }
  }

  static let prefix: String = "iam-policy/"
  private static let denial: String = #"{"Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}"#

  var id: String = ""
  var arn: String = ""
  var path: String = ""
  var description: String?
  var tags: JSONValue = nil
  var versions: NamedValues<Version> = [:]
  var lastNumber: Int = 0
  var updateTime: String?
  var defaultVersion: String = ""
  var revision: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("PolicyId", &id)
    map("Arn", &arn)
    map("Path", &path)
    map("Description", &description)
    map("Tags", &tags)
    map("versions", &versions)
    map("published", &lastNumber)
    map("UpdateDate", &updateTime)
    map("DefaultVersionId", &defaultVersion)
    map("revision", &revision)
  }

  var key: String { ManagedPolicy.key(arn) }
  /// It changes with the default version. So a new version rewrites each role, and needs the same permission as an inline policy.
  var attachment: Attachment { Attachment(policyID: id, version: defaultVersion) }

  static func key(_ arn: String) -> String { prefix + IAMService.policyName(arn) }

  static func read(_ arn: String, in reader: any RecordReader) throws -> ManagedPolicy? {
    try reader.read(key(arn), as: ManagedPolicy.self).flatMap { $0.arn == arn ? $0 : nil }
  }

  /// Nil for an ARN that is not stored, which may name a policy of AWS or of the configuration, outside the deployer's scope.
  static func attachment(_ arn: String, in store: RecordStore) throws -> Attachment? {
    try read(arn, in: store.unguarded) == nil ? nil : read(arn, in: store)?.attachment
  }

  /// Like `attachment`. It also rewrites the policy, so that a concurrent change of that finds the role.
  static func attach(_ arn: String, in transaction: RecordTransaction) throws -> Attachment? {
    guard try transaction.storedBytes(key(arn)).map(RecordGuard.parse).map(ManagedPolicy.init(json:))?.arn == arn,
      var policy = try read(arn, in: transaction)
    else {
      return nil
    }
    policy.revision = ControlCall.randomID(12)
    transaction.write(policy.key, policy.json)
    return policy.attachment
  }

  /// The default versions of a role's policies. One that cannot be read denies everything, because it may have had a denial.
  static func documents(of role: RoleRecord, in store: RecordStore?) -> [String] {
    role.managed.map { attached in
      guard let store, let policy = try? read(attached.name, in: store), policy.id == attached.value.policyID else {
        return denial
      }
      return policy.versions[policy.defaultVersion]?.document ?? ""
    }
  }

  func isAttached(to role: RoleRecord) -> Bool {
    role.managed[arn] != nil || arn.hasPrefix(ManagedPolicy.publishedPrefix) && role.attached.contains(arn)
  }
}

// MARK: AWS's policies

extension ManagedPolicy {
  static let publishedPrefix: String = "arn:aws:iam::aws:policy"

  /// The policies of AWS that configurations for functions look up.
  static func published() -> [ManagedPolicy] {
    func actions(_ service: String, _ names: String) -> [String] { names.split(separator: " ").map { "\(service):\($0)" } }
    let logs: [String] = actions("logs", "CreateLogGroup CreateLogStream PutLogEvents")
    let network: [String] = actions(
      "ec2", "CreateNetworkInterface DescribeNetworkInterfaces DeleteNetworkInterface AssignPrivateIpAddresses UnassignPrivateIpAddresses")
    let traces: [String] = actions(
      "xray", "PutTraceSegments PutTelemetryRecords GetSamplingRules GetSamplingTargets GetSamplingStatisticSummaries")
    let all: KeyValuePairs<String, [String]> = [
      "/AdministratorAccess": ["*"],
      "/AmazonAPIGatewayInvokeFullAccess": actions("execute-api", "Invoke ManageConnections"),
      "/AWSXRayDaemonWriteAccess": traces,
      "/AWSXrayWriteOnlyAccess": traces,
      "/service-role/AmazonAPIGatewayPushToCloudWatchLogs": logs
        + actions("logs", "DescribeLogGroups DescribeLogStreams GetLogEvents FilterLogEvents"),
      "/service-role/AWSLambdaBasicExecutionRole": logs,
      "/service-role/AWSLambdaDynamoDBExecutionRole": actions("dynamodb", "DescribeStream GetRecords GetShardIterator ListStreams") + logs,
      "/service-role/AWSLambdaENIManagementAccess": network,
      "/service-role/AWSLambdaRole": ["lambda:InvokeFunction"],
      "/service-role/AWSLambdaSQSQueueExecutionRole": actions("sqs", "ReceiveMessage DeleteMessage GetQueueAttributes") + logs,
      "/service-role/AWSLambdaVPCAccessExecutionRole": logs + network + ["ec2:DescribeSubnets"],
    ]
    return all.map { path, allowed in
      let name: String = IAMService.policyName(path)
      let document: JSONValue = [
        "Version": "2012-10-17", "Statement": [["Effect": "Allow", "Action": JSONValue(strings: allowed), "Resource": "*"]],
      ]
      return ManagedPolicy(json: [
        "PolicyName": .string(name), "Arn": .string(publishedPrefix + path), "Path": .string(String(path.dropLast(name.count))),
        "PolicyId": .string("ANPA" + String(StableHash.hash(name), radix: 16, uppercase: true)), "DefaultVersionId": "v1",
        "versions": ["v1": ["Document": .string(document.text())]],
      ])
    }
  }
}
