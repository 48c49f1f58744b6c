// Responses that are stored while their bodies come: too long to be held in memory until they are whole. Who takes such a body meanwhile,
// and is further behind than memory reaches, reads it from disk (`Fill.disk`).
import Cache
import Proxy

/// A response on its way to disk.
struct StreamedStore {
  /// With its variant.
  let key: [UInt8]
  /// Under which variants it is found, where it is one.
  let index: VariantIndex?
  /// The index was there before, with variants of its own.
  let isIndexOld: Bool
  let disk: DiskFill
}

extension CacheService {
  /// Bytes up to which a body is held until it is whole: what RAM keeps is no longer, within reason.
  var heldBytesMax: Int { min(max(memory.limits.entryBytesMax, 4 << 20), 32 << 20) }

  /// Begins to store a response as it comes.
  /// - Parameter fill: has the body so far, and goes on by what is stored.
  /// - Returns: nil where the disk does not take it.
  func beginStreamed(_ key: [UInt8], _ head: Fill.Head, _ fill: Fill) -> StreamedStore? {
    guard let disk, disk.isOn, let terms = terms(head.terms, flags: UInt32(head.status)) else { return nil }
    var (whole, variants, known) = (key, VariantIndex?.none, VariantIndex?.none)
    switch head.variance {
    case .any: return nil
    case .none: break
    case .fields(let names):
      // It is there for others once the response is: until then they find the fetch under the plain key.
      known = knownIndex(key)
      var index = known ?? VariantIndex.fresh()
      index.put(names)
      (whole, variants) = (index.key(of: key, head.variant), index)
    }
    let until = CacheService.keepUntil(head.terms)
    guard let store = disk.tier.begin(DiskCache.key(whole), terms: terms, head: head.text, keepUntil: until).0 else { return nil }
    for piece in fill.pieces where !piece.bytes.withUnsafeBytes({ store.append($0) }) { return nil }
    fill.store(on: store)
    return StreamedStore(key: whole, index: variants, isIndexOld: known != nil, disk: store)
  }

  /// The body is whole, and all of it has been handed over: from here on the response is found, unless a purge has overtaken it. What is
  /// not committed here is for the caller to abort.
  /// - Parameter position: `purgePosition` when its fetch began.
  func finish(_ streamed: StreamedStore, _ key: [UInt8], _ head: Fill.Head, since position: UInt64, of fill: Fill) {
    purges.gate.pass(key, CacheTags.hashes(HeadFields(head: head.text)), since: position) {
      if fill.isExpired || [key, streamed.key].contains(where: { hasNewer($0, than: head.terms) }) { return }
      if let own = streamed.index, case .fields(let names) = head.variance {
        // An index that has gone meanwhile would bring back all that went with it.
        guard var index = knownIndex(key) ?? (streamed.isIndexOld ? nil : own) else { return }
        index.put(names)
        // Another has taken its place, under which this would not be found.
        guard index.key(of: key, head.variant) == streamed.key else { return }
        insertIndex(index, key)
        storeOnDisk(index, key)
      }
      _ = streamed.disk.commit()
      forgetPlace(streamed.key)
      expireLookups(key)
      for old in [streamed.key, CacheService.partKey(key)] { removeFromMemory(old) }
    }
    dropIfMoved(key)
    outdateCopies(key, of: key)
  }
}
