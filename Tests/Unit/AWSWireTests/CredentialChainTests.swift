import Foundation
import Runtime
import Testing

@testable import AWSWire

@Suite("the credential chain, against mocks")
final class CredentialChainTests {
  private let home = NSTemporaryDirectory() + "aws-home-\(UUID())"
  private let time = ManualTime()
  private let warnings = Inbox<String>()
  private let pauses = Inbox<Duration>()
  private var providers: [CredentialProvider] = []

  init() throws {
    try FileManager.default.createDirectory(atPath: home + "/.aws", withIntermediateDirectories: true)
    time.setWall(AWSText.timestamp("2026-01-01T00:00:00Z")!)
  }

  deinit {
    for provider in providers { provider.shutdown() }
    try? FileManager.default.removeItem(atPath: home)
  }

  private func write(_ name: String, _ text: String) throws { try text.write(toFile: "\(home)/\(name)", atomically: true, encoding: .utf8) }

  private func provider(_ mock: MockService, _ variables: [String: String] = [:]) -> CredentialProvider {
    let environment = mock.environment.merging(variables.merging(["HOME": home]) { $1 }) { $1 }
    let settings = AWSSettings(environment: environment, defaultRegion: "eu-west-1")
    providers.append(CredentialProvider(settings, time: time, warn: warnings.put, pause: pauses.put))
    return providers.last!
  }

  private func fetch(_ provider: CredentialProvider) throws -> AWSCredentials {
    let outcome = Inbox<Result<AWSCredentials, AWSFailure>>()
    provider.credentials(outcome.put)
    return try #require(outcome.take()).get()
  }

  private func failure(_ provider: CredentialProvider) -> String {
    do { return "got \(try fetch(provider))" } catch { return "\(error)" }
  }

  /// Requests credentials until a refresh in the background has replaced them.
  private func waitForKey(_ keyID: String, from provider: CredentialProvider) throws -> Bool {
    let deadline = Date() + 30
    while Date() < deadline { if try fetch(provider).keyID == keyID { return true } else { sched_yield() } }
    return false
  }

  private static func json(_ key: String, expires: String = "2026-01-01T01:00:00Z") -> String {
    #"{"Version":1,"AccessKeyId":"\#(key)","SecretAccessKey":"secret-of-\#(key)","Token":"token-\#(key)","Expiration":"\#(expires)"}"#
  }

  private static func xml(_ key: String) -> String {
    """
    <R xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><Credentials><AccessKeyId>\(key)</AccessKeyId><SessionToken>
      a+b/c&amp;d=</SessionToken><SecretAccessKey>secret-of-\(key)</SecretAccessKey><Expiration>2026-01-01T01:00:00.123Z</Expiration>
    </Credentials></R>
    """
  }

  @Test func environmentWinsOverFilesAndNothingIsSent() throws {
    let mock = MockService { $0.respond(500) }
    try write(".aws/credentials", "[default]\naws_access_key_id = FILE\naws_secret_access_key = s\n")
    let variables = ["AWS_ACCESS_KEY_ID": "ENV", "AWS_SECRET_ACCESS_KEY": "hush", "AWS_SESSION_TOKEN": "t"]
    let found = try fetch(provider(mock, variables))
    #expect(found == AWSCredentials(keyID: "ENV", secret: "hush", sessionToken: "t"))
    #expect(!"\(found)".contains("hush"))
    #expect(try fetch(provider(mock, ["AWS_ACCESS_KEY_ID": ""])).keyID == "FILE")
    #expect(mock.requests.isEmpty)
  }

  @Test func profilesComeFromBothFilesAndRotatedKeysTakeEffect() throws {
    let mock = MockService { $0.respond(500) }
    try write("other", "# keys\r\n[profile  prod] ; live\r\n  AWS_Access_Key_ID=CONFIG\r\n  aws_secret_access_key = a=b#c\r\n")
    let prod = provider(mock, ["AWS_PROFILE": "prod", "AWS_CONFIG_FILE": "~/other"])
    #expect(try fetch(prod) == AWSCredentials(keyID: "CONFIG", secret: "a=b#c"))
    try write(".aws/credentials", "[prod]\naws_access_key_id = ROTATED\naws_secret_access_key = s\n")
    #expect(try fetch(prod).keyID == "CONFIG")
    time.advance(by: .seconds(60))
    #expect(try waitForKey("ROTATED", from: prod))
  }

  @Test func webIdentityReadsItsTokenForEveryRefresh() throws {
    let mock = MockService { $0.respond(200, [:], Self.xml($0.body.hasSuffix("second") ? "TWO" : "ONE")) }
    try write("token", "first.j/wt\n")
    let web = provider(
      mock, ["AWS_WEB_IDENTITY_TOKEN_FILE": home + "/token", "AWS_ROLE_ARN": "arn:aws:iam::1:role/r", "AWS_ROLE_SESSION_NAME": "n"])
    #expect(mock.requests.isEmpty)
    #expect(try fetch(web).sessionToken == "a+b/c&d=")
    #expect(
      mock.requests[0].body == "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=arn%3Aaws%3Aiam%3A%3A1%3Arole%2Fr"
        + "&RoleSessionName=n&WebIdentityToken=first.j%2Fwt")
    #expect(mock.requests[0].fields["authorization"] == nil)
    try write("token", "second")
    time.advance(by: .seconds(3300))
    #expect(try waitForKey("TWO", from: web))
  }

  @Test func eachRoleOfAChainIsAssumedWithThePreviousCredentials() throws {
    let mock = MockService { $0.respond(200, [:], Self.xml($0.body.contains("RoleArn=inner") ? "INNER" : "OUTER")) }
    try write(
      ".aws/config",
      """
      [default]
      role_arn = outer
      source_profile = middle
      external_id = x y
      [profile middle]
      role_arn = inner
      source_profile = base
      [profile base]
      aws_access_key_id = BASE
      aws_secret_access_key = secret-of-BASE
      """)
    #expect(try fetch(provider(mock)).keyID == "OUTER")
    #expect(mock.requests.map { $0.signer(for: "sts", at: time.wall()) } == ["BASE", "INNER"])
    #expect(mock.requests[1].fields["x-amz-security-token"] == "a+b/c&d=")
    #expect(mock.requests[1].body.hasSuffix("ExternalId=x%20y"))
  }

  @Test func credentialProcessIsRunAndItsOutputIsNeverLogged() throws {
    let mock = MockService { $0.respond(500) }
    try write("out.json", Self.json("PROCESS"))
    try write(
      ".aws/config",
      """
      [default]
      credential_process = cat "\(home)/out.json"
      [profile fails]
      credential_process = echo hush; echo hush >&2; exit 3
      [profile text]
      credential_process = echo hush
      [profile floods]
      credential_process = yes hush
      """)
    #expect(try fetch(provider(mock)).keyID == "PROCESS")
    for (name, cause) in [("fails", "exited with status 3"), ("text", "did not print JSON"), ("floods", "larger than the limit")] {
      let message = failure(provider(mock, ["AWS_PROFILE": name]))
      #expect(message.contains(cause) && !message.contains("hush"), "\(message)")
    }
  }

  @Test func containerEndpointGetsItsAuthorizationToken() throws {
    let mock = MockService { $0.respond(200, [:], Self.json("TASK")) }
    try write("token", "from-file\n")
    var variables = ["AWS_CONTAINER_CREDENTIALS_FULL_URI": mock.url + "/v1/creds?id=7", "AWS_CONTAINER_AUTHORIZATION_TOKEN": "plain"]
    #expect(try fetch(provider(mock, variables)).sessionToken == "token-TASK")
    variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = home + "/token"
    #expect(try fetch(provider(mock, variables)).keyID == "TASK")
    try write("token", "a\r\nX-Injected: 1")
    #expect(failure(provider(mock, variables)).contains("Authorization contains a control character"))
    #expect(mock.requests.map { "\($0.target) \($0.fields["authorization"]!)" } == ["/v1/creds?id=7 plain", "/v1/creds?id=7 from-file"])
  }

  @Test func instanceRoleUsesASessionTokenAndCanBeDisabled() throws {
    let mock = MockService { request in
      if request.method == "PUT", request.fields["x-aws-ec2-metadata-token-ttl-seconds"] != nil { return request.respond(200, [:], "T") }
      guard request.fields["x-aws-ec2-metadata-token"] == "T" else { return request.respond(401) }
      request.respond(200, [:], request.target.hasSuffix("/") ? "web-role\n" : Self.json("EC2"))
    }
    #expect(failure(provider(mock, ["AWS_EC2_METADATA_SERVICE_ENDPOINT": mock.url])).contains("AWS_EC2_METADATA_DISABLED"))
    #expect(mock.requests.isEmpty)
    #expect(
      try fetch(provider(mock, ["AWS_EC2_METADATA_SERVICE_ENDPOINT": mock.url + "/", "AWS_EC2_METADATA_DISABLED": ""])).keyID == "EC2")
    let folder = "/latest/meta-data/iam/security-credentials/"
    #expect(mock.requests.map(\.target) == ["/latest/api/token", folder, folder + "web-role"])
  }

  @Test func oneRefreshServesAllWaitersAndValidCredentialsOutliveAFailedOne() throws {
    let replies = Inbox<String>()
    let mock = MockService { request in replies.take().map { request.respond($0.isEmpty ? 503 : 200, [:], $0) } ?? request.hangUp() }
    let task = provider(mock, ["AWS_CONTAINER_CREDENTIALS_FULL_URI": mock.url])
    let keys = Inbox<String?>()
    for _ in 0..<50 { task.credentials { keys.put(try? $0.get().keyID) } }
    replies.put(Self.json("OLD"))
    #expect((0..<50).allSatisfy { _ in keys.take() == "OLD" })
    time.advance(by: .seconds(2699))
    #expect(try fetch(task).keyID == "OLD")
    #expect(mock.requests.count == 1)

    // The refresh has no response yet, and callers do not wait for it.
    time.advance(by: .seconds(1))
    #expect(try fetch(task).keyID == "OLD")
    for _ in 0..<3 { replies.put("") }
    #expect(warnings.take()?.hasSuffix("returned status 503; using the previous ones") == true)
    #expect(try fetch(task).keyID == "OLD")
    #expect(mock.requests.count == 4)

    // Once they have expired, callers wait for one refresh, and get them only because it fails.
    time.advance(by: .seconds(1000))
    for _ in 0..<3 { replies.put("") }
    #expect(try fetch(task).keyID == "OLD")
    #expect(try fetch(task).keyID == "OLD")
    #expect(mock.requests.count == 7)
    time.advance(by: .seconds(100))
    replies.put(Self.json("NEW", expires: "2026-01-01T04:00:00+02:00"))
    #expect(try fetch(task).expiration == AWSText.timestamp("2026-01-01T02:00:00Z"))
  }

  @Test func theContainerEndpointIsTriedThreeTimesAndItsErrorIsReported() throws {
    let replies = Inbox<(Int, String)>()
    let mock = MockService { request in replies.take().map { request.respond($0.0, [:], $0.1) } ?? request.hangUp() }
    let variables = ["AWS_CONTAINER_CREDENTIALS_FULL_URI": mock.url]
    for reply in [(429, ""), (200, "{"), (200, Self.json("TASK"))] { replies.put(reply) }
    #expect(try fetch(provider(mock, variables)).keyID == "TASK")
    #expect(pauses.waiting == [.seconds(1), .seconds(1)])
    for _ in 0..<3 { replies.put((400, #"{"code":"InvalidIdInRequest","message":"Credentials not found"}"#)) }
    #expect(failure(provider(mock, variables)).hasSuffix("status 400: InvalidIdInRequest: Credentials not found"))
    #expect(mock.requests.count == 6)
  }

  @Test func theInstanceRoleIsRetriedAsConfiguredAndMayHaveExpired() throws {
    let statuses = Inbox<Int>()
    let mock = MockService { request in
      if request.method == "PUT" { return request.respond(statuses.take() ?? 500, [:], "T") }
      request.respond(200, [:], request.target.hasSuffix("/") ? "role" : Self.json("EC2", expires: "2025-12-31T23:00:00Z"))
    }
    var variables = ["AWS_EC2_METADATA_SERVICE_ENDPOINT": mock.url, "AWS_EC2_METADATA_DISABLED": ""]
    for status in [503, 503, 200] { statuses.put(status) }
    #expect(failure(provider(mock, variables)).contains("status 503"))
    variables["AWS_METADATA_SERVICE_NUM_ATTEMPTS"] = "2"
    #expect(try fetch(provider(mock, variables)).keyID == "EC2")
    #expect(warnings.waiting.last?.contains("using expired ones") == true)
  }

  @Test func aRoleOutlastsAnOutageOfSTSButNotADenial() throws {
    let codes = Inbox<String>()
    let mock = MockService { request in
      let code: String = codes.take() ?? "Unexpected"
      request.respond(code.isEmpty ? 200 : 400, [:], code.isEmpty ? Self.xml("ROLE") : "<Error><Code>\(code)</Code></Error>")
    }
    try write("token", "jwt")
    let web = provider(mock, ["AWS_WEB_IDENTITY_TOKEN_FILE": home + "/token", "AWS_ROLE_ARN": "r", "AWS_MAX_ATTEMPTS": "2"])
    for code in ["IDPCommunicationError", "", "Throttling", "Throttling", "AccessDenied"] { codes.put(code) }
    #expect(try fetch(web).keyID == "ROLE")
    time.advance(by: .seconds(4000))
    #expect(try fetch(web).keyID == "ROLE")
    time.advance(by: .seconds(100))
    #expect(failure(web).hasSuffix("AccessDenied"))
    #expect(mock.requests.count == 5)
  }

  @Test func expiredCredentialsOfAProcessAreNotUsed() throws {
    try write("out.json", Self.json("PROCESS", expires: "2025-12-31T23:00:00Z"))
    try write(".aws/config", "[default]\ncredential_process = cat \(home)/out.json\n")
    #expect(failure(provider(MockService { $0.respond(500) })).contains("expired at 2025-12-31T23:00:00"))
  }

  @Test func anErrorOfSTSIsReportedWithoutTheTokenAndNoOtherSourceIsTried() throws {
    let mock = MockService { $0.respond(400, [:], "<Error><Code>InvalidIdentityToken</Code><Message>bad: hush-jwt</Message></Error>") }
    try write("token", "hush-jwt")
    let variables = [
      "AWS_WEB_IDENTITY_TOKEN_FILE": home + "/token", "AWS_ROLE_ARN": "r", "AWS_CONTAINER_CREDENTIALS_FULL_URI": mock.url + "/task",
    ]
    #expect(failure(provider(mock, variables)).hasSuffix("for r with status 400: InvalidIdentityToken: bad: [hidden]"))
    #expect(mock.requests.map(\.target) == ["/"])
  }

  @Test(arguments: [
    ("[default]\nhush\n", "config:2: expected"), ("[default]\naws_secret_access_key = hush\n", "only one of aws_access_key_id"),
    ("[default]\nrole_arn = r\nsource_profile = default\n", "forms a loop"), ("[default]\nrole_arn = r\n", "needs either a source_profile"),
    ("[default]\nsso_session = s\n", "credential_process"), ("[default]\nrole_arn = r\nmfa_serial = m\n", "mfa_serial"),
  ])
  func aBrokenProfileIsNamedWithoutItsSecrets(text: String, cause: String) throws {
    let mock = MockService { $0.respond(500) }
    try write(".aws/config", text)
    let message = failure(provider(mock))
    #expect(message.contains(cause) && !message.contains("hush"), "\(message)")
  }
}
