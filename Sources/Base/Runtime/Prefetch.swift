// Owns the one hint that is given to the processor: which memory is needed next.
import CEpoll

/// Has memory fetched into the processor's cache, without waiting for it: lines that would be missed one after the other come together.
///
/// SAFETY: nothing is read or written, so that any address will do.
/// - Parameter count: bytes.
@inlinable @inline(__always)
public func prefetch(_ start: UnsafeRawPointer, count: Int) { tg_prefetch(start, count) }
