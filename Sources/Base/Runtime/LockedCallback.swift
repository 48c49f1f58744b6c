// A closure that threads share. `Locked` cannot hold one directly.

/// An optional closure behind a lock. Call it after reading it, so that it runs without the lock.
///
/// Swift converts a closure whenever it crosses a generic interface. For the `inout` value of `Locked.withLock` it also converts it back
/// and stores the result, so each access would leave two more wrappers around the closure, until calling it overflows the stack. Here the
/// closure is inside a struct, which is never converted.
public struct LockedCallback<Function: Sendable>: ~Copyable, Sendable {
  /// Swift 6.3 cannot compile the users of a noncopyable type whose field has a private type.
  public struct Slot { var function: Function? }

  private let slot: Locked<Slot>

  public init(_ function: Function? = nil) { slot = Locked(Slot(function: function)) }

  public var function: Function? { slot.withLock { $0.function } }

  public func set(_ function: Function?) { slot.withLock { $0.function = function } }

  /// Removes the closure. Of several threads, only one gets it.
  public func take() -> Function? { slot.withLock { $0.function.take() } }
}

/// Finds the types that `Locked` must refuse.
enum BareClosure {
  // The kinds of type metadata, from Swift's ABI (MetadataKind.def).
  private static let optionalKind: Int = 0x202
  private static let tupleKind: Int = 0x301
  private static let functionKind: Int = 0x302

  /// Whether the type is a closure, or an optional or a tuple with one. Structs, classes and collections do not convert their closures.
  static func isIn(_ type: Any.Type) -> Bool {
    // SAFETY: metadata starts with its kind. Word 2 of an optional is its wrapped type. Word 1 of a tuple is its count, and pairs of a
    // type and an offset start at word 3.
    let words: UnsafePointer<Int> = unsafeBitCast(type, to: UnsafePointer<Int>.self)
    switch words[0] {
    case functionKind: return true
    case optionalKind: return isIn(unsafeBitCast(words[2], to: Any.Type.self))
    case tupleKind: return (0..<words[1]).contains { isIn(unsafeBitCast(words[3 + 2 * $0], to: Any.Type.self)) }
    default: return false
    }
  }
}
