// The matches of all route groups in one sorted array. A change copies the array and compiles nothing else.
import Proxy
import Runtime

/// Entries are sorted by a hash of listener, host and path, then by precedence. Hashes can collide, so readers compare the texts too.
///
/// SAFETY: (@unchecked Sendable) written by `init` and only read afterwards. `ServedGroups` keeps the groups that the entries point to.
final class GroupIndex: @unchecked Sendable {
  struct Entry {
    let key: UInt64
    let match: GroupMatchRef

    fileprivate func precedes(_ other: Entry) -> Bool { key != other.key ? key < other.key : match.pointee.precedes(other.match.pointee) }
  }

  /// The lists of one listener and host. The key of `paths` is extended by the path.
  enum List: UInt8 { case all = 1, protected, patterns, paths }

  let entries: UnsafeBufferPointer<Entry>
  /// No exact path or prefix is longer.
  let pathBytesMax: Int

  init() { (entries, pathBytesMax) = (UnsafeBufferPointer(start: nil, count: 0), 0) }

  init(_ previous: GroupIndex, removing removed: [GroupMatchRef], adding added: [GroupMatchRef]) {
    let old: UnsafeBufferPointer<Entry> = previous.entries
    func position(of entry: Entry) -> Int { GroupIndex.partition(old) { $0.precedes(entry) } }
    let fresh: [Entry] = added.flatMap(GroupIndex.entries).sorted { $0.precedes($1) }
    var gaps: ArraySlice<Int> = removed.flatMap(GroupIndex.entries).map(position).sorted()[...]
    let all: UnsafeMutableBufferPointer<Entry> = .allocate(capacity: old.count - gaps.count + fresh.count)
    var (read, written): (Int, Int) = (0, 0)
    func copy(upTo end: Int) {
      while read < end {
        let stop: Int = min(end, gaps.first ?? end)
        written = all[written...].initialize(fromContentsOf: UnsafeBufferPointer(rebasing: old[read..<stop]))
        read = stop < end ? gaps.removeFirst() + 1 : stop
      }
    }
    for entry in fresh {
      copy(upTo: position(of: entry))
      all.initializeElement(at: written, to: entry)
      written += 1
    }
    copy(upTo: old.count)
    entries = UnsafeBufferPointer(all)
    pathBytesMax = added.reduce(previous.pathBytesMax) { max($0, $1.pointee.path.count) }
  }

  deinit { entries.deallocate() }

  /// FNV-1a without regard to case. It starts from the listener's secret hash, so a tenant cannot plan collisions.
  @inline(__always)
  static func mix(_ key: UInt64, _ byte: UInt8) -> UInt64 { (key ^ UInt64(ASCII.lowercased(byte))) &* 0x100_0000_01b3 }

  /// The number of leading entries for which `isBefore` holds.
  @inline(__always)
  static func partition(_ entries: UnsafeBufferPointer<Entry>, _ isBefore: (Entry) -> Bool) -> Int {
    var (low, high): (Int, Int) = (0, entries.count)
    while low < high {
      let middle: Int = (low &+ high) >> 1
      if isBefore(entries[middle]) { low = middle &+ 1 } else { high = middle }
    }
    return low
  }

  private static func entries(of match: GroupMatchRef) -> [Entry] {
    let host: UInt64 = match.pointee.host.bytes.reduce(match.pointee.listener, mix)
    let isLiteral: Bool = match.pointee.kind == .exact || match.pointee.kind == .prefix
    let own: UInt64 = isLiteral ? match.pointee.path.bytes.reduce(mix(host, List.paths.rawValue), mix) : mix(host, List.patterns.rawValue)
    let lists: [List] = match.pointee.isProtected ? [.all, .protected] : [.all]
    return ([own] + lists.map { mix(host, $0.rawValue) }).map { Entry(key: $0, match: match) }
  }
}
