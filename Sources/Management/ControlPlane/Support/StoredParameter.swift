// A parameter of Parameter Store as it is stored: its tags, and its versions with the newest first.
import Runtime

struct StoredParameter: JSONRecord {
  struct Version: JSONRecord {
    var name: String = ""
    var type: String?
    var tier: String?
    var keyID: String?
    var pattern: String = ""
    var value: String = ""
    var number: Int = 0
    var modified: Int = 0
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("Name", &name)
      map("Type", &type)
      map("Tier", &tier)
      map("KeyId", &keyID)
      map("AllowedPattern", &pattern)
      map("Value", &value)
      map("Version", &number)
      map("LastModifiedDate", &modified)
    }

    var isSecure: Bool { type == "SecureString" }
  }

  static let prefix: String = "parameter/"
  private static let countMax: Int = 10_000
  /// One more discards the oldest.
  private static let versionsMax: Int = 100
  private static let valueBytesMax: (standard: Int, advanced: Int) = (4 << 10, 8 << 10)
  private static let settingBytesMax: Int = 1 << 10
  private static let settings: [String] = ["Type", "Description", "KeyId", "AllowedPattern", "Tier", "DataType"]

  var versions: [Version] = []
  var tags: JSONValue = .null
  /// Of what a stack has put last.
  var fingerprint: String?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("versions", &versions)
    map("tags", &tags)
    map("fingerprint", &fingerprint)
  }

  var latest: Version { versions.first ?? Version(json: [:]) }

  static func invalid(_ message: String) -> ControlError { ControlError(400, "ValidationException", message) }

  /// As at AWS, `name` and `/name` are one parameter.
  static func key(_ name: String) -> String { prefix + name.trimmingPrefix("/") }

  static func arn(_ name: String, _ scope: AccountScope) -> String { "arn:aws:ssm:\(scope.region):\(scope.account):\(key(name))" }

  /// The name in an ARN of this account. Any other text is returned as it is.
  static func name(in reference: String, _ scope: AccountScope) -> String { String(reference.trimmingPrefix(arn("", scope))) }

  /// - Parameter reference: a name or an ARN, with an optional `:VERSION`.
  static func version(_ reference: String, in store: RecordStore, _ scope: AccountScope) throws -> Version? {
    let parts: [Substring] = name(in: reference, scope).split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    return try store.read(key(String(parts[0])), as: StoredParameter.self)?.versions.first {
      parts.count == 1 || $0.number == Int(parts[1])
    }
  }

  /// Adds a version. Settings that `request` omits stay as they are.
  /// - Parameter request: the body of `PutParameter`.
  mutating func put(_ request: JSONValue, _ call: ControlCall) throws {
    let given: Version = Version(json: request)
    let name: String = given.name
    let value: String = given.value
    guard name.isResourceName(length: 1_011, punctuation: "_.-/"), name.hasPrefix("/") || !name.contains("/"), !name.hasSuffix("/"),
      !name.contains("//")
    else {
      throw StoredParameter.invalid("The name \(Shown.text(name)) must have letters, digits and _.- only, or be a path such as /shop/url.")
    }
    guard !versions.isEmpty || call.store.count(prefix: StoredParameter.prefix) < StoredParameter.countMax else {
      throw ControlError(400, "ParameterLimitExceeded", "There are at most \(StoredParameter.countMax) parameters.")
    }
    let defaults: JSONValue = ["Name": .string(name), "Tier": "Standard", "DataType": "text"]
    var version: Version = Version(json: defaults.merging(latest.json).merging(try StoredParameter.settings(in: request)))
    guard version.type != nil else { throw StoredParameter.invalid("A new parameter needs a Type.") }
    let isLarge: Bool = value.utf8.count > StoredParameter.valueBytesMax.standard
    if version.tier == "Intelligent-Tiering" { version.tier = isLarge ? "Advanced" : latest.tier ?? "Standard" }
    guard (1...StoredParameter.valueBytesMax.advanced).contains(value.utf8.count), !isLarge || version.tier == "Advanced" else {
      throw StoredParameter.invalid("Value has 1 byte to 4 KB, or up to 8 KB in the Advanced tier.")
    }
    version.keyID = version.isSecure ? version.keyID ?? "alias/aws/ssm" : nil
    version.value = value
    version.number = latest.number + 1
    version.modified = Int(call.time.secondsSinceEpoch)
    versions = [version] + versions.prefix(StoredParameter.versionsMax - 1)
  }

  private static func settings(in request: JSONValue) throws -> JSONValue {
    guard ["", "[]"].contains(request.string("Policies")) else {
      throw invalid("Parameter policies are not enforced here; remove Policies.")
    }
    let choices: [String: [String]] = [
      "Type": ["String", "StringList", "SecureString"], "Tier": ["Standard", "Advanced", "Intelligent-Tiering"], "DataType": ["text"],
    ]
    let given: JSONValue = request.picking(settings)
    for setting in given.members {
      guard let text = setting.value.stringValue, text.utf8.count <= settingBytesMax else {
        throw invalid("\(setting.name) must be a string of at most \(settingBytesMax) bytes.")
      }
      if let allowed = choices[setting.name], !allowed.contains(text) {
        throw invalid("\(setting.name) must be \(allowed.joined(separator: " or ")).")
      }
    }
    return given
  }
}
