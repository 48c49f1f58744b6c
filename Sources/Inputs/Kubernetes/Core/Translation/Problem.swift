// Why a part of an object cannot be served, and the status conditions that report it.
import APIModel
import Runtime

struct Problem: Error, Hashable {
  /// A condition's reason: one word in upper camel case.
  var reason: String
  var message: String

  init(_ reason: String, _ message: String) { (self.reason, self.message) = (reason, message) }

  static func unsupported(_ message: String) -> Problem { Problem("UnsupportedValue", message) }

  /// The first reason with all messages. Nil if there is no problem.
  static func joining(_ problems: [Problem]) -> Problem? {
    problems.first.map { Problem($0.reason, problems.map(\.message).unique { $0 }.joined(separator: "; ")) }
  }

  /// Names the field in which the problem is.
  func at(_ place: String) -> Problem { Problem(reason, "\(place): \(message)") }

  func withReason(_ reason: String) -> Problem { Problem(reason, message) }
}

struct Conditions {
  /// The API server refuses the whole status if a message has more than 32,768 characters.
  private static let messageCharactersMax: Int = 4096

  private let generation: Int64
  private var all: [JSONValue] = []

  init(generation: Int64) { self.generation = generation }

  var json: JSONValue { .array(all) }

  /// A condition that is true, with its type as its reason, unless there is a problem.
  mutating func add(_ type: String, unless problem: Problem?) { add(type, problem == nil, problem ?? Problem(type, "")) }

  /// A condition that is present only if there is a problem.
  mutating func add(_ type: String, if problem: Problem?) { if let problem { add(type, true, problem) } }

  mutating func add(_ type: String, _ isTrue: Bool, _ cause: Problem) {
    all.append([
      "type": .string(type), "status": isTrue ? "True" : "False", "reason": .string(cause.reason),
      "message": .string(String(cause.message.unicodeScalars.prefix(Conditions.messageCharactersMax))),
      "observedGeneration": JSONValue(generation),
    ])
  }
}

extension JSONValue {
  /// Refuses the fields of a newer or experimental schema, which would otherwise be ignored.
  func requireOnly(_ known: [String]) throws(Problem) {
    guard let other = members.first(where: { !known.contains($0.name) && !$0.value.unlessEmpty.isNull && $0.value != "None" }) else {
      return
    }
    throw .unsupported("`\(Shown.text(other.name))` is not supported")
  }

  func integer(_ name: String) -> Int? { self[name]?.intValue.map { Int($0) } }

  func port(_ name: String) -> UInt16? { self[name]?.intValue.flatMap { UInt16(exactly: $0) } }
}

extension Sequence {
  /// The first element for each key.
  func unique<Key: Hashable>(by key: (Element) -> Key) -> [Element] {
    var seen: Set<Key> = []
    return filter { seen.insert(key($0)).inserted }
  }
}
