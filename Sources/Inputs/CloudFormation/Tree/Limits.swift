// The limits on expanding a template or a document.

/// Input past any of these limits is refused with one error that names the limit.
enum Limits {
  /// Nested values, functions, conditions and references together.
  static let depth: Int = 160
  /// The bytes that an expansion may produce, intermediate results included.
  static let expansionBytes: Int = 64 << 20
  /// What a value counts for in `expansionBytes`, beside its text.
  static let nodeWeight: Int = 64
  /// In a stack and its nested stacks together. CloudFormation has the same limit.
  static let resources: Int = 2_500
  static let nestedStackDepth: Int = 8
  static let files: Int = 256
  /// The parts of a resource's path.
  static let pathDepth: Int = 64
  /// A placeholder's name, or a delimiter.
  static let nameBytes: Int = 512
  static let findings: Int = 5_000
}
