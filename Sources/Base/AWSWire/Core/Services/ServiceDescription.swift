// What a caller must know about an AWS service: its names, its host and its wire protocol.

public struct ServiceDescription: Sendable, Equatable {
  /// The JSON protocol: `POST /` with the operation in `X-Amz-Target`.
  public struct JSONProtocol: Sendable, Equatable {
    public let targetPrefix: String
    public let contentType: String
  }

  /// As in an integration's ARN: `states`.
  public let name: String
  public private(set) var json: JSONProtocol?
  /// The `Version` parameter, if the service speaks the query protocol.
  public private(set) var queryVersion: String?
  private var endpoints: EndpointTable.Service
  /// What a resource or an operation puts before the service's host, with its dot or hyphen.
  private var hostLabel: String = ""

  /// As in `AWS_ENDPOINT_URL_<ID>`, in lower case: `sfn`.
  public var id: String { endpoints.id }
  public var signingName: String { endpoints.signingName }
  /// What precedes the region in the host name at AWS.
  public var hostPrefix: String { hostLabel + endpoints.hostPrefix }
  public var isS3: Bool { name == "s3" }

  /// A service that botocore does not know gets the usual names. Without a protocol here, requests are sent as the integration maps them.
  public init(named name: String) { self = ServiceDescription.known[name] ?? ServiceDescription(name) }

  /// - Parameter listedAs: its name in `EndpointTable`, where integrations use another one.
  private init(_ name: String, listedAs: String? = nil, json: (String, String)? = nil, query: String? = nil) {
    (self.name, queryVersion) = (name, query)
    endpoints = EndpointTable.services[listedAs ?? name] ?? EndpointTable.Service(name)
    self.json = json.map { JSONProtocol(targetPrefix: $0, contentType: "application/x-amz-json-\($1)") }
    // The GraphQL endpoints of AppSync are not in botocore.
    if name == "appsync-api" { (endpoints.id, endpoints.signingName) = ("appsync", "appsync") }
  }

  /// The names under which an endpoint can be configured, the preferred one first.
  var settingNames: [String] { [id, name, EndpointTable.Service(name).id] }

  /// Returns nil if the service has no endpoint of this variant in the region.
  func resolve(region: String, variant: EndpointTable.Variant) -> (host: String, signingRegion: String)? {
    EndpointTable.resolve(endpoints, region: region, variant: variant).map { (hostLabel + $0.host, $0.signingRegion) }
  }

  /// The service behind `SUBDOMAIN.SERVICE`, or behind an operation that has a host of its own.
  func specialized(subdomain: String?, action: String?) -> ServiceDescription {
    var result: ServiceDescription = self
    // A bucket is addressed by path, which every compatible server understands.
    guard let subdomain, !isS3 else {
      if name == "states", action == "StartSyncExecution" { result.hostLabel = "sync-" }
      return result
    }
    // The last labels may name a service, as in `runtime.sagemaker`. The others name a resource.
    let labels: [Substring] = subdomain.split(separator: ".")
    var resourceLabels: Int = labels.count
    for start in labels.indices.suffix(3) {
      let full: String = (labels[start...].joined(separator: ".") + "." + name).lowercased()
      guard let listed = EndpointTable.services[full] else { continue }
      if listed != endpoints {
        let other = ServiceDescription(named: full)
        (result.endpoints, result.json, result.queryVersion) = (listed, other.json, other.queryVersion)
      }
      resourceLabels = start
      break
    }
    result.hostLabel = labels[..<resourceLabels].map { "\($0)." }.joined()
    // An account's own IoT endpoint, `ID-ats.iot`, takes the place of `data-ats.iot`.
    if name == "iotdata" { result.endpoints.hostPrefix = "iot" }
    return result
  }

  private static let known: [String: ServiceDescription] = Dictionary(uniqueKeysWithValues: protocols.map { ($0.name, $0) })

  private static let protocols: [ServiceDescription] = [
    .init("acm", json: ("CertificateManager", "1.1")),
    .init("athena", json: ("AmazonAthena", "1.1")),
    .init("autoscaling", query: "2011-01-01"),
    .init("cloudformation", query: "2010-05-15"),
    .init("codebuild", json: ("CodeBuild_20161006", "1.1")),
    .init("codepipeline", json: ("CodePipeline_20150709", "1.1")),
    .init("cognito-identity", json: ("AWSCognitoIdentityService", "1.1")),
    .init("cognito-idp", json: ("AWSCognitoIdentityProviderService", "1.1")),
    .init("comprehend", json: ("Comprehend_20171127", "1.1")),
    .init("dynamodb", json: ("DynamoDB_20120810", "1.0")),
    .init("ec2", query: "2016-11-15"),
    .init("ecr", listedAs: "api.ecr", json: ("AmazonEC2ContainerRegistry_V20150921", "1.1")),
    .init("ecs", json: ("AmazonEC2ContainerServiceV20141113", "1.1")),
    .init("email", query: "2010-12-01"),
    .init("events", json: ("AWSEvents", "1.1")),
    .init("firehose", json: ("Firehose_20150804", "1.1")),
    .init("glue", json: ("AWSGlue", "1.1")),
    .init("iam", query: "2010-05-08"),
    .init("iotdata", listedAs: "data-ats.iot"),
    .init("kinesis", json: ("Kinesis_20131202", "1.1")),
    .init("kms", json: ("TrentService", "1.1")),
    .init("logs", json: ("Logs_20140328", "1.1")),
    .init("monitoring", json: ("GraniteServiceVersion20100801", "1.0"), query: "2010-08-01"),
    .init("rds", query: "2014-10-31"),
    .init("redshift-data", json: ("RedshiftData", "1.1")),
    .init("rekognition", json: ("RekognitionService", "1.1")),
    .init("sagemaker", listedAs: "api.sagemaker", json: ("SageMaker", "1.1")),
    .init("secretsmanager", json: ("secretsmanager", "1.1")),
    .init("ses", listedAs: "email", query: "2010-12-01"),
    .init("sns", query: "2010-03-31"),
    .init("sqs", json: ("AmazonSQS", "1.0"), query: "2012-11-05"),
    .init("ssm", json: ("AmazonSSM", "1.1")),
    .init("states", json: ("AWSStepFunctions", "1.0")),
    .init("streams.dynamodb", json: ("DynamoDBStreams_20120810", "1.0")),
    .init("sts", query: "2011-06-15"),
    .init("swf", json: ("SimpleWorkflowService", "1.0")),
    .init("textract", json: ("Textract", "1.1")),
    .init("transcribe", json: ("Transcribe", "1.1")),
    .init("translate", json: ("AWSShineFrontendService_20170701", "1.1")),
  ]
}
