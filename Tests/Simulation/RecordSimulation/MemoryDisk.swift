// A disk in memory with RocksDB's guarantees: after a crash, a torn batch is gone, and so may be any unsynced batches before it.
import Glibc
import Records
import Runtime

package final class MemoryDisk: RecordStorage {
  package struct Table: StorageView {
    /// Sorted by key.
    package private(set) var pairs: [(key: [UInt8], value: [UInt8])] = []

    package func value(of key: [UInt8]) -> [UInt8]? {
      let offset: Int = offset(of: key)
      return offset < pairs.count && Table.order(pairs[offset].key, key) == 0 ? pairs[offset].value : nil
    }

    package func scan(from start: [UInt8], to end: [UInt8], bytesMax: Int) -> [(key: [UInt8], value: [UInt8])] {
      let (first, limit): (Int, Int) = (offset(of: start), offset(of: end))
      var (last, bytes): (Int, Int) = (first, 0)
      while last < limit && bytes < bytesMax {
        bytes += pairs[last].key.count + pairs[last].value.count
        last += 1
      }
      return Array(pairs[first..<last])
    }

    package mutating func apply(_ operation: StorageBatch.Operation) {
      switch operation {
      case .put(let key, let value):
        let offset: Int = offset(of: key)
        let exists: Bool = offset < pairs.count && Table.order(pairs[offset].key, key) == 0
        if exists { pairs[offset].value = value } else { pairs.insert((key, value), at: offset) }
      case .delete(let key): pairs.removeSubrange(offset(of: key)..<offset(of: key + [0]))
      case .deleteRange(let start, let end): pairs.removeSubrange(offset(of: start)..<offset(of: end))
      }
    }

    private func offset(of key: [UInt8]) -> Int {
      var (low, high): (Int, Int) = (0, pairs.count)
      while low < high {
        let middle: Int = (low + high) / 2
        if Table.order(pairs[middle].key, key) < 0 { low = middle + 1 } else { high = middle }
      }
      return low
    }

    private static func order(_ left: [UInt8], _ right: [UInt8]) -> Int {
      let order: Int32 = memcmp(left, right, min(left.count, right.count))
      return order == 0 ? left.count - right.count : Int(order)
    }
  }

  package var visible: Table = Table()
  private var durable: Table = Table()
  private var unsynced: [StorageBatch] = []
  /// Started and not reported as written. A batch whose write failed stays here, because it may have reached the device.
  var inProgress: StorageBatch?

  package init() {}

  package func view() -> any StorageView { visible }

  package func write(_ batch: StorageBatch) {
    inProgress = nil
    for operation in batch.operations { visible.apply(operation) }
    unsynced.append(batch)
    if batch.needsSync { sync(unsynced.count) }
  }

  /// A killed process leaves its unsynced batches in the page cache, where a later loss of power still destroys them.
  /// - Returns: whether a batch was lost.
  func crash(losingPower: Bool, random: inout SeededRandom) -> Bool {
    var isLost: Bool = false
    if let batch = inProgress.take() {
      isLost = random.below(2) == 0
      if !isLost {
        for operation in batch.operations { visible.apply(operation) }
        unsynced.append(batch)
      }
    }
    guard losingPower else { return isLost }
    sync(Int(random.below(UInt64(unsynced.count + 1))))
    isLost = isLost || !unsynced.isEmpty
    (visible, unsynced) = (durable, [])
    return isLost
  }

  private func sync(_ count: Int) {
    for batch in unsynced.prefix(count) {
      for operation in batch.operations { durable.apply(operation) }
    }
    unsynced.removeFirst(count)
  }
}

/// For a `RecordReplica` without files. Any thread may use it.
package final class SharedMemoryDisk: RecordDisk {
  private let table: Locked<MemoryDisk.Table> = Locked(MemoryDisk.Table())

  package init() {}

  package var freeBytes: Int { .max }

  package func view() -> any StorageView { table.withLock { $0 } }
  package func write(_ batch: StorageBatch) { table.withLock { for operation in batch.operations { $0.apply(operation) } } }
  package func makeWritable() {}
  package func compact() {}
}

private struct StandaloneLink: RecordLink {
  let membership: RecordMembership = RecordMembership(own: RecordNode(id: 0, name: "memory"))
  let notice: [UInt8]? = nil

  func publish(voterNames: [String]) {}
  func publish(notice: [UInt8]) {}

  func send(_: RecordRequest, _: [UInt8], to: UInt64, timeout: Duration, completion: @escaping @Sendable (RecordResponse) -> Void) {
    completion(.failed)
  }

  func fetch(_: CodePiece, from: UInt64, timeout: Duration, completion: @escaping @Sendable (RecordResponse) -> Void) {
    completion(.failed)
  }
}

extension RecordReplica {
  /// A started, standalone replica in memory.
  package static func inMemory(_ disk: SharedMemoryDisk = SharedMemoryDisk()) throws -> RecordReplica {
    let replica: RecordReplica = try RecordReplica(
      disk: disk, uploadDisk: SharedMemoryDisk(), link: StandaloneLink(), log: RecordLog { _, _, _ in })
    replica.start()
    return replica
  }
}
