// The address in `Code.Location` of `GetFunction`, and the download from it.
import APIModel
import AWSWire
import Proxy
import Runtime

/// The address is presigned with the caller's key, so it has that key's permissions and works on every node.
struct CodeDownload {
  /// As at AWS.
  private static let lifetimeSeconds: Int = 600

  let target: FunctionCallTarget

  private var call: ControlCall { target.call }

  /// Nil if the caller may not download the code.
  func location() throws -> String? {
    guard !call.deployer.isReadOnly, let access = call.access, let secret = access.secrets[call.keyID], let host = call.header("host"),
      let digest = try target.record().version(target.qualifier)?.blob
    else { return nil }
    let time: String = SignatureV4.text(call.time)
    let (path, scope): (String, String) = (
      "/2015-03-31/functions/\(target.name)/code/\(digest)", "\(time.prefix(8))/\(call.scope.region)/lambda/aws4_request"
    )
    let query: String =
      "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=\(StackClient.segment(call.keyID + "/" + scope))&X-Amz-Date=\(time)"
      + "&X-Amz-Expires=\(CodeDownload.lifetimeSeconds)&X-Amz-SignedHeaders=host"
    let request: SignedRequest = SignedRequest(method: "GET", path: path, query: query, fields: [("Host", host)], body: [])
    let signature: String = SignatureV4().signature(of: request, signed: ["host"], time: time, scope: scope, secret: secret)
    let isSecure: Bool = access.isSecure || call.header("x-forwarded-proto") == "https"
    return "\(isSecure ? "https" : "http")://\(host)\(path)?\(query)&X-Amz-Signature=\(signature)"
  }

  func respond(digest: String) throws -> LocalResponse {
    if call.deployer.isReadOnly { throw call.deployer.refusal("is read-only. It can neither change nor download anything.") }
    guard try target.record().versions.contains(where: { $0.value.blob == digest }) else {
      throw ControlError.resourceNotFound("No version of the function has this code.")
    }
    let content: any ByteSource = try BlobStore(call.store).open(digest)
    call.download = Download(stored: content, range: 0..<content.count)
    return LocalResponse(status: 200, fields: [("Content-Type", "application/zip")])
  }
}
