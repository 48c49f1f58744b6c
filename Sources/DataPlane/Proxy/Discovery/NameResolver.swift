// The resolver on a worker's loop: its sockets are watched, its timeouts are alarms. One for all upstreams of a node, so that equal
// questions are asked once.
import Runtime

public final class NameResolver {
  private unowned let worker: Worker
  private let limits: ResolverLimits
  private let servers: String?
  private var resolver: Resolver?
  private var alarm: UInt64 = 0
  private static let configurationPath: String = "/etc/resolv.conf"
  private static let configurationInterval: UInt64 = 1_000_000_000
  /// The file as `resolver` read it.
  private var configuration: FileSignature?
  private var configurationAlarm: UInt64 = 0
  /// Called after a changed /etc/resolv.conf has taken effect.
  var onConfigurationChange: () -> Void = {}

  /// - Parameter servers: as for `Resolver`; nil: the system's.
  public init(worker: Worker, limits: ResolverLimits = ResolverLimits(), servers: String? = nil) {
    self.worker = worker
    self.limits = limits
    self.servers = servers
  }

  /// Asks for a name; `completion` is called once, in a later turn of the loop, or never after `stop`.
  public func resolve(_ name: String, port: UInt16, kind: ResolveKind, family: DNSFamily = .any, completion: @escaping Resolver.Completion)
  {
    do throws(ResolveFailure) {
      if resolver == nil {
        configuration = FileSignature(path: NameResolver.configurationPath)
        resolver = try open()
        if servers == nil { watchConfiguration() }
      }
      resolver?.resolve(name, port: port, kind: kind, family: family, now: worker.now, completion: completion)
      arm()
    } catch {
      let failure = ResolveFailure(kind: error.kind, name: name, retryAfterNanoseconds: error.retryAfterNanoseconds)
      worker.after(0) { completion(.failure(failure)) }
    }
  }

  /// Ends all questions without an answer. Call on the worker's thread, before it ends.
  public func stop() {
    worker.cancel(alarm: alarm)
    worker.cancel(alarm: configurationAlarm)
    resolver = nil
  }

  /// c-ares reads the file only when a channel is created.
  private func watchConfiguration() {
    configurationAlarm = worker.after(NameResolver.configurationInterval) { [weak self] in
      guard let self else { return }
      watchConfiguration()
      let current = FileSignature(path: NameResolver.configurationPath)
      guard current != configuration, (try? resolver?.reloadConfiguration(now: worker.now)) != nil else { return }
      configuration = current
      arm()
      onConfigurationChange()
    }
  }

  private func open() throws(ResolveFailure) -> Resolver {
    let worker = worker
    return try Resolver(limits: limits, servers: servers) { [unowned worker, weak self] descriptor, readable, writable in
      guard readable || writable else { return worker.unwatch(descriptor) }
      worker.watch(descriptor, readable: readable, writable: writable) { self?.process(descriptor, $0) }
    }
  }

  private func process(_ descriptor: Int32, _ ready: UInt32) {
    // An error is found by reading it.
    resolver?.process(
      descriptor: descriptor, readable: ready & ~EventLoop.writable != 0, writable: ready & EventLoop.writable != 0, now: worker.now)
    arm()
  }

  private func arm() {
    worker.cancel(alarm: alarm)
    guard let timeout = resolver?.nextTimeout() else { return }
    alarm = worker.after(timeout) { [weak self] in
      guard let self else { return }
      resolver?.processTimeouts(now: worker.now)
      arm()
    }
  }
}
