// Notices edits to a project's files with inotify, and holds requests back until those edits are served.
import Builds
import Foundation
import Functions
import Runtime

/// Counts changes to files. The kernel queues an event before the edit's system call returns, so a request that was sent after an edit
/// always finds that event.
final class ProjectWatcher: Sendable {
  private struct State {
    /// By watch descriptor: the names that matter in that folder, or nil for all.
    var filters: [Int32: Set<String>?] = [:]
    var changes: UInt64 = 0
    /// The changes that a running or queued reload covers.
    var claimed: UInt64 = 0
    var served: UInt64 = 0
    /// Nil between reloads.
    var changedDuringReload: Set<String>?
    /// By a file's name: the number of consecutive reloads during which it has changed.
    var repeats: [String: Int] = [:]
    /// Some folder could not be watched, so every request has to look at the files.
    var isIncomplete: Bool = false
    var waiting: [(changes: UInt64, resume: @Sendable () -> Void)] = []

    /// Returns whether the caller must request a reload. During a reload, that is left to `endReload`.
    mutating func claimChanges() -> Bool {
      guard changedDuringReload == nil, changes > claimed else { return false }
      claimed = changes
      return true
    }
  }

  private static let events = UInt32(IN_MODIFY | IN_ATTRIB | IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_DELETE_SELF)
  /// An editor or a build tool writes several times in a row. Without a request, a reload waits this long for the rest.
  private static let settleSeconds: TimeInterval = 0.15
  /// A file that changes during this many reloads in a row is probably written by them. Only a request then starts the next one.
  private static let repeatsMax: Int = 5

  private let descriptor: Int32 = inotify_init1(Int32(IN_NONBLOCK | IN_CLOEXEC))
  /// The files that this process prints to. A failed build prints at each reload, which would cause the next one.
  private let outputNames: [String] = [1, 2].map { "/proc/self/fd/\($0)" }.filter(BuildFiles.isFile).compactMap {
    (try? FileManager.default.destinationOfSymbolicLink(atPath: $0)).map(BuildFiles.name)
  }
  private let top: String
  private let state = Locked(State())
  private let reload: @Sendable () -> Void

  /// - Parameter top: the outermost folder whose replacement is noticed.
  /// - Parameter reload: asks the main thread to call `beginReload`, read the files, and call `endReload`.
  init(top: String, reload: @escaping @Sendable () -> Void) {
    self.top = top
    self.reload = reload
    guard descriptor >= 0 else { return }
    Thread.detachNewThread { [self] in
      while true {
        var watched = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
        guard poll(&watched, 1, -1) > 0 else { continue }
        Thread.sleep(forTimeInterval: ProjectWatcher.settleSeconds)
        if state.withLock({ countChanges(&$0) && $0.claimChanges() }) { reload() }
      }
    }
  }

  /// Watches files, folders with everything below them, and paths that do not exist yet. A name can be `*`, `**` or `*.EXTENSION`.
  func watch(_ paths: [String]) {
    for path in Set(paths) {
      let url: URL = URL(fileURLWithPath: path).standardizedFileURL
      for var entry in Set([url, url.resolvingSymlinksInPath()]) {
        while entry.path != "/" && !FunctionPackager.isFolder(entry.deletingLastPathComponent().path) { entry.deleteLastPathComponent() }
        add(entry.deletingLastPathComponent().path, name: BuildFiles.isListing(entry.path) ? nil : entry.lastPathComponent)
        watchReplacement(of: entry.deletingLastPathComponent().path)
      }
      guard FunctionPackager.isFolder(path), let tree = try? WorkingTree(path) else { continue }
      for folder in tree.folders { add(folder, name: nil) }
      watch(tree.linkedFiles)
    }
  }

  /// Notices when this folder or one above it is removed or replaced, but not the edits in them.
  func watchReplacement(of folder: String) {
    guard (folder + "/").hasPrefix(top + "/") else { return }
    for path in BuildFiles.folders(from: folder, upTo: top) { add(BuildFiles.parent(path), name: BuildFiles.name(path), isNeeded: false) }
  }

  private func add(_ folder: String, name: String?, isNeeded: Bool = true) {
    state.withLock { state in
      let watch: Int32 = inotify_add_watch(descriptor, folder, ProjectWatcher.events)
      guard watch >= 0 else {
        state.isIncomplete = state.isIncomplete || isNeeded && errno != ENOENT
        return
      }
      let known: Set<String>? = state.filters[watch] ?? .some([])
      state.filters.updateValue(name.flatMap { known?.union([$0]) }, forKey: watch)
    }
  }

  /// Whether everything that was edited so far is served. If not, `resume` is called, on another thread, as soon as it is.
  func isCurrent(otherwise resume: () -> @Sendable () -> Void) -> Bool {
    let (isCurrent, isNews): (Bool, Bool) = state.withLock { state in
      if state.isIncomplete { state.changes += 1 }
      _ = countChanges(&state)
      if state.changes != state.served { state.waiting.append((state.changes, resume())) }
      return (state.changes == state.served, state.claimChanges())
    }
    if isNews { reload() }
    return isCurrent
  }

  /// - Returns: the argument for `endReload`.
  func beginReload() -> UInt64 {
    state.withLock { state in
      _ = countChanges(&state)
      state.claimed = state.changes
      state.changedDuringReload = []
      return state.changes
    }
  }

  /// Releases the requests that waited for this reload, whether it succeeded or not.
  /// - Returns: the name of a file that has just been found to change at every reload.
  func endReload(_ changes: UInt64) -> String? {
    let due: [@Sendable () -> Void] = state.withLock { state in
      state.served = changes
      defer { state.waiting.removeAll { $0.changes <= changes } }
      return state.waiting.filter { $0.changes <= changes }.map(\.resume)
    }
    for resume in due { resume() }
    let (repeated, reloads): (String?, Bool) = state.withLock { state in
      _ = countChanges(&state)
      let names: Set<String> = state.changedDuringReload.take() ?? []
      state.repeats = Dictionary(uniqueKeysWithValues: names.map { ($0, state.repeats[$0, default: 0] + 1) })
      let loops: Bool = state.repeats.values.contains { $0 >= ProjectWatcher.repeatsMax }
      let repeated: String? = state.repeats.filter { $0.value == ProjectWatcher.repeatsMax }.keys.min()
      return (repeated, (!loops || !state.waiting.isEmpty) && state.claimChanges())
    }
    if reloads { reload() }
    return repeated
  }

  /// Reads the queued events, and returns whether one of them matters.
  private func countChanges(_ state: inout State) -> Bool {
    var buffer = [UInt8](repeating: 0, count: 8192)
    var matters: Bool = false
    while case let count = read(descriptor, &buffer, buffer.count), count > 0 {
      var offset: Int = 0
      while offset < count {
        // SAFETY: the kernel returns whole events: a header of 16 bytes, then a name of the length that the header gives.
        let (watch, length): (Int32, UInt32) = buffer.withUnsafeBytes {
          ($0.loadUnaligned(fromByteOffset: offset, as: Int32.self), $0.loadUnaligned(fromByteOffset: offset + 12, as: UInt32.self))
        }
        let mask: UInt32 = buffer.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: offset + 4, as: UInt32.self) }
        let name = String(decoding: buffer[(offset + 16)..<(offset + 16 + Int(length))].prefix { $0 != 0 }, as: UTF8.self)
        offset += 16 + Int(length)
        // An overflow of the queue has no name and no known watch, so it counts as a change.
        let names: Set<String>? = state.filters[watch] ?? nil
        let patterns: [String] = [1, 2].map { "*." + name.split(separator: ".").suffix($0).joined(separator: ".") }
        let isNoise: Bool = WorkingTree.isNoise(name) || outputNames.contains(name)
        guard name.isEmpty || (names.map { !$0.isDisjoint(with: patterns + [name]) } ?? !isNoise) else { continue }
        matters = true
        // Each build deletes the files of an older result.
        if !name.isEmpty, mask & UInt32(IN_DELETE) == 0 { state.changedDuringReload?.insert(name) }
      }
    }
    if matters { state.changes += 1 }
    return matters
  }
}
