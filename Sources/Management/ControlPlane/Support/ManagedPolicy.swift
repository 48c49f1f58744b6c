// A managed IAM policy as it is stored, and its attachments to roles.
import Runtime

/// The members with capital letters are those of `GetPolicy`. A role's record has the `attachment` of each policy in `managed`, by ARN.
struct ManagedPolicy {
  static let prefix: String = "iam-policy/"
  private static let denial: String = #"{"Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}"#

  var json: JSONValue

  var arn: String { json.string("Arn") }
  var key: String { ManagedPolicy.key(arn) }
  var defaultVersion: String { json.string("DefaultVersionId") }
  /// It changes with the default version. So a new version rewrites each role, and needs the same permission as an inline policy.
  var attachment: JSONValue { json.picking(["PolicyId", "DefaultVersionId"]) }

  static func key(_ arn: String) -> String { prefix + IAMService.policyName(arn) }

  static func read(_ arn: String, in reader: any RecordReader) throws -> ManagedPolicy? {
    try reader.read(key(arn)).map(ManagedPolicy.init).flatMap { $0.arn == arn ? $0 : nil }
  }

  /// Null for an ARN that is not stored, which may name a policy of AWS or of the configuration, outside the deployer's scope.
  static func attachment(_ arn: String, in store: RecordStore) throws -> JSONValue {
    try read(arn, in: store.unguarded) == nil ? .null : read(arn, in: store)?.attachment ?? .null
  }

  /// Like `attachment`. It also rewrites the policy, so that a concurrent change of that finds the role.
  static func attach(_ arn: String, in transaction: RecordTransaction) throws -> JSONValue {
    guard try transaction.storedBytes(key(arn)).map(RecordGuard.parse)?[text: "Arn"] == arn, var policy = try read(arn, in: transaction)
    else {
      return .null
    }
    policy.json[text: "revision"] = ControlCall.randomID(12)
    transaction.write(policy.key, policy.json)
    return policy.attachment
  }

  /// The default versions of a role's policies. One that cannot be read denies everything, because it may have had a denial.
  static func documents(of role: JSONValue, in store: RecordStore?) -> [String] {
    role[at: "managed"].members.map { attached in
      guard let store, let policy = try? read(attached.name, in: store), policy.json["PolicyId"] == attached.value["PolicyId"] else {
        return denial
      }
      return policy.json[at: "versions"][at: policy.defaultVersion].string("Document")
    }
  }

  func isAttached(to role: JSONValue) -> Bool {
    role[at: "managed"][arn] != nil || arn.hasPrefix(ManagedPolicy.publishedPrefix) && role[at: "attached"].strings.contains(arn)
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
