// Stores the sessions that have logged out in the file `logouts`, and shares them through the cluster's register.
import Auth
import ClusterServices
import Config
import Dispatch
import Foundation
import Gateway
import Observability
import Runtime

/// Each bucket of the list is one register entry. If concurrent writes lose a logout, a node that knows it writes the bucket again.
final class LogoutStore: Sendable {
  private struct State {
    var list: LogoutList = LogoutList()
    /// Non-nil while a write of the file is queued.
    var waiters: [@Sendable () -> Void]?
    /// Entries that the next write appends.
    var unsaved: [LogoutList.Entry] = []
  }

  private static let prefix: String = "logout/"
  private static let appendedBytesMin: Int = 4_096

  private let folder: String
  private let mirror: RegisterMirror
  private let log: NodeLog
  private let queue: DispatchQueue = DispatchQueue(label: "logouts")
  private let state: Locked<State> = Locked(State())
  /// The file's length after this process last wrote it, and the length at which it is replaced. Nil if the next write must replace it.
  private let file: Locked<(bytes: Int, bytesMax: Int)?> = Locked(nil)
  private var path: String { folder + "/logouts" }

  init(folder: String, mirror: RegisterMirror, log: NodeLog) {
    (self.folder, self.mirror, self.log) = (folder, mirror, log)
    do { _ = merge(LogoutList.decode(try DataFile.read(path, bytesMax: 16 << 20) ?? [])) } catch {
      log.error("cannot read the stored logouts; copies of their cookies may work again", ["reason": .string(error.description)])
    }
    mirror.observe { [weak self] in self?.hear($0) }
    for name in mirror.entries(prefix: LogoutStore.prefix).keys { hear(name) }
  }

  func contains(_ session: UInt64) -> Bool { state.withLock { $0.list.contains(session) } }

  func add(_ entries: [LogoutList.Entry], completion: @escaping @Sendable () -> Void) {
    guard merge(entries) else { return completion() }
    for entry in entries { share(entry.bucket) }
    save(entries, completion)
  }

  private func merge(_ entries: [LogoutList.Entry]) -> Bool { state.withLock { $0.list.merge(entries, now: LoginService.now) } }

  private func hear(_ name: String) {
    guard name.hasPrefix(LogoutStore.prefix), let bucket = Int(name.dropFirst(LogoutStore.prefix.count)) else { return }
    let entries: [LogoutList.Entry] = LogoutList.decode(mirror[name] ?? [])
    if merge(entries) { save(entries, nil) }
    share(bucket)
  }

  private func share(_ bucket: Int) {
    guard mirror.cluster != nil else { return }
    let own: [LogoutList.Entry] = state.withLock { $0.list.entries(in: bucket, now: LoginService.now) }
    mirror.write("\(LogoutStore.prefix)\(bucket)", LogoutList.encode(own)) { !Set(own).isSubset(of: LogoutList.decode($0 ?? [])) }
  }

  /// Logouts that arrive during one write share the next.
  private func save(_ entries: [LogoutList.Entry], _ completion: (@Sendable () -> Void)?) {
    let isQueued: Bool = state.withLock { state in
      state.unsaved += entries
      defer { state.waiters = (state.waiters ?? []) + (completion.map { [$0] } ?? []) }
      return state.waiters != nil
    }
    guard !isQueued else { return }
    queue.async { [self] in
      let waiters: [@Sendable () -> Void] = state.withLock { $0.waiters.take() ?? [] }
      do { try write(state.withLock { exchange(&$0.unsaved, with: []) }) } catch {
        log.error("cannot store a logout; after a restart, a copy of its cookie may work again", ["reason": .string("\(error)")])
      }
      if !waiters.isEmpty { mirror.waitUntilSent() }
      for waiter in waiters { waiter() }
    }
  }

  /// Appends to the file. When it has doubled, it is replaced without the expired entries, so a logout's cost does not grow with the list.
  private func write(_ entries: [LogoutList.Entry]) throws {
    // During an upgrade, another process may have replaced the file.
    if let known = file.withLock({ $0.take() }), known.bytes < known.bytesMax, try DataFile.status(path)?.st_size == known.bytes {
      let lines: [UInt8] = LogoutList.encode(entries)
      try DataFile.write(path, lines, at: known.bytes)
      file.withLock { $0 = (known.bytes + lines.count, known.bytesMax) }
      return
    }
    try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    let content: [UInt8] = Array("format 1\n".utf8) + LogoutList.encode(state.withLock { $0.list }.entries(now: LoginService.now))
    try DataFile.replace(path, content)
    file.withLock { $0 = (content.count, 2 * content.count + LogoutStore.appendedBytesMin) }
  }
}
