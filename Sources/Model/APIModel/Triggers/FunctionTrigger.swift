// What starts a function besides a request, in the form that every source gives to the catalog.
import Runtime

/// A trigger is a resource of its own, as at AWS, so changing one restarts no process and makes no revision.
public struct FunctionTrigger: Equatable, Sendable {
  public enum Kind: Equatable, Sendable {
    case mapping(EventSourceMapping)
    case notification(QueuedNotification)
    case schedule(FunctionSchedule)
    /// Starts nothing. It says how the function's asynchronous calls are retried and where their results go.
    case asyncSettings(AsyncSettings)
  }

  /// In the form of a UUID. It is the same on all nodes and across deployments, because leases and checkpoints are stored under it.
  public var id: String
  /// For people: a logical id, or a name in the configuration.
  public var name: String
  /// The function's name.
  public var function: String
  /// A version or an alias.
  public var qualifier: String?
  public var isEnabled: Bool = true
  /// Why the trigger does not run although it is enabled, such as a missing value.
  public var blocker: String?
  public var kind: Kind

  /// - Parameter scope: what makes `name` unique, such as `stack:orders`.
  public init(name: String, scope: String, function: String, qualifier: String? = nil, kind: Kind) {
    (self.name, self.function, self.qualifier, self.kind) = (name, function, qualifier, kind)
    id = FunctionTrigger.id(name: name, scope: scope)
  }

  public static func id(name: String, scope: String) -> String {
    let words: [String] = [1, 2].map { String(StableHash.hash("\(scope)/\(name)", seed: $0), radix: 16) }
    let digits: [Character] = words.flatMap { String(repeating: "0", count: 16 - $0.count) + $0 }
    return [0..<8, 8..<12, 12..<16, 16..<20, 20..<32].map { String(digits[$0]) }.joined(separator: "-")
  }

  public var isActive: Bool { isEnabled && blocker == nil }
  public var mapping: EventSourceMapping? { if case .mapping(let value) = kind { value } else { nil } }
  public var notification: QueuedNotification? { if case .notification(let value) = kind { value } else { nil } }
  public var schedule: FunctionSchedule? { if case .schedule(let value) = kind { value } else { nil } }
  public var asyncSettings: AsyncSettings? { if case .asyncSettings(let value) = kind { value } else { nil } }

  /// For listings: `sqs`, `dynamodb`, `kinesis`, `s3`, `sns`, `events`, `schedule` or `async`, and an ARN, a name or an expression.
  public var summary: (type: String, source: String) {
    switch kind {
    case .mapping(let mapping): (mapping.service.rawValue, mapping.source.description)
    case .notification(let notification): (notification.service.rawValue, notification.source)
    case .schedule(let schedule): ("schedule", schedule.expression)
    case .asyncSettings: ("async", "")
    }
  }
}

extension FunctionTrigger {
  /// The stored form. `blocker` is not stored.
  public var json: JSONValue {
    var json: JSONValue = ["id": .string(id), "name": .string(name), "function": .string(function), "enabled": .bool(isEnabled)]
    json[text: "qualifier"] = qualifier
    switch kind {
    case .mapping(let value): json[at: "mapping"] = value.json
    case .notification(let value): json[at: "notification"] = value.json
    case .schedule(let value): json[at: "schedule"] = value.json
    case .asyncSettings(let value): json[at: "async"] = value.json
    }
    return json
  }

  public init?(json: JSONValue) {
    guard let id = json[text: "id"], let name = json[text: "name"], let function = json[text: "function"] else { return nil }
    (self.id, self.name, self.function, qualifier, isEnabled) = (id, name, function, json[text: "qualifier"], json.isTrue("enabled"))
    if let stored = json["mapping"], let value = try? EventSourceMapping(json: stored) {
      kind = .mapping(value)
    } else if let stored = json["notification"], let value = QueuedNotification(json: stored) {
      kind = .notification(value)
    } else if let stored = json["schedule"], let value = FunctionSchedule(json: stored) {
      kind = .schedule(value)
    } else if let stored = json["async"], let value = AsyncSettings(json: stored) {
      kind = .asyncSettings(value)
    } else {
      return nil
    }
  }
}

/// A setting of a trigger that is refused.
public struct TriggerError: Error, Equatable, CustomStringConvertible {
  /// AWS's name of the setting.
  public let property: String
  /// What the Lambda API responds.
  public let message: String
  /// The message with any details that AWS leaves out.
  public let description: String
  /// The error's code in the Lambda API.
  public let code: String

  public init(_ property: String, _ message: String, code: String = "InvalidParameterValueException", reason: String? = nil) {
    (self.property, self.message, self.code) = (property, message, code)
    description = message + (reason.map { " " + $0 } ?? "")
  }
}
