// A rule of a web ACL or rule group, and its action.

public struct WAFRule: Equatable, Sendable {
  public var name: String
  public var priority: Int
  public var statement: WAFStatement
  /// For a reference to a rule group, this is its `OverrideAction`: Count, or nil for None. Every other rule has an action.
  public var action: WAFAction?
  /// Without the namespace of the web ACL or rule group.
  public var labels: [String]
  public var visibility: WAFVisibility
  /// Its index in `Rules` as written, for messages.
  public var index: Int = 0

  public init(name: String, priority: Int, statement: WAFStatement, action: WAFAction?, labels: [String] = []) {
    (self.name, self.priority, self.statement, self.action, self.labels) = (name, priority, statement, action, labels)
    visibility = WAFVisibility(metricName: name)
  }
}

public struct WAFVisibility: Equatable, Sendable {
  public var metricName: String
  public var hasMetrics: Bool
  public var samplesRequests: Bool

  public init(metricName: String, hasMetrics: Bool = true, samplesRequests: Bool = true) {
    (self.metricName, self.hasMetrics, self.samplesRequests) = (metricName, hasMetrics, samplesRequests)
  }
}

public struct WAFAction: Equatable, Sendable {
  public enum Kind: String, CaseIterable, Sendable {
    case allow = "Allow"
    case block = "Block"
    case count = "Count"
    case captcha = "Captcha"
    case challenge = "Challenge"
    case monetize = "Monetize"
  }

  public struct Header: Hashable, Sendable {
    public var name: String
    public var value: String

    public init(name: String, value: String) { (self.name, self.value) = (name, value) }
  }

  public struct Body: Hashable, Sendable {
    /// A media type, such as `application/json`.
    public var contentType: String
    public var content: String

    public init(contentType: String, content: String) { (self.contentType, self.content) = (contentType, content) }
  }

  public struct Response: Hashable, Sendable {
    public var status: Int
    public var headers: [Header]
    public var body: Body?

    public init(status: Int, headers: [Header] = [], body: Body? = nil) { (self.status, self.headers, self.body) = (status, headers, body) }
  }

  public var kind: Kind
  /// Added to the request. The names lack the prefix `x-amzn-waf-`.
  public var insertedHeaders: [Header]
  /// Only for Block.
  public var response: Response?

  public init(_ kind: Kind, insertedHeaders: [Header] = [], response: Response? = nil) {
    (self.kind, self.insertedHeaders, self.response) = (kind, insertedHeaders, response)
  }
}
