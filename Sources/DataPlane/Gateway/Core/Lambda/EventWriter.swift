// Writes the JSON of a proxy event straight to bytes, without building a value first.
import Runtime
import VTL

/// A JSON text under construction. The caller writes the punctuation, as part of the member names.
struct EventWriter: ~Copyable {
  /// How the values of a repeated header or query parameter appear in a map.
  enum Repetition {
    case last
    /// Joined by commas.
    case joined
    /// Every value is an element of an array.
    case list
  }

  private var text: TextBuffer

  init(capacity: Int) { text = TextBuffer(capacity: capacity) }

  var bytes: [UInt8] { text.bytes }

  mutating func raw(_ json: StaticString) { text.append(json) }

  /// Writes `prefix`, then a value that is JSON already.
  mutating func serialized(_ prefix: StaticString, _ json: [UInt8]) {
    text.append(prefix)
    text.append(json)
  }

  mutating func number(_ prefix: StaticString, _ value: UInt64) {
    text.append(prefix)
    text.append(decimal: value)
  }

  mutating func time(_ prefix: StaticString, _ value: WallTime) {
    text.append(prefix)
    text.append(0x22)
    text.append(commonLog: value)
    text.append(0x22)
  }

  /// Writes `prefix`, then the value as a string, or `null`.
  mutating func string(_ prefix: StaticString, _ value: ArraySlice<UInt8>?) {
    text.append(prefix)
    guard let value else { return text.append("null") }
    value.withUnsafeBufferPointer { quote($0) }
  }

  mutating func string(_ prefix: StaticString, text value: String) {
    text.append(prefix)
    var value = value
    value.withUTF8 { quote($0) }
  }

  mutating func strings(_ prefix: StaticString, _ values: [ArraySlice<UInt8>]) {
    text.append(prefix)
    for index in values.indices { string(index == 0 ? "[" : ",", values[index]) }
    text.append(values.isEmpty ? "[]" : "]")
  }

  mutating func value(_ prefix: StaticString, _ value: ContextValue) {
    text.append(prefix)
    switch value {
    case .absent: text.append("null")
    case .text(let bytes): string("", bytes)
    case .integer(let number): text.append(Array(String(number).utf8))
    case .bool(let isTrue): raw(isTrue ? "true" : "false")
    case .members(let members):
      for (index, member) in members.enumerated() {
        string(index == 0 ? "{" : ",", text: member.name)
        self.value(":", member.value)
      }
      raw(members.isEmpty ? "{}" : "}")
    }
  }

  /// Writes `prefix`, then an object with one member per name, or `null` if there are no fields.
  mutating func map(_ prefix: StaticString, _ groups: FieldGroups, _ repetition: Repetition) {
    text.append(prefix)
    if groups.isEmpty { return text.append("null") }
    for first in groups.fields.indices where groups.isFirst(first) {
      string(first == 0 ? "{" : ",", groups.fields[first].name)
      guard groups.next(after: first) != nil else {
        string(repetition == .list ? ":[" : ":", groups.fields[first].value)
        if repetition == .list { text.append("]") }
        continue
      }
      let values = groups.values(from: first)
      switch repetition {
      case .last: string(":", values.last)
      case .joined: string(":", FieldText.joined(values))
      case .list: strings(":", values)
      }
    }
    text.append("}")
  }

  /// Bytes that are not UTF-8 become U+FFFD.
  // SAFETY: the bytes are only read, during this call.
  private mutating func quote(_ bytes: UnsafeBufferPointer<UInt8>) {
    guard bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x80 && $0 != 0x22 && $0 != 0x5C }) else {
      var writer = JSONWriter()
      writer.write(quoted: UnsafeRawBufferPointer(bytes))
      return text.append(writer.bytes)
    }
    text.append(0x22)
    text.append(bytes)
    text.append(0x22)
  }
}
