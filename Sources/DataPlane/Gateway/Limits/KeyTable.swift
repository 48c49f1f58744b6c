// The API keys and usage plans that are served. Keys are indexed by the hash of what a client sends: no key is stored, and the time of a
// lookup says nothing about one. Changes are appended while workers read, so that they cost no new snapshot.
import APIModel
import Proxy
import Runtime
import Synchronization

/// Successive snapshots share a table until it is full.
///
/// SAFETY: (@unchecked Sendable) one thread at a time appends. An entry or a plan is complete before a releasing store puts its index into
/// `places` or `currentPlans`, and it never changes afterwards. Readers get indexes only from acquiring loads. The pointers live as long as
/// the object.
public final class KeyTable: @unchecked Sendable {
  struct Entry {
    var digest: SHA256Digest
    /// What its requests are counted by.
    var identity: UInt64
    var isEnabled: Bool
    /// The entry only hides an earlier one with the same digest.
    var isRemoved: Bool
    var firstPlan: Int32
    var planCount: Int32
  }

  /// The least number of updates that a table takes. A larger table takes as many as it has items, so rebuilding costs O(1) per update.
  private static let spareMin: Int = 256
  /// Plan numbers that are reserved for each update.
  private static let plansPerUpdate: Int = 5

  /// By entry. Only entries that `find` has returned may be read.
  private let names: UnsafeMutableBufferPointer<String>
  let entries: UnsafeMutableBufferPointer<Entry>
  /// Every version of every plan. Only those that `admit` has returned may be read.
  let plans: UnsafeMutableBufferPointer<CompiledUsagePlan>
  /// The plans of all keys, one key's after the other's. Each name of a plan has a number, whether or not the plan exists.
  private let planNumbers: UnsafeMutableBufferPointer<Int32>
  /// By plan number: the index in `plans` of the version that is served, or -1.
  private let currentPlans: UnsafeMutableBufferPointer<Atomic<Int32>>
  /// Entries by their digests; -1 for an empty place.
  private let places: UnsafeMutableBufferPointer<Atomic<Int32>>
  private let limiters: RateLimiters?
  /// Only the appending thread uses the rest.
  private var numbersByName: [String: Int32] = [:]
  private var entryCount: Int = 0
  private var planCount: Int = 0
  private var planNumberCount: Int = 0

  /// - Parameters:
  ///   - keys: no two have one digest.
  ///   - limiters: without them, no plan admits a key.
  public init(keys: [APIKey] = [], plans: [UsagePlan] = [], limiters: RateLimiters? = nil) {
    func indexes(_ count: Int) -> UnsafeMutableBufferPointer<Atomic<Int32>> {
      let buffer = UnsafeMutableBufferPointer<Atomic<Int32>>.allocate(capacity: count)
      for at in 0..<count { buffer.initializeElement(at: at, to: Atomic(-1)) }
      return buffer
    }
    self.limiters = limiters
    let spare: Int = max(KeyTable.spareMin, keys.count)
    names = .allocate(capacity: keys.count + spare)
    entries = .allocate(capacity: keys.count + spare)
    planNumbers = .allocate(capacity: keys.reduce(spare * KeyTable.plansPerUpdate) { $0 + $1.plans.count })
    self.plans = .allocate(capacity: plans.count + max(KeyTable.spareMin, plans.count))
    currentPlans = indexes(self.plans.count + planNumbers.count)
    var size: Int = 8
    while size < 2 * entries.count { size *= 2 }
    places = indexes(size)
    for plan in plans { append(plan) }
    for key in keys { append(key, isRemoved: false) }
  }

  deinit {
    names.baseAddress?.deinitialize(count: entryCount)
    for plan in plans.prefix(planCount) { plan.free() }
    names.deallocate()
    entries.deallocate()
    plans.deallocate()
    planNumbers.deallocate()
    currentPlans.deallocate()
    places.deallocate()
  }

  /// What the requests of a key are counted by, whatever its value.
  static func identity(of name: String) -> UInt64 { StableHash.hash(name) }

  /// The name of the key that `find` returned; nil for -1.
  func name(of caller: Int32) -> String? { caller < 0 ? nil : names[Int(caller)] }

  /// The key that a request came with; -1 for none, or none that is known.
  func find(_ value: ByteView?, _ request: RequestView, in scope: KeyScope? = nil) -> Int32 {
    guard let value, value.count > 0 else { return -1 }
    let digest: SHA256Digest = request.digest(of: value)
    let entry: Int32 = locate(scope?.digest(of: digest, hasher: request.worker.hasher) ?? digest).entry
    return entry >= 0 && entries[Int(entry)].isRemoved ? -1 : entry
  }

  /// Records the caller's key in the exchange.
  /// - Returns: the index in `plans` of the key's first plan that covers the route, or -1.
  func admit(_ value: ByteView?, _ request: RequestView, at gate: KeyGate) -> Int32 {
    let key: Int32 = find(value, request, in: gate.keyScope)
    if key < 0 { return -1 }
    request.setCaller(key)
    let entry: Entry = entries[Int(key)]
    if !entry.isEnabled { return -1 }
    for at in Int(entry.firstPlan)..<Int(entry.firstPlan + entry.planCount) {
      let plan: Int32 = currentPlans[Int(planNumbers[at])].load(ordering: .acquiring)
      if plan >= 0 && plans[Int(plan)].covers(gate) { return plan }
    }
    return -1
  }

  /// Applies updates, which all workers see at once. Call it from one thread at a time.
  /// - Returns: false if the table is too full. Nothing has changed then, and the caller must publish a new table.
  public func apply(_ updates: [KeyUpdate]) -> Bool {
    var needed: (entries: Int, plans: Int, numbers: Int) = (entryCount, planCount, planNumberCount)
    for update in updates {
      switch update {
      case .set(let key): (needed.entries, needed.numbers) = (needed.entries + 1, needed.numbers + key.plans.count)
      case .remove: needed.entries += 1
      case .setPlan: needed.plans += 1
      case .removePlan: break
      }
    }
    guard needed.entries <= entries.count, needed.plans <= plans.count, needed.numbers <= planNumbers.count else { return false }
    for update in updates {
      switch update {
      case .set(let key): append(key, isRemoved: false)
      case .remove(let digest): append(APIKey(name: "", digest: digest, isEnabled: false, plans: []), isRemoved: true)
      case .setPlan(let plan): append(plan)
      case .removePlan(let name): if let number = numbersByName[name] { currentPlans[Int(number)].store(-1, ordering: .releasing) }
      }
    }
    return true
  }

  /// The place of a digest and the entry there, or the empty place where it belongs and -1.
  @inline(__always)
  private func locate(_ digest: SHA256Digest) -> (place: Int, entry: Int32) {
    let mask: Int = places.count &- 1
    var place: Int = Int(truncatingIfNeeded: digest.head) & mask
    while true {
      let entry: Int32 = places[place].load(ordering: .acquiring)
      if entry < 0 || entries[Int(entry)].digest == digest { return (place, entry) }
      place = (place + 1) & mask
    }
  }

  /// Each call follows a new element of `plans` or `planNumbers`, so `currentPlans` has room.
  private func number(ofPlan name: String) -> Int32 {
    let number: Int32 = numbersByName[name] ?? Int32(numbersByName.count)
    numbersByName[name] = number
    return number
  }

  private func append(_ plan: UsagePlan) {
    guard let limiters else { return }
    plans.initializeElement(at: planCount, to: CompiledUsagePlan(plan, limiters))
    currentPlans[Int(number(ofPlan: plan.name))].store(Int32(planCount), ordering: .releasing)
    planCount += 1
  }

  private func append(_ key: APIKey, isRemoved: Bool) {
    let entry = Entry(
      digest: key.digest, identity: KeyTable.identity(of: key.name), isEnabled: key.isEnabled, isRemoved: isRemoved,
      firstPlan: Int32(planNumberCount), planCount: Int32(key.plans.count))
    for plan in key.plans {
      planNumbers.initializeElement(at: planNumberCount, to: number(ofPlan: plan))
      planNumberCount += 1
    }
    names.initializeElement(at: entryCount, to: key.name)
    entries.initializeElement(at: entryCount, to: entry)
    places[locate(key.digest).place].store(Int32(entryCount), ordering: .releasing)
    entryCount += 1
  }
}
