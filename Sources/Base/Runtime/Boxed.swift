// Keeps large constant values out of the structs that hold them.

/// Stores a constant on the heap. The compiler generates code for every field of a struct wherever the struct is copied or destroyed, so
/// a struct that holds whole API definitions costs build time. A boxed field counts as one pointer.
@propertyWrapper public final class Boxed<Value> {
  public let wrappedValue: Value

  public init(wrappedValue: Value) { self.wrappedValue = wrappedValue }
}

extension Boxed: Sendable where Value: Sendable {}
