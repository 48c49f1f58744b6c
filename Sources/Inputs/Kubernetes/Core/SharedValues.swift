// Lets equal values share their storage. Most routes have the same status.

struct SharedValues<Value: Hashable> {
  private static var countMax: Int { 128 }

  private var recent: Set<Value> = []

  /// An equal value that was seen recently, or else the argument.
  mutating func sharing(_ value: Value) -> Value {
    if recent.count == SharedValues.countMax { recent = [] }
    return recent.insert(value).memberAfterInsert
  }
}
