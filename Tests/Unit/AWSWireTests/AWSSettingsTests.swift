import Testing

@testable import AWSWire

/// These tests only compute values. Nothing here can open a connection.
@Suite("regions, endpoints and the choice of a credential source")
struct AWSSettingsTests {
  private func settings(_ environment: [String: String], config: String = "") throws -> AWSSettings {
    AWSSettings(environment: environment, defaultRegion: "fallback", config: try SharedFile(config, path: "config"))
  }

  @Test func regionPrecedence() throws {
    let config = "[default]\nregion = d\n[profile p]\nregion = p\n"
    #expect(try settings([:]).region == "fallback")
    #expect(try settings([:], config: config).region == "d")
    #expect(try settings(["AWS_PROFILE": "p"], config: config).region == "p")
    #expect(try settings(["AWS_DEFAULT_REGION": "b"], config: config).region == "b")
    #expect(try settings(["AWS_DEFAULT_REGION": "b", "AWS_REGION": "a"], config: config).region == "a")
  }

  @Test func endpointPrecedence() throws {
    let config = "[default]\nservices = s\nendpoint_url = http://profile\n[services s]\nlambda =\n  endpoint_url = http://service:81\n"
    func origin(_ environment: [String: String], _ service: String = "lambda", region: String = "eu-west-1") throws -> String {
      try settings(environment, config: config).endpoint(of: service, region: region).origin
    }
    #expect(try origin([:]) == "http://service:81")
    #expect(try origin([:], "sts") == "http://profile")
    #expect(try origin(["AWS_ENDPOINT_URL": "https://All:443/", "AWS_ENDPOINT_URL_STS": "http://sts"]) == "https://all")
    #expect(try origin(["AWS_ENDPOINT_URL": "http://all", "AWS_ENDPOINT_URL_LAMBDA": "http://[::1]:9"]) == "http://[::1]:9")
    let ignoring = ["AWS_ENDPOINT_URL": "http://all", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS": "true"]
    #expect(try origin(ignoring) == "https://lambda.eu-west-1.amazonaws.com")
    #expect(try origin(ignoring, region: "cn-north-1") == "https://lambda.cn-north-1.amazonaws.com.cn")
    #expect(throws: AWSFailure.self) { try origin(ignoring, region: "x.example/") }
  }

  @Test(arguments: ["host:80", "http://", "http://user:hush@host", "http://host:0", "http://host:65536", "http://[::1", "http://h/a b"])
  func invalidURL(url: String) {
    #expect(throws: AWSFailure("V is not a valid URL; write it as https://host or http://host:port")) {
      try ServiceEndpoint(url, setting: "V")
    }
  }

  @Test(arguments: [
    (["AWS_ACCESS_KEY_ID": "k"], "only one of AWS_ACCESS_KEY_ID"), (["AWS_PROFILE": "absent"], "the profile `absent`"),
    (["AWS_WEB_IDENTITY_TOKEN_FILE": "f"], "without AWS_ROLE_ARN"),
    (["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": ".x"], "begin with a slash"),
    (["AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://other.invalid/"], "unencrypted"),
  ])
  func incompleteSource(environment: [String: String], cause: String) throws {
    let error = #expect(throws: AWSFailure.self) { try CredentialSource.select(settings(environment)) }
    #expect(error?.description.contains(cause) == true)
  }
}
