// A node's events, the copies that it keeps for other nodes, and the deletions that it still has to send. Payloads stay on disk.
import Catalog
import Records
import Runtime

/// Changes take effect in memory at once, and are collected in `batch` until `didWrite`.
final class EventStore {
  /// The first byte of a key. `f` begins the key of the format, and `r` would mark the database as a record store.
  enum Part: UInt8 {
    case event = 0x65
    case identity = 0x69
    case notice = 0x6E
    case payload = 0x70
    case response = 0x71
  }

  private static let recentBytesMax: Int = 4 << 20

  /// A random number that is stored with the first change.
  let identity: EventID
  private(set) var events: [EventID: AsyncEvent] = [:]
  /// Without copies.
  private(set) var backlogs: [FunctionID: FunctionBacklog] = [:]
  /// Copies by their owner, and this node's events by the store that has confirmed their copy.
  private(set) var byPartner: [StoreID: Set<EventID>] = [:]
  private(set) var notices: [StoreID: [EventID: DeletionNotice]] = [:]
  private(set) var copyCount: Int = 0
  /// Of this node's events that have not failed.
  private(set) var live: (count: Int, bytes: Int) = (0, 0)
  var needsSync: Bool = false
  private let storage: any RecordStorage
  private var held: Set<EventID> = []
  private var writes: [[UInt8]: [UInt8]?] = [:]
  /// Whether `writes` has more than the removal of delivered notices.
  private var isWriteDue: Bool = false
  /// Events whose confirmed copy the disk does not know of yet. Most end before the next tick.
  private var newlyCopied: Set<EventID> = []
  /// This node's payloads since the last tick. Most are sent and run at once, and need not be read back and decrypted.
  private var recentPayloads: [EventID: [UInt8]] = [:]
  private var recentBytes: Int = 0
  private var isIdentityStored: Bool

  init(_ storage: any RecordStorage, newIdentity: EventID) throws {
    let view: any StorageView = storage.view()
    let stored: EventID? = try view.value(of: [Part.identity.rawValue]).map(EventID.decode)
    (self.storage, identity, isIdentityStored) = (storage, stored ?? newIdentity, stored != nil)
    try EventStore.scan(.event, in: view) { (event: AsyncEvent) in index(event.id, event) }
    try EventStore.scan(.notice, in: view) { (notice: DeletionNotice) in notices[notice.store, default: [:]][notice.id] = notice }
  }

  /// Nil for a copy.
  func owned(_ id: EventID) -> AsyncEvent? { events[id].flatMap { $0.isCopy ? nil : $0 } }

  func read(_ part: Part, of event: AsyncEvent) throws -> [UInt8] {
    if (part == .payload ? event.payloadBytes : event.responseBytes) == 0 { return [] }
    if part == .payload, let payload = recentPayloads[event.id] { return payload }
    let key: [UInt8] = EventStore.key(part, event.id)
    guard let bytes = try writes[key] ?? storage.view().value(of: key) else { throw RecordError.unavailable("its content is missing") }
    return bytes
  }

  /// A part that is nil stays as it is.
  func put(_ event: AsyncEvent, payload: [UInt8]? = nil, response: [UInt8]? = nil) {
    var event: AsyncEvent = event
    (event.payloadBytes, event.responseBytes) = (payload?.count ?? event.payloadBytes, response?.count ?? event.responseBytes)
    for case (let part, let bytes?) in [(Part.payload, payload), (.response, response), (.event, event.encoded)] {
      if bytes.isEmpty && events[event.id] == nil { continue }
      writes.updateValue(bytes.isEmpty ? nil : bytes, forKey: EventStore.key(part, event.id))
    }
    if let payload, !event.isCopy, recentBytes + payload.count <= EventStore.recentBytesMax {
      recentPayloads[event.id] = payload
      recentBytes += payload.count
    }
    isWriteDue = true
    index(event.id, event)
  }

  /// It is written at the next tick. After a crash before that, the event is copied again.
  func markCopied(_ event: AsyncEvent) {
    var event: AsyncEvent = event
    event.isCopied = true
    newlyCopied.insert(event.id)
    index(event.id, event)
  }

  func remove(_ id: EventID) {
    for part in [Part.event, .payload, .response] where part != .response || events[id]?.responseBytes != 0 {
      writes.updateValue(nil, forKey: EventStore.key(part, id))
    }
    isWriteDue = true
    index(id, nil)
  }

  /// Adds the changes that could wait to `batch`.
  func tick() {
    for id in exchange(&newlyCopied, with: []) { if let event = events[id] { writes[EventStore.key(.event, id)] = event.encoded } }
    recentPayloads = [:]
    recentBytes = 0
    isWriteDue = !writes.isEmpty
  }

  /// A held event is in no queue of its backlog, because it is being accepted or worked on.
  func setHeld(_ id: EventID, _ isHeld: Bool) {
    if isHeld { held.insert(id) } else { held.remove(id) }
    if let event = owned(id) { backlogs[event.function]?.replace(id, event, by: event, isHeld: isHeld) }
  }

  func removeEmptyBacklogs() { backlogs = backlogs.filter { !$0.value.isEmpty } }

  func add(_ notice: DeletionNotice) {
    notices[notice.store, default: [:]][notice.id] = notice
    writes[EventStore.key(of: notice)] = notice.encoded
    isWriteDue = true
  }

  /// A later notice for the same event stays.
  func remove(_ notice: DeletionNotice) {
    guard notices[notice.store]?[notice.id] == notice else { return }
    notices[notice.store]?[notice.id] = nil
    if notices[notice.store]?.isEmpty == true { notices[notice.store] = nil }
    writes.updateValue(nil, forKey: EventStore.key(of: notice))
  }

  /// Nil if nothing has to be written now.
  var batch: StorageBatch? {
    guard isWriteDue else { return nil }
    var operations: [StorageBatch.Operation] = writes.map { key, value in value.map { .put(key: key, value: $0) } ?? .delete(key: key) }
    if !isIdentityStored { operations.append(.put(key: [Part.identity.rawValue], value: identity.encoded)) }
    return StorageBatch(operations, isSynced: needsSync)
  }

  func didWrite() {
    writes = [:]
    needsSync = false
    isWriteDue = false
    isIdentityStored = true
  }

  private func index(_ id: EventID, _ new: AsyncEvent?) {
    let before: AsyncEvent? = owned(id)
    for case (let event?, let sign) in [(exchange(&events[id], with: new), -1), (new, 1)] {
      if event.isCopy { copyCount += sign } else if event.phase != .failed { live = (live.count + sign, live.bytes + sign * event.bytes) }
      guard event.isCopy || event.isCopied else { continue }
      if sign > 0 { byPartner[event.partner, default: []].insert(id) } else { byPartner[event.partner]?.remove(id) }
      if byPartner[event.partner]?.isEmpty == true { byPartner[event.partner] = nil }
    }
    let after: AsyncEvent? = owned(id)
    guard let function = (before ?? after)?.function else { return }
    if backlogs[function] == nil { backlogs[function] = FunctionBacklog() }
    backlogs[function]?.replace(id, before, by: after, isHeld: held.contains(id))
  }

  private static func key(_ part: Part, _ id: EventID) -> [UInt8] { [part.rawValue] + id.encoded }

  private static func key(of notice: DeletionNotice) -> [UInt8] { key(.notice, notice.id) + String(notice.store, radix: 16).utf8 }

  private static func scan<Value: EventFormat>(_ part: Part, in view: any StorageView, _ body: (Value) -> Void) throws {
    var start: [UInt8] = [part.rawValue]
    while case let pairs = try view.scan(from: start, to: [part.rawValue + 1], bytesMax: 1 << 20), let last = pairs.last {
      for pair in pairs { body(try Value.decode(pair.value)) }
      start = last.key + [0]
    }
  }
}
