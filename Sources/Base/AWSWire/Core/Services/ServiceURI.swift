// The URI of a REST API's service integration: `arn:PARTITION:apigateway:REGION:[SUBDOMAIN.]SERVICE:action/NAME` or `…:path/PATH`.

public struct ServiceURI: Sendable, Equatable {
  public let region: String
  public let service: ServiceDescription
  /// Nil for `path/`. It may be a `{parameter}`.
  public private(set) var action: String?
  /// With its first slash. It may contain `{parameters}`.
  public private(set) var path: String = "/"
  /// The parameters behind `?`, or behind the first `&` of an action, as written.
  public private(set) var query: [Parameter]

  public struct Parameter: Sendable, Equatable {
    public let name: String
    public let value: String
  }

  public init(_ uri: String) throws(AWSFailure) {
    let parts: [Substring] = uri.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
    let isAction: Bool = parts.last?.hasPrefix("action/") ?? false
    guard parts.count == 6, parts[0] == "arn", parts[2] == "apigateway", isAction || parts[5].hasPrefix("path/") else {
      throw AWSFailure("write arn:aws:apigateway:REGION:SERVICE:action/NAME or arn:aws:apigateway:REGION:SERVICE:path/PATH")
    }
    let labels: [Substring] = parts[4].split(separator: ".", omittingEmptySubsequences: false)
    guard ServiceURI.isLabel(parts[3]) else { throw AWSFailure("the region must be a name such as eu-west-1") }
    guard labels.allSatisfy(ServiceURI.isLabel) else { throw AWSFailure("the service must be a name such as dynamodb") }
    let rest: Substring = parts[5].dropFirst(isAction ? 7 : 5)
    let first: Substring = rest.prefix { $0 != "?" && (!isAction || $0 != "&") }
    let subdomain: String? = labels.count > 1 ? labels.dropLast().joined(separator: ".") : nil
    region = String(parts[3])
    action = isAction ? String(first) : nil
    if action == "" { throw AWSFailure("write the operation's name behind action/") }
    service = ServiceDescription(named: labels[labels.count - 1].lowercased()).specialized(subdomain: subdomain, action: action)
    query = rest.dropFirst(first.count + 1).split(separator: "&").map { text in
      let name: Substring = text.prefix { $0 != "=" }
      return Parameter(name: String(name), value: String(text.dropFirst(name.count + 1)))
    }
    if !isAction { path = "/" + first.drop { $0 == "/" } }
    if service.isS3 { addressByPath(bucket: subdomain) }
  }

  /// S3 has no actions. The method says what happens, and the parameters `Bucket` and `Key` become the path.
  private mutating func addressByPath(bucket: String?) {
    if action.take() != nil {
      path = "/" + ["Bucket", "Key"].compactMap { name in query.first { $0.name == name }?.value }.joined(separator: "/")
      query.removeAll { $0.name == "Bucket" || $0.name == "Key" }
    }
    if let bucket { path = "/\(bucket)\(path)" }
  }

  static func isLabel(_ text: Substring) -> Bool {
    !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
  }
}
