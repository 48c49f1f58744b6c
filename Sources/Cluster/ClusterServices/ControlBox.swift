// Carries a value that belongs to the control worker through other threads.

/// What only the control worker's thread touches, carried through others.
///
/// SAFETY: (@unchecked Sendable) `value` is used on the control worker's thread only.
public final class ControlBox<Value>: @unchecked Sendable {
  public let value: Value
  public init(_ value: Value) { self.value = value }
}
