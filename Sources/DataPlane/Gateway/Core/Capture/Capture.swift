// Which requests a node records, and for how long.
import Runtime

public struct Capture: Sendable, Equatable {
  public struct Refusal: Error, Equatable {
    public let reason: String

    public init(reason: String) { self.reason = reason }
  }

  public static let secondsMax: Int = 3_600
  public static let countMax: Int = 1_000
  /// The members that select requests. All are optional texts.
  public static let filterNames: [String] = ["api", "stage", "route", "method", "path", "status"]

  public private(set) var filters: [String: String] = [:]
  public private(set) var seconds: Int = 300
  /// For each node.
  public private(set) var count: Int = 100
  /// Whether bodies, events and results are recorded too.
  public private(set) var hasBodies: Bool = false

  public init(_ json: JSONValue) throws(Refusal) {
    guard let members = json.objectValue else { throw Refusal(reason: "A capture is a JSON object.") }
    for member in members {
      func number(upTo limit: Int) throws(Refusal) -> Int {
        if let value = member.value.doubleValue.flatMap({ Int(exactly: $0) }), (1...limit).contains(value) { return value }
        throw Refusal(reason: "`\(member.name)` must be a whole number from 1 to \(limit).")
      }
      switch member.name {
      case "seconds": seconds = try number(upTo: Capture.secondsMax)
      case "count": count = try number(upTo: Capture.countMax)
      case "bodies":
        guard let flag = member.value.boolValue else { throw Refusal(reason: "`bodies` must be true or false.") }
        hasBodies = flag
      case _ where Capture.filterNames.contains(member.name):
        guard let text = member.value.stringValue, (1...200).contains(text.unicodeScalars.count) else {
          throw Refusal(reason: "`\(member.name)` must be a string in quotes, of 1 to 200 characters.")
        }
        filters[member.name] = text
      case _:
        let known: String = (Capture.filterNames + ["seconds", "count", "bodies"]).joined(separator: ", ")
        throw Refusal(reason: "A capture has no `\(Shown.text(member.name))`; it has \(known).")
      }
    }
    if filters["path"]?.utf8.starts(with: "/".utf8) == false { throw Refusal(reason: "`path` must begin with a slash.") }
    if let status = filters["status"], !(100...599).contains(where: { Capture.matches($0, pattern: status) }) {
      throw Refusal(reason: "`status` must be a status such as 401, a class such as 5xx, or `errors`.")
    }
  }

  /// A capture that only serves as a filter for listings.
  public init(filters value: (String) -> String?) throws(Refusal) {
    try self.init(.object(Capture.filterNames.compactMap { name in value(name).map { JSONMember(name, .string($0)) } }))
  }

  public var json: JSONValue {
    let limits: [JSONMember] = [
      JSONMember("seconds", JSONValue(seconds)), JSONMember("count", JSONValue(count)), JSONMember("bodies", .bool(hasBodies)),
    ]
    return .object(Capture.filterNames.compactMap { name in filters[name].map { JSONMember(name, .string($0)) } } + limits)
  }

  /// Everything but the status, which is known only at the end.
  public func selects(_ request: RecordedRequest.Subject) -> Bool {
    filters.allSatisfy { name, wanted in
      switch name {
      case "api": request.apiNames.contains(wanted)
      case "stage": request.stage == wanted
      case "route": request.route == wanted
      case "method": request.method == wanted.uppercased()
      case "path": request.path.utf8.starts(with: wanted.utf8)
      case _: true
      }
    }
  }

  /// `errors` includes a response that broke off after its status.
  public func selects(outcomeOf request: RecordedRequest) -> Bool {
    filters["status"].map { Capture.matches(request.status, pattern: $0) || $0 == "errors" && !request.reason.isEmpty } ?? true
  }

  private static func matches(_ status: Int, pattern: String) -> Bool {
    pattern == "errors" ? status >= 400 || status == 0 : pattern == String(status) || pattern == "\(status / 100)xx"
  }
}
