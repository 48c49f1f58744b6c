// A section of a document that was checked against ConfigurationTable: typed values with their positions, and defaults filled in.
// ConfigurationRules, ConfigurationBuilder and EffectiveConfiguration read it.

/// A value of a checked document.
public struct CheckedValue: Sendable {
  public struct Member: Sendable {
    public let key: String
    public let mark: YAMLMark
    public let value: CheckedValue
  }

  public indirect enum Content: Sendable {
    case text(String)
    case integer(Int)
    case number(Double)
    case flag(Bool)
    case duration(Duration)
    /// Bytes.
    case size(Int)
    case list([CheckedValue])
    case map([Member])
    case section(ConfigurationSection)
    /// A fault has been reported for it.
    case faulty
  }

  public let content: Content
  public let mark: YAMLMark
  public let path: String
  /// False for a default of the table.
  let given: Bool

  public var text: String? { if case .text(let text) = content { text } else { nil } }
  var integer: Int? { if case .integer(let value) = content { value } else { nil } }
  public var number: Double? { if case .number(let value) = content { value } else { nil } }
  public var flag: Bool? { if case .flag(let value) = content { value } else { nil } }
  public var duration: Duration? { if case .duration(let value) = content { value } else { nil } }
  public var size: Int? { if case .size(let value) = content { value } else { nil } }
  public var list: [CheckedValue]? { if case .list(let values) = content { values } else { nil } }
  public var map: [Member]? { if case .map(let members) = content { members } else { nil } }
  public var section: ConfigurationSection? { if case .section(let section) = content { section } else { nil } }
}

/// A checked mapping with known keys.
public struct ConfigurationSection: Sendable {
  public let table: SectionTable
  public let mark: YAMLMark
  public let path: String
  public var values: [String: CheckedValue]

  /// The value of a key: the document's, or the table's default; nil for an absent one without default.
  ///
  /// Traps when the table has no such key: that is a slip in the program, not in a document.
  public subscript(_ key: String) -> CheckedValue? {
    if let value = values[key] { return value }
    precondition(table.key(key) != nil, "the section `\(table.name)` has no key `\(key)`")
    return nil
  }

  /// Whether the document itself gives the key.
  func gives(_ key: String) -> Bool { self[key]?.given ?? false }

  public func section(_ key: String) -> ConfigurationSection? { self[key]?.section }
  public func text(_ key: String) -> String? { self[key]?.text }
  func texts(_ key: String) -> [String] { (self[key]?.list ?? []).compactMap(\.text) }
  public func sections(_ key: String) -> [ConfigurationSection] { (self[key]?.list ?? []).compactMap(\.section) }
}
