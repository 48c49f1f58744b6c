// One node of a real cluster as a process: a gossip loop, words from the parent on standard input, news for it on standard output. It
// decides nothing; RealCluster does.
import ArgumentParser
import CEpoll
import Glibc
import Gossip
import Runtime
import SimulationKit

/// What nodes tell their parent, a line each; lines that are not so are a fault.
enum RealNews {
  /// The node can be reached.
  case bound
  /// The first attempts to join have ended.
  case joined(Bool)
  /// A change of the node's view at a monotonic time, and what it believes now; nil when it has forgotten the member.
  case view(at: UInt64, member: MemberID, change: MemberChange.Kind, belief: Belief?)
  /// The load has ended.
  case done

  var line: String {
    switch self {
    case .bound: "bound\n"
    case .joined(let isJoined): "joined \(isJoined)\n"
    case .view(let at, let member, let change, let belief):
      "view \(at) \(member.value) \(change.rawValue)"
        + (belief.map { " \($0.state.rawValue) \($0.generation) \($0.isDraining ? 1 : 0)" } ?? "") + "\n"
    case .done: "done\n"
    }
  }

  init?(line: Substring) {
    let words = line.split(separator: " ")
    switch words.first {
    case "bound" where words.count == 1: self = .bound
    case "joined" where words.count == 2: self = .joined(words[1] == "true")
    case "view" where words.count == 4 || words.count == 7:
      let numbers = words.dropFirst().compactMap { UInt64($0) }
      guard numbers.count == words.count - 1, let change = UInt8(exactly: numbers[2]).flatMap(MemberChange.Kind.init(rawValue:)) else {
        return nil
      }
      var belief: Belief?
      if numbers.count == 6 {
        guard let state = UInt8(exactly: numbers[3]).flatMap(MemberState.init(rawValue:)) else { return nil }
        belief = Belief(state: state, generation: numbers[4], isDraining: numbers[5] == 1)
      }
      self = .view(at: numbers[0], member: MemberID(numbers[1]), change: change, belief: belief)
    case "done" where words.count == 1: self = .done
    case _: return nil
    }
  }

  /// Writes the line at once and whole: it is shorter than what a pipe takes in one piece (POSIX, PIPE_BUF).
  func tell() {
    let bytes = Array(line.utf8)
    _ = write(STDOUT_FILENO, bytes, bytes.count)
  }
}

struct RealNode: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "real-node", abstract: "One node of `simulate real`, which starts it.", shouldDisplay: false)
  @Option var number: UInt64
  @Option var generation: UInt64
  @Option var bind: String
  @Option var seed: UInt64

  /// Identities are random to look at and the same in every run.
  static func member(_ number: UInt64) -> MemberID { MemberID(StableHash.avalanche(number &+ 1)) }

  func run() throws {
    tg_die_with_parent(SIGKILL)
    let log = try AdmissionLog(inherited: AdmissionLog.descriptorOfChild)
    guard let bind = SocketAddress(bind), let key = readLine(), let secret = try? ClusterKey(text: key) else {
      throw RealFault("neither an address nor a key: only `simulate real` starts this")
    }
    let loop = try GossipLoop(
      GossipOptions(
        me: RealNode.member(number), generation: generation, record: MemberRecord(name: "real-\(number)", peer: bind), bind: bind,
        cluster: "real", keys: KeyRing(secret), seed: seed))
    loop.onChange = { change, member in
      let belief = member.map { Belief(state: $0.state, generation: $0.version.generation, isDraining: $0.record.isDraining) }
      RealNews.view(at: tg_now(CLOCK_MONOTONIC), member: change.member, change: change.kind, belief: belief).tell()
    }
    // Not by the way of exit handlers: the other threads run on until the process is gone.
    loop.onNotice = { if case .left = $0 { _exit(0) } }
    loop.onJoin = { RealNews.joined($0 == .joined).tell() }
    RealNode.onThread { loop.run() }
    RealNews.bound.tell()
    listen(loop, log)
    _exit(0)
  }

  /// Does what the parent says until it closes its end.
  private func listen(_ loop: GossipLoop, _ log: AdmissionLog) {
    var load: RealLoad?
    while let line = readLine() {
      let words = line.split(separator: " ")
      switch words.first {
      case "seek":
        let seeds = words.dropFirst().compactMap { SocketAddress(String($0)) }
        loop.post { $0.seek(seeds) }
      case "drain": loop.post { $0.update { $0.isDraining = true } }
      case "leave": loop.post { $0.leave() }
      case "load":
        guard let plan = RealLoadPlan(words: words.dropFirst()) else { return }
        let begun = RealLoad(loop, log, plan, me: Int(number))
        load = begun
        RealNode.onThread {
          begun.run()
          RealNews.done.tell()
        }
      case "down" where words.count == 2: load?.setDown(Int(words[1]) ?? -1)
      case _: return
      }
    }
  }

  private final class Work: Sendable {
    let body: @Sendable () -> Void
    init(_ body: @escaping @Sendable () -> Void) { self.body = body }
  }

  private static func onThread(_ body: @escaping @Sendable () -> Void) {
    var thread = pthread_t()
    // SAFETY: the box is retained here and released by the thread, once each.
    let box = Unmanaged.passRetained(Work(body))
    let result = pthread_create(
      &thread, nil,
      {
        Unmanaged<Work>.fromOpaque($0!).takeRetainedValue().body()
        return nil
      }, box.toOpaque())
    precondition(result == 0, "no thread: \(String(cString: strerror(result)))")
    pthread_detach(thread)
  }
}
