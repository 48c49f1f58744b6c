// Looks up what to do with a header by its name, in any letter case, without allocating or counting references.
import Proxy
import Runtime

/// A table of header names. Most names are rejected by their length alone.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. The memory is freed with the table.
final class HeaderActions<Action: BitwiseCopyable>: @unchecked Sendable {
  /// Names of this length or more share the last chain.
  private static var chainCount: Int { 40 }

  private struct Entry {
    /// In lower case.
    let name: ByteView
    let action: Action
    /// The next entry of the same chain, or -1.
    let next: Int
  }

  private let text: UnsafeMutablePointer<UInt8>
  private let entries: UnsafeMutablePointer<Entry>
  /// The first entry for each length of name, or -1.
  private let chains: UnsafeMutablePointer<Int>

  /// - Parameter actions: of two with the same name, the later one counts.
  init(_ actions: [(name: ArraySlice<UInt8>, action: Action)]) {
    text = .allocate(capacity: actions.reduce(1) { $0 + $1.name.count })
    entries = .allocate(capacity: actions.count + 1)
    chains = .allocate(capacity: HeaderActions.chainCount)
    chains.initialize(repeating: -1, count: HeaderActions.chainCount)
    var free = text
    for (index, (name, action)) in actions.enumerated() {
      free.initialize(from: name.map(ASCII.lowercased), count: name.count)
      let chain = chains + min(name.count, HeaderActions.chainCount - 1)
      (entries + index).initialize(to: Entry(name: ByteView(free, name.count), action: action, next: chain.pointee))
      chain.pointee = index
      free += name.count
    }
  }

  deinit {
    text.deallocate()
    entries.deallocate()
    chains.deallocate()
  }

  @inline(__always)
  subscript(name: ByteView) -> Action? {
    var index = chains[min(name.count, HeaderActions.chainCount &- 1)]
    while index >= 0 {
      let entry = entries + index
      if entry.pointee.name.count == name.count && name.hasPrefix(ignoringCase: entry.pointee.name) { return entry.pointee.action }
      index = entry.pointee.next
    }
    return nil
  }
}

/// Bytes at a fixed address, which can be read without counting references.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. The view is valid as long as the object.
final class FixedText: @unchecked Sendable {
  let view: ByteView

  init(_ bytes: [UInt8]) {
    let copy = UnsafeMutablePointer<UInt8>.allocate(capacity: bytes.count + 1)
    copy.initialize(from: bytes, count: bytes.count)
    view = ByteView(copy, bytes.count)
  }

  convenience init(lines fields: [MessageField]) {
    var text = TextBuffer()
    text.append(lines: fields)
    self.init(text.bytes)
  }

  deinit { view.start.deallocate() }
}
