// Fetches credentials from the selected source. Every step blocks, so this runs on the provider's own queue.
import Glibc
import Runtime

struct CredentialFetcher {
  private static let fileBytesMax: Int = 4 << 20

  let settings: AWSSettings
  private let http: ServiceClient
  private let time: any TimeSource
  /// Waits between two attempts.
  var pause: (Duration) -> Void = CredentialFetcher.block

  /// Reads the shared files.
  init(_ base: AWSSettings, http: ServiceClient, time: any TimeSource) throws(AWSFailure) {
    (settings, self.http, self.time) = (try CredentialFetcher.addingSharedFiles(to: base), http, time)
  }

  static func addingSharedFiles(to base: AWSSettings) throws(AWSFailure) -> AWSSettings {
    var settings: AWSSettings = base
    settings.config = try sharedFile("AWS_CONFIG_FILE", default: "~/.aws/config", base)
    settings.credentials = try sharedFile("AWS_SHARED_CREDENTIALS_FILE", default: "~/.aws/credentials", base)
    return settings
  }

  static func block(for duration: Duration) { poll(nil, 0, Int32(duration.wholeNanoseconds / 1_000_000)) }

  func fetch(_ source: CredentialSource) throws(AWSFailure) -> AWSCredentials {
    switch source {
    case .keys(let credentials): return credentials
    case .assumeRole(let role, let parent): return try assume(role, action: "AssumeRole", signer: fetch(parent), token: nil)
    case .webIdentity(let role, let file): return try assume(role, action: "AssumeRoleWithWebIdentity", signer: nil, token: token(in: file))
    case .process(let command, let profile):
      let name: String = "the credential_process of the profile `\(Shown.text(profile))`"
      let output: [UInt8] = try CredentialProcess.output(of: command, named: name, environment: settings.environment)
      guard (try? JSONValue.parse(output))?["Version"]?.intValue == 1 else { throw AWSFailure("\(name) did not print JSON with Version 1") }
      return try AWSCredentials(json: output, from: name)
    case .container(let endpoint): return try container(endpoint)
    case .instance(let endpoint):
      do { return try instance(endpoint) } catch {
        throw AWSFailure("no other source is configured, and the instance role is unavailable (\(error)); \(CredentialSource.advice)")
      }
    }
  }

  // MARK: services

  private func assume(
    _ role: CredentialSource.Role, action: String, signer: AWSCredentials?, token: String?
  ) throws(AWSFailure) -> AWSCredentials {
    let parameters: [(String, String?)] = [
      ("Action", action), ("Version", "2011-06-15"), ("RoleArn", role.arn),
      ("RoleSessionName", role.sessionName ?? "tidegate-\(time.wall().secondsSinceEpoch)"), ("DurationSeconds", role.durationSeconds),
      ("ExternalId", token == nil ? role.externalID : nil), ("WebIdentityToken", token),
    ]
    let form: String = parameters.compactMap { name, value in value.map { "\(name)=\(AWSText.uriEncoded($0))" } }.joined(separator: "&")
    let endpoint: ServiceEndpoint = try settings.endpoint(of: "sts", region: settings.region)
    let region: String = settings.signingRegion(of: ServiceDescription(named: "sts"), region: settings.region)
    let retry: CredentialRetry = try CredentialRetry.sts(settings)
    var isTransient: Bool = true
    func attempt() throws(AWSFailure) -> AWSCredentials {
      var request = ServiceRequest(endpoint: endpoint, method: "POST", path: endpoint.path("/"), timeout: retry.timeout)
      (request.fields, request.body) = ([("Content-Type", "application/x-www-form-urlencoded; charset=utf-8")], Array(form.utf8))
      if let signer { request.sign(with: signer, region: region, service: "sts", at: time.wall()) }
      let response: ServiceResponse = try http.sendAndWait(request)
      if response.status == 200 { return try AWSCredentials(xml: response.body, from: "STS") }
      let error = ServiceError(status: response.status, body: response.body, hiding: [token, signer?.sessionToken])
      var failure = AWSFailure("STS refused \(action) for \(AWSText.loggable(role.arn, hiding: [])) with \(error)")
      (failure.isDenial, isTransient) = (CredentialRetry.isDenial(error), CredentialRetry.isTransient(error))
      throw failure
    }
    return try repeating(retry, while: { isTransient }, attempt)
  }

  private func container(_ endpoint: ServiceEndpoint) throws(AWSFailure) -> AWSCredentials {
    let path: String = endpoint.target.isEmpty ? "/" : endpoint.target
    var request = ServiceRequest(endpoint: endpoint, method: "GET", path: path, timeout: CredentialRetry.container.timeout)
    if let file = settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
      request.fields = [("Authorization", try token(in: file))]
    } else if let token = settings.variable("AWS_CONTAINER_AUTHORIZATION_TOKEN") {
      request.fields = [("Authorization", token)]
    }
    let name: String = "the container credential endpoint \(endpoint.origin)"
    _ = try request.head()
    return try repeating(.container) { () throws(AWSFailure) -> AWSCredentials in
      try AWSCredentials(json: success(of: request, from: name).body, from: name)
    }
  }

  private func instance(_ endpoint: ServiceEndpoint) throws(AWSFailure) -> AWSCredentials {
    let retry: CredentialRetry = try CredentialRetry.instance(settings)
    return try repeating(retry) { () throws(AWSFailure) -> AWSCredentials in try instance(endpoint, timeout: retry.timeout) }
  }

  /// IMDSv2: a session token, the name of the role, and then its credentials.
  private func instance(_ endpoint: ServiceEndpoint, timeout: Duration) throws(AWSFailure) -> AWSCredentials {
    func call(_ method: String, _ path: String, _ field: (String, String)) throws(AWSFailure) -> ServiceResponse {
      var request = ServiceRequest(endpoint: endpoint, method: method, path: endpoint.path(path), timeout: timeout)
      request.fields = [field]
      return try success(of: request, from: endpoint.origin + request.path)
    }
    let token: String = AWSText.trimmed(try call("PUT", "/latest/api/token", ("X-aws-ec2-metadata-token-ttl-seconds", "60")).text)
    let (folder, field): (String, (String, String)) = ("/latest/meta-data/iam/security-credentials/", ("X-aws-ec2-metadata-token", token))
    let role: Substring = try call("GET", folder, field).text.prefix { !$0.isWhitespace }
    guard !role.isEmpty, role.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "+=,.@_-".contains($0)) }) else {
      throw AWSFailure("\(endpoint.origin) names no role")
    }
    return try AWSCredentials(json: call("GET", folder + role, field).body, from: endpoint.origin)
  }

  private func success(of request: ServiceRequest, from name: String) throws(AWSFailure) -> ServiceResponse {
    let response: ServiceResponse = try http.sendAndWait(request)
    if response.status == 200 { return response }
    let tokens: [String?] = request.fields.filter { !$0.0.hasSuffix("-seconds") }.map { $0.1 }
    throw AWSFailure("\(name) returned \(ServiceError(status: response.status, body: response.body, hiding: tokens))")
  }

  /// Throws the error of the last attempt.
  private func repeating(
    _ retry: CredentialRetry, while isTransient: () -> Bool = { true }, _ attempt: () throws(AWSFailure) -> AWSCredentials
  ) throws(AWSFailure) -> AWSCredentials {
    for number in 1..<retry.attempts {
      do { return try attempt() } catch {
        guard isTransient(), error != ServiceClient.shutDown else { throw error }
      }
      pause(retry.pause(after: number))
    }
    return try attempt()
  }

  // MARK: files

  private static func sharedFile(_ variable: String, default standard: String, _ settings: AWSSettings) throws(AWSFailure) -> SharedFile {
    let configured: String? = settings.variable(variable)
    var path: String = configured ?? standard
    if path.hasPrefix("~/") {
      guard let home = settings.variable("HOME") else { return SharedFile() }
      path = home + path.dropFirst()
    }
    // A service often has a home folder that it may not enter. That is an error only for a file that was named explicitly.
    if access(path, F_OK) != 0, errno == ENOENT || errno == ENOTDIR || configured == nil { return SharedFile() }
    return try SharedFile(contents(of: path), path: path)
  }

  /// Token files are read for every refresh, because the platform rotates them.
  private func token(in path: String) throws(AWSFailure) -> String {
    let token: String = AWSText.trimmed(try CredentialFetcher.contents(of: path))
    guard !token.isEmpty else { throw AWSFailure("the token file \(path) is empty") }
    return token
  }

  private static func contents(of path: String) throws(AWSFailure) -> String {
    let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard descriptor >= 0 else { throw AWSFailure("\(SystemFault(call: "cannot read \(path)"))") }
    defer { close(descriptor) }
    let bytes: [UInt8] = try BoundedRead.all(descriptor, named: path, bytesMax: CredentialFetcher.fileBytesMax, within: .seconds(5))
    return String(decoding: bytes, as: UTF8.self)
  }
}
