// A JSON object from a dictionary of strings, sorted by name.
import Runtime

extension JSONValue {
  public init(texts: [String: String]) {
    self = .object(texts.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) })
  }
}
