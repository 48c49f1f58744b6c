// Hides the texts of compiled plans, and still lets a test compare two plans.
import AWSWire
import Proxy
import Runtime

/// A secret can be anywhere in a plan, also in pieces, so every word is replaced by a keyed digest of it.
struct PlanMask {
  /// With a shorter key, a reader could guess the key and then the words.
  static let keyBytesMin: Int = 16

  private let key: HMACKey
  private var digests: [[UInt8]: String] = [:]

  init(key text: String) { key = HMACKey(SHA256Hasher().digest(text)) }

  mutating func json(_ value: JSONValue) -> JSONValue {
    switch value {
    case .string(let string): .string(text(string))
    case .array(let items): .array(items.map { json($0) })
    case .object(let members): .object(members.map { JSONMember($0.name, json($0.value)) })
    case .null, .bool, .number: value
    }
  }

  private mutating func text(_ text: String) -> String {
    func isInWord(_ byte: UInt8) -> Bool { byte >= 0x80 || byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 26 }
    var (result, rest): (String, ArraySlice<UInt8>) = ("", ArraySlice(text.utf8))
    while let first = rest.first {
      let run: [UInt8] = Array(rest.prefix { isInWord($0) == isInWord(first) })
      if isInWord(first), digests[run] == nil { digests[run] = key.authenticate(run).short }
      result += digests[run] ?? String(decoding: run, as: UTF8.self)
      rest = rest.dropFirst(run.count)
    }
    return result
  }
}
