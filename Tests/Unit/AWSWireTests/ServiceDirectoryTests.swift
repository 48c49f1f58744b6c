// Where service integrations are sent, and how responses of compatible servers are translated. Nothing is contacted.
import Runtime
import Testing

@testable import AWSWire

struct ServiceDirectoryTests {
  private func url(_ uri: String, _ environment: [String: String] = [:], endpoints: [String: String] = [:]) throws -> String {
    let parsed: ServiceURI = try ServiceURI("arn:aws:apigateway:\(uri)")
    let directory = ServiceDirectory(environment: environment, defaultRegion: "us-east-1", endpoints: endpoints) { _ in }
    return try directory.endpoint(of: parsed.service, region: parsed.region).url + parsed.path
  }

  @Test(arguments: [
    ("eu-west-1:dynamodb:action/Scan", "https://dynamodb.eu-west-1.amazonaws.com/"),
    ("eu-west-1:states:action/StartSyncExecution", "https://sync-states.eu-west-1.amazonaws.com/"),
    ("cn-north-1:sns:path//", "https://sns.cn-north-1.amazonaws.com.cn/"),
    ("eu-west-1:files.s3:path/{key}", "https://s3.eu-west-1.amazonaws.com/files/{key}"),
    ("eu-west-1:s3:action/GetObject&Bucket={b}&Key={k}", "https://s3.eu-west-1.amazonaws.com/{b}/{k}"),
    ("eu-west-1:abc.appsync-api:path/graphql", "https://abc.appsync-api.eu-west-1.amazonaws.com/graphql"),
    ("eu-west-1:abc-ats.iotdata:path/topics/t", "https://abc-ats.iot.eu-west-1.amazonaws.com/topics/t"),
    ("eu-west-1:runtime.sagemaker:path/endpoints/e", "https://runtime.sagemaker.eu-west-1.amazonaws.com/endpoints/e"),
    ("eu-west-1:iam:action/ListUsers", "https://iam.amazonaws.com/"),
    ("us-gov-east-1:iam:action/ListUsers", "https://iam.us-gov.amazonaws.com/"),
    ("eu-west-1:iotdata:path/topics/t", "https://data-ats.iot.eu-west-1.amazonaws.com/topics/t"),
    ("eu-west-1:ecr:action/ListImages", "https://api.ecr.eu-west-1.amazonaws.com/"),
    ("eu-west-1:abc.data.mediastore:path/a", "https://abc.data.mediastore.eu-west-1.amazonaws.com/a"),
    ("cn-north-1:unheard-of:path/a", "https://unheard-of.cn-north-1.amazonaws.com.cn/a"),
  ])
  func aURINamesItsStandardEndpoint(_ uri: String, _ expected: String) throws { #expect(try url(uri) == expected) }

  @Test func anyNumberOfRolesGetASigner() throws {
    let directory = ServiceDirectory(environment: [:], defaultRegion: "us-east-1", endpoints: [:]) { _ in }
    func signer(_ number: Int) throws -> ServiceSigner {
      try directory.signer(for: ServiceDescription(named: "sqs"), region: "us-east-1", role: "arn:aws:iam::000000000000:role/\(number)")
    }
    let signers: [ServiceSigner] = try (0...1_100).map(signer)
    let again: ServiceSigner = try signer(1_100)
    #expect(again === signers.last)
  }

  @Test func variantsApplyToStandardEndpointsOnly() throws {
    let fips: [String: String] = ["AWS_USE_FIPS_ENDPOINT": "True"]
    #expect(try url("us-east-1:states:action/StartSyncExecution", fips) == "https://sync-states-fips.us-east-1.amazonaws.com/")
    #expect(try url("us-east-1:sqs:path//", fips, endpoints: ["sqs": "http://own"]) == "http://own/")
    #expect(throws: AWSFailure.self) { try url("cn-north-1:s3:path/b", fips) }
    let profile = AWSSettings(
      environment: [:], defaultRegion: "", config: try SharedFile("[default]\nuse_dualstack_endpoint = true\n", path: "config"))
    #expect(try profile.endpoint(of: "lambda", region: "eu-west-1").host == "lambda.eu-west-1.api.aws")
    let logs: String = try AWSEnvironment(fips).origin(of: "cloudwatch_logs", hostPrefix: "logs", region: "us-east-2")
    #expect(logs == "https://logs-fips.us-east-2.amazonaws.com")
  }

  @Test func anEndpointVariableMayUseTheServiceIDOrTheNameInTheURI() throws {
    for variable in ["AWS_ENDPOINT_URL_LEX_RUNTIME_V2", "AWS_ENDPOINT_URL_RUNTIME_V2_LEX"] {
      #expect(try url("us-east-1:runtime-v2-lex:path/a", [variable: "http://own"]) == "http://own/a")
    }
  }

  @Test func theConfigurationWinsOverTheEnvironmentAndOneServiceOverAll() throws {
    let uri: String = "us-east-1:states:action/StartExecution"
    let environment: [String: String] = ["AWS_ENDPOINT_URL": "http://all", "AWS_ENDPOINT_URL_SFN": "http://sfn"]
    #expect(try url(uri, ["AWS_ENDPOINT_URL": "http://all"]) == "http://all/")
    #expect(try url(uri, environment) == "http://sfn/")
    #expect(try url(uri, environment, endpoints: ["": "http://any"]) == "http://any/")
    #expect(try url(uri, environment, endpoints: ["": "http://any", "states": "http://own/a/"]) == "http://own/a/")
  }

  @Test(
    arguments: [
      (
        "<ListTopicsResponse xmlns=\"x\"><Topics><member><Arn>a&amp;&#228;</Arn></member></Topics><Next/></ListTopicsResponse>",
        #"{"ListTopicsResponse":{"Topics":[{"Arn":"a&ä"}],"Next":null}}"#
      ),
      ("<R><ReceiveMessageResult/></R>", #"{"R":{"ReceiveMessageResult":{"messages":null}}}"#),
      ("<?xml version=\"1.0\"?><ErrorResponse><Error><Code>C</Code></Error></ErrorResponse>", #"{"Error":{"Code":"C"}}"#),
      ("<ErrorResponse><Error><Message>No topic</Message></Error></ErrorResponse>", #"{"Error":{"Message":"No topic"}}"#),
      ("<a><b></a>", nil), ("{}", nil),
    ] as [(String, String?)])
  func xmlBecomesTheJSONThatAWSSends(_ xml: String, _ json: String?) throws {
    let translated: [UInt8]? = QueryTranslation.fromXML.response(Array(xml.utf8), status: 200, requestID: "")
    #expect(try translated.map { try JSONValue.parse($0) } == json.map { try JSONValue.parse($0) })
  }

  @Test func queryParametersBecomeTypedMembers() {
    let parameters: [(name: String, value: String)] = [
      ("Names.member.1", "a"), ("Names.member.2", "b"), ("WithDecryption", "true"), ("MaxResults", "5"), ("Value", "true"),
    ]
    let expected: JSONValue = ["Names": ["a", "b"], "WithDecryption": true, "MaxResults": 5, "Value": "true"]
    #expect(QueryTranslation.request(parameters) == expected.serialized())
  }
}
