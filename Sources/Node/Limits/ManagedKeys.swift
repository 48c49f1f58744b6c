// Owns the API keys that operators make through the admin endpoint: shared by all nodes, kept over restarts, and joined with those of the
// configuration file, which come first.
import Dispatch
import Foundation
import Gateway
import Gossip
import Proxy
import Runtime

/// SAFETY: (@unchecked Sendable) what changes is behind the lock; `changed` is set before the first change.
final class ManagedKeys: @unchecked Sendable {
  private struct State {
    /// By the key's name. Iterated in the order of names only.
    var entries: [String: RegisterEntry] = [:]
    var loop: GossipLoop?
    /// Of the configuration file.
    var filed: [APIKey] = []
    /// By the plan's name, what it covers.
    var plans: [String: [String]] = [:]
  }

  private static let fileBytesMax = 16 << 20

  private let folder: String
  private let path: String
  private let node: String
  private let log: NodeLog
  private let state = Locked(State())
  /// Writes into the register and onto the disk, which the admin listener does not wait for.
  private let queue = DispatchQueue(label: "api keys")
  /// Has the main thread serve by the keys that there are now.
  var changed: @Sendable () -> Void = {}

  /// - Parameter data: the node's data folder.
  init(data: String, node: String, log: NodeLog) {
    (folder, path, self.node, self.log) = (data, data + "/api-keys", node, log)
    let entries = read()
    state.withLock { state in
      for entry in entries { if let name = ManagedKey.name(entry.name) { state.entries[name] = entry } }
    }
  }

  /// Waits until everything is kept.
  func close() {
    queue.sync {}
    // Whom it wakes holds on to this.
    changed = {}
    state.withLock { $0.loop = nil }
  }

  // MARK: the register

  /// From now on changes go through the cluster's register. Before the loop runs.
  func join(_ loop: GossipLoop) {
    let entries = state.withLock { state in
      state.loop = loop
      return state.entries.keys.sorted().compactMap { state.entries[$0] }
    }
    loop.restore(entries)
    for entry in loop.registered(prefix: ManagedKey.prefix) { hear(entry) }
  }

  /// An entry of the register that another node wrote, or this one in an earlier life.
  func hear(_ entry: RegisterEntry) {
    guard take(entry, if: { entry.replaces($0, now: SystemTime().wall()) }) else { return }
    queue.async { [self] in keep() }
    changed()
  }

  /// - Parameter holds: against what is known of the name.
  /// - Returns: whether it is news.
  private func take(_ entry: RegisterEntry, if holds: (RegisterEntry) -> Bool) -> Bool {
    guard let name = ManagedKey.name(entry.name) else { return false }
    return state.withLock { state in
      if let known = state.entries[name], !holds(known) { return false }
      state.entries[name] = entry
      return true
    }
  }

  // MARK: what is served

  /// Joins the keys of a configuration with those that were made here.
  /// - Returns: all of them, no two of one name or value.
  func join(_ configuration: Configuration) -> [APIKey] {
    state.withLock { state in
      (state.filed, state.plans) = (
        configuration.apiKeys, Dictionary(configuration.usagePlans.map { ($0.name, $0.apis) }) { first, _ in first }
      )
      var keys = configuration.apiKeys
      var (names, digests) = (Set(keys.map(\.name)), Set(keys.map(\.digest)))
      for name in state.entries.keys.sorted() {
        guard let entry = state.entries[name], !entry.isDeleted, let key = ManagedKey(entry.value), names.insert(name).inserted,
          digests.insert(key.digest).inserted
        else { continue }
        keys.append(APIKey(name: name, digest: key.digest, isEnabled: key.isEnabled, plans: key.plans))
      }
      return keys
    }
  }

  var shown: [ShownKey] {
    state.withLock { state in
      let filed = state.filed.map { ShownKey(name: $0.name, isEnabled: $0.isEnabled, plans: $0.plans, isInFile: true) }
      return filed
        + state.entries.keys.sorted().compactMap { name in
          guard let entry = state.entries[name], !entry.isDeleted, let key = ManagedKey(entry.value),
            !filed.contains(where: { $0.name == name })
          else { return nil }
          return ShownKey(name: name, isEnabled: key.isEnabled, plans: key.plans, isInFile: false)
        }
    }
  }

  // MARK: changing

  /// - Parameter completion: called once, on any thread.
  func apply(_ change: KeyChange, _ completion: @escaping @Sendable (KeyOutcome) -> Void) {
    queue.async { [self] in completion(apply(change)) }
  }

  private func apply(_ change: KeyChange) -> KeyOutcome {
    let name = change.name
    let (entry, isFiled, plans, loop, last) = state.withLock { state in
      (
        state.entries[name], state.filed.contains { $0.name == name }, state.plans, state.loop,
        state.entries.values.map(\.version.stamp).max() ?? .zero
      )
    }
    let current = entry.flatMap { $0.isDeleted ? nil : ManagedKey($0.value) }
    let isDeleted = if case .delete = change { true } else { false }
    // One that the file's hides would hold again when that goes.
    if isFiled && !(isDeleted && current != nil) {
      return .refused(status: 409, "The key \(Shown.text(name)) stands in the configuration file, which alone can change it.")
    }
    var value: String?
    var next = current
    var chosen: [String] = []
    switch change {
    case .create(_, let wanted):
      chosen = wanted
      if current != nil { return .refused(status: 409, "There is a key \(Shown.text(name)) already.") }
      value = ManagedKeys.draw()
      next = ManagedKey(SHA256Hasher().digest(value!), plans: wanted, node: node)
    case .rotate:
      value = ManagedKeys.draw()
      next?.digest = SHA256Hasher().digest(value!)
    case .change(_, let isEnabled, let wanted):
      if let isEnabled { next?.isEnabled = isEnabled }
      if let wanted {
        next?.plans = wanted
        chosen = wanted
      }
    case .delete: break
    }
    guard let next else { return .refused(status: 404, "There is no key \(Shown.text(name)).") }
    if let refusal = ManagedKeys.refusal(of: chosen, among: plans) { return refusal }
    // The register forgets deletions after a while; none stands in the way of a new key.
    let over = loop != nil && entry?.isDeleted ?? false ? nil : entry
    do throws(WriteRefusal) {
      let written = try RegisterWrite.write(
        ManagedKey.registerName(name), isDeleted ? nil : next.value, over: over, by: loop, after: last)
      // Kept before anybody is told that it is done.
      _ = take(written, if: written.overrides)
      keep()
      changed()
    } catch {
      if case .conflict = error { return .refused(status: 409, "Somebody else has changed the key just now; look at it and try again.") }
      return .refused(status: 503, "The cluster takes no more keys: \(error).")
    }
    log.info("API key changed", ["key": .string(name), "change": .string(ManagedKeys.word(change))])
    return .done(ShownKey(name: name, isEnabled: next.isEnabled, plans: next.plans, isInFile: false, value: value))
  }

  /// What is wrong with the plans that a key is to have; those that it has already may have left the file.
  private static func refusal(of chosen: [String], among plans: [String: [String]]) -> KeyOutcome? {
    var covered: [(api: String, plan: String)] = []
    for plan in chosen {
      let before = covered
      guard let apis = plans[plan] else {
        let near = NearMiss.nearest(to: plan, among: plans.keys.sorted()).map { "; did you mean \($0)?" } ?? "."
        return .refused(status: 404, "There is no usage plan \(Shown.text(plan))\(near)")
      }
      for api in apis {
        if let other = before.first(where: { UsagePlan.overlap($0.api, api) })?.plan {
          return .refused(status: 409, "\(Shown.text(plan)) covers \(api) as \(Shown.text(other)) does; a key has one plan for an API.")
        }
        covered.append((api, plan))
      }
    }
    return nil
  }

  private static func word(_ change: KeyChange) -> String {
    switch change {
    case .create: "created"
    case .rotate: "given another value"
    case .change: "changed"
    case .delete: "deleted"
    }
  }

  /// Forty letters and digits, as AWS's keys have them: 238 random bits.
  private static func draw() -> String {
    var system = SystemRandomNumberGenerator()
    let letters = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789")
    return String((0..<40).map { _ in letters.randomElement(using: &system)! })
  }

  // MARK: the disk

  private func read() -> [RegisterEntry] {
    guard FileManager.default.fileExists(atPath: path) else { return [] }
    let bytes: [UInt8]
    switch NamedFile.read(path, bytesMax: ManagedKeys.fileBytesMax) {
    case .success(let read): bytes = read
    case .failure(let refusal): return setAside(because: refusal.reason)
    }
    // SAFETY: the array outlives the call; what is read is copied out of it.
    let entries = bytes.withUnsafeBytes { bytes in
      try? { () throws(ByteReadError) -> [RegisterEntry] in
        var reader = ByteReader(bytes)
        var entries: [RegisterEntry] = []
        while !reader.isAtEnd { entries.append(try RegisterEntry(from: &reader)) }
        return entries
      }()
    }
    return entries ?? setAside(because: "is damaged")
  }

  /// Keeps a file that cannot be read from being written over.
  /// - Returns: no keys.
  private func setAside(because reason: String) -> [RegisterEntry] {
    let aside = "\(path).unread-\(Int(Date().timeIntervalSince1970))"
    log.error(
      "API keys of earlier cannot be read; the other nodes tell what they know",
      ["file": .string(rename(path, aside) == 0 ? aside : path), "reason": .string("it \(reason)")])
    return []
  }

  private func keep() {
    let entries = state.withLock { state in state.entries.keys.sorted().compactMap { state.entries[$0] } }
    var writer = ByteWriter(reserving: 256 * entries.count)
    for entry in entries { entry.encode(into: &writer) }
    try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    if !NamedFile.replace(path, writer.bytes) {
      log.error("API keys cannot be written and would not survive a restart of all nodes", ["file": .string(path)])
    }
  }
}
