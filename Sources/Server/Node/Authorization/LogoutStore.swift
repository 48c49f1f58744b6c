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
  }

  private static let prefix: String = "logout/"

  private let folder: String
  private let mirror: RegisterMirror
  private let log: NodeLog
  private let queue: DispatchQueue = DispatchQueue(label: "logouts")
  private let state: Locked<State> = Locked(State())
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
    save(completion)
  }

  private func merge(_ entries: [LogoutList.Entry]) -> Bool { state.withLock { $0.list.merge(entries, now: LoginService.now) } }

  private func hear(_ name: String) {
    guard name.hasPrefix(LogoutStore.prefix), let bucket = Int(name.dropFirst(LogoutStore.prefix.count)) else { return }
    if merge(LogoutList.decode(mirror[name] ?? [])) { save(nil) }
    share(bucket)
  }

  private func share(_ bucket: Int) {
    guard mirror.cluster != nil else { return }
    let own: [LogoutList.Entry] = state.withLock { $0.list.entries(in: bucket, now: LoginService.now) }
    mirror.write("\(LogoutStore.prefix)\(bucket)", LogoutList.encode(own)) { !Set(own).isSubset(of: LogoutList.decode($0 ?? [])) }
  }

  /// Logouts that arrive during one write share the next.
  private func save(_ completion: (@Sendable () -> Void)?) {
    let isQueued: Bool = state.withLock { state in
      defer { state.waiters = (state.waiters ?? []) + (completion.map { [$0] } ?? []) }
      return state.waiters != nil
    }
    guard !isQueued else { return }
    queue.async { [self] in
      let (list, waiters): (LogoutList, [@Sendable () -> Void]) = state.withLock { ($0.list, $0.waiters.take() ?? []) }
      try? FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
      do { try DataFile.replace(path, "format 1\n".utf8 + LogoutList.encode(list.entries(now: LoginService.now))) } catch {
        log.error("cannot store a logout; after a restart, a copy of its cookie may work again", ["reason": .string("\(error)")])
      }
      if !waiters.isEmpty { mirror.waitUntilSent() }
      for waiter in waiters { waiter() }
    }
  }
}
