// Reads the Secrets and ConfigMaps that other objects name. The contents of all others never reach the node.

/// SAFETY: (@unchecked Sendable) confined to the client's queue.
final class NamedObjects: @unchecked Sendable {
  private struct Entry {
    /// Nil before the first read, and empty if the object does not exist.
    var version: String?
    var failures: Int = 0
  }

  private static let requestsMax: Int = 16
  private static let awaitedAttempts: Int = 3

  /// Set once the node serves: from then on, an object that cannot be read stops delaying other changes after a few attempts.
  var limitsWaiting: Bool = false
  private let client: APIClient
  private let report: ([ObjectChange]) -> Void
  private var entries: [ObjectKey: Entry] = [:]
  private var awaited: Set<ObjectKey> = []
  private var stale: Set<ObjectKey> = []
  private var inFlight: Set<ObjectKey> = []

  init(client: APIClient, report: @escaping ([ObjectChange]) -> Void) { (self.client, self.report) = (client, report) }

  /// Whether every named object has been read once.
  var isComplete: Bool { awaited.isEmpty }

  func update(named: [ObjectKey], released: [ObjectKey]) {
    for key in released where entries.removeValue(forKey: key) != nil {
      awaited.remove(key)
      stale.remove(key)
      client.monitor.add(.objects, key.kind.rawValue, -1)
    }
    for key in named where entries[key] == nil && Self.isName(key.name) && Self.isName(key.namespace) {
      entries[key] = Entry()
      awaited.insert(key)
      stale.insert(key)
      client.monitor.add(.objects, key.kind.rawValue)
    }
    readStale()
  }

  /// A watch has reported a change.
  func refresh(_ key: ObjectKey) {
    guard entries[key] != nil else { return }
    stale.insert(key)
    readStale()
  }

  /// A watch may have missed changes.
  func refreshAll(of kind: ObjectKind) {
    stale.formUnion(entries.keys.filter { $0.kind == kind })
    readStale()
  }

  /// References are free text. No object has any other name, and such text must not become part of a URL.
  private static func isName(_ text: String) -> Bool {
    (1...253).contains(text.utf8.count) && !text.hasPrefix(".")
      && text.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-" || $0 == ".") }
  }

  private func readStale() {
    while inFlight.count < Self.requestsMax, let key = stale.first(where: { !inFlight.contains($0) }) {
      stale.remove(key)
      inFlight.insert(key)
      client.call("GET", client.path(of: key)) { [self] response in
        inFlight.remove(key)
        receive(response, for: key)
        readStale()
      }
    }
  }

  private func receive(_ response: APIResponse, for key: ObjectKey) {
    guard let entry = entries[key] else { return }
    guard response.isSuccess || response.status == 404 else {
      if entry.failures == 0 {
        client.monitor.warn("cannot read a Kubernetes object; retrying", ["object": "\(key)", "error": .string(response.error)])
      }
      entries[key]?.failures += 1
      if limitsWaiting, entry.failures + 1 >= Self.awaitedAttempts, awaited.remove(key) != nil { report([]) }
      return client.after(APIClient.backoff(failures: entry.failures + 1)) { [self] in refresh(key) }
    }
    let change: ObjectChange = response.isSuccess ? ObjectChange(KubernetesObject(key.kind, response.json)) : ObjectChange(removing: key)
    let version: String = change.object?.resourceVersion ?? ""
    entries[key] = Entry(version: version)
    awaited.remove(key)
    if version != entry.version { report([change]) }
  }
}
