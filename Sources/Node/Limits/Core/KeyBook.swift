// All API keys that a node knows, from its configuration file and from operators, and which of them are served. One change costs O(1).
import Gateway
import Gossip
import Runtime

struct KeyBook: Sendable {
  /// The most keys that operators can create.
  static let keysMax: Int = 100_000

  /// The latest write of each name, deletions included.
  private(set) var entries: [String: RegisterEntry] = [:]
  /// Operators' keys that exist, by name.
  private(set) var managed: [String: APIKey] = [:]
  /// The configuration file's keys. They hide operators' keys of the same name or value.
  private(set) var filed: [APIKey] = []
  /// What each usage plan covers.
  private(set) var plans: [String: UsagePlan] = [:]
  private(set) var lastStamp: HybridStamp = .zero
  private var filedByName: [String: APIKey] = [:]
  private var filedByDigest: [SHA256Digest: String] = [:]
  /// Two nodes may import one value under different names at the same time. The least name is served.
  private var namesByDigest: [SHA256Digest: [String]] = [:]
  /// Digests whose served key may have changed since `takeUpdates`.
  private var changed: Set<SHA256Digest> = []

  mutating func put(_ entry: RegisterEntry, as name: String) {
    if let old = managed.removeValue(forKey: name) {
      let others = namesByDigest[old.digest, default: []].filter { $0 != name }
      namesByDigest[old.digest] = others.isEmpty ? nil : others
      changed.insert(old.digest)
    }
    entries[name] = entry
    lastStamp = max(lastStamp, entry.version.stamp)
    guard !entry.isDeleted, let key = ManagedKey(entry.value) else { return }
    managed[name] = APIKey(name: name, digest: key.digest, isEnabled: key.isEnabled, plans: key.plans)
    namesByDigest[key.digest, default: []].append(name)
    changed.insert(key.digest)
  }

  /// Forgets the deletions before `milliseconds` if there are more deletions than keys can exist.
  mutating func forgetDeletions(before milliseconds: UInt64) {
    guard entries.count - managed.count > KeyBook.keysMax else { return }
    entries = entries.filter { !$0.value.isDeleted || $0.value.version.stamp.milliseconds >= milliseconds }
  }

  /// Takes over a configuration. Pending updates are dropped, so the caller must serve `served` next.
  mutating func configure(keys: [APIKey], plans: [UsagePlan]) {
    filed = keys
    filedByName = Dictionary(keys.map { ($0.name, $0) }) { first, _ in first }
    filedByDigest = Dictionary(keys.map { ($0.digest, $0.name) }) { first, _ in first }
    self.plans = Dictionary(plans.map { ($0.name, $0) }) { first, _ in first }
    changed = []
  }

  func isFiled(_ name: String) -> Bool { filedByName[name] != nil }
  func filedName(of digest: SHA256Digest) -> String? { filedByDigest[digest] }
  func managedNames(of digest: SHA256Digest) -> [String] { namesByDigest[digest] ?? [] }
  func key(named name: String) -> APIKey? { filedByName[name] ?? managed[name] }

  /// The keys that requests may use, in no particular order. No two have one name or value.
  var served: [APIKey] { filed + namesByDigest.keys.compactMap(servedManagedKey) }

  /// The file's keys, then operators' keys by name.
  var listed: [APIKey] { filed + managed.values.filter { !isFiled($0.name) }.sorted { $0.name < $1.name } }

  /// How `served` has changed since the last call.
  mutating func takeUpdates() -> [KeyUpdate] {
    defer { changed = [] }
    return changed.filter { filedByDigest[$0] == nil }.map { digest in servedManagedKey(digest).map { .set($0) } ?? .remove(digest) }
  }

  private func servedManagedKey(_ digest: SHA256Digest) -> APIKey? {
    guard filedByDigest[digest] == nil else { return nil }
    return managedNames(of: digest).lazy.filter { !isFiled($0) }.min().flatMap { managed[$0] }
  }

  /// Why a key cannot have these plans together; nil if it can.
  func refusal(ofPlans chosen: [String]) -> KeyRefusal? {
    var covered: [(api: String, plan: String)] = []
    for plan in chosen {
      let before = covered
      guard let apis = plans[plan]?.apis else {
        let near = NearMiss.nearest(to: plan, among: plans.keys.sorted()).map { "; did you mean \($0)?" } ?? "."
        return KeyRefusal(404, "There is no usage plan \(Shown.text(plan))\(near)")
      }
      for api in apis {
        if let other = before.first(where: { UsagePlan.overlap($0.api, api) })?.plan {
          return KeyRefusal(409, "\(Shown.text(plan)) covers \(api) as \(Shown.text(other)) does; a key has one plan for an API.")
        }
        covered.append((api, plan))
      }
    }
    return nil
  }
}
