// One WebSocket connection: its frames, limits and closing handshake. What a message means is `RouteCall`'s.
import Proxy
import Runtime

/// Confined to its worker's thread.
final class WebSocketSession: UpgradedConnection {
  private enum State: UInt8 {
    /// `$connect` is running. Posted messages wait for the handshake.
    case connecting
    case open
    /// Our Close frame is sent, and the client's is awaited.
    case closing
    /// Input is discarded until the connection ends.
    case finished
  }

  /// Messages of one client that may be with their integrations at once. Further ones wait in the socket.
  private static let callsMax: Int = 16
  /// A client with this much unsent output is not read from, so that replies cannot pile up.
  private static let pauseBytes: Int = 64 << 10
  private static let closeNanoseconds: UInt64 = 2_000_000_000
  /// The wait for the client's Close frame, outside a drain. The client must first read the messages that were queued before ours.
  private static let closeReplyNanoseconds: UInt64 = 30_000_000_000
  /// A drain spreads its closes over this long for each connection.
  private static let drainStepNanoseconds: UInt64 = 20_000_000
  /// Reported to `$disconnect`, and never sent (RFC 6455 §7.4.1).
  static let abnormalCode: UInt16 = 1006
  private static let noCode: UInt16 = 1005

  let record: ConnectionRecord
  let stage: SessionStage
  private unowned let table: SessionTable
  var groups: [String] = []
  private var receiver: WebSocketReceiver
  private var state: State = .connecting
  private let deflate: DeflateAgreement?
  private var isPaused: Bool = false
  private var calls: Int = 0
  private var earlyFrames: [UInt8] = []
  /// Monotonic nanoseconds, as the two below.
  let created: UInt64
  private var lastActive: UInt64
  /// The end of the lifetime, of a drain, or of the closing handshake.
  private var endsAt: UInt64 = .max
  /// Set when the connection has ended, until `$disconnect` is queued.
  private var disconnect: Disconnect?

  init(_ record: ConnectionRecord, _ stage: SessionStage, deflate: DeflateAgreement?, table: SessionTable) {
    (self.record, self.stage, self.table) = (record, stage, table)
    var limits = WebSocketLimits(messageBytesMax: stage.settings.messageBytesMax)
    (limits.frameBytesMax, limits.allowsCompression) = (stage.settings.frameBytesMax, deflate != nil)
    receiver = WebSocketReceiver(role: .server, limits: limits)
    self.deflate = deflate
    (created, lastActive) = (table.worker.now, table.worker.now)
    super.init(worker: table.worker)
  }

  var isOpen: Bool { state == .open }

  var summary: ConnectionSummary {
    let lastActiveAt: UInt64 = record.connectedAtMilliseconds + (lastActive - created) / 1_000_000
    return ConnectionSummary(record: record, lastActiveAtMilliseconds: lastActiveAt, groups: groups)
  }

  // MARK: Opening

  /// Completes the handshake after `$connect` has succeeded. `$disconnect` follows even if the client has gone meanwhile.
  func open(_ reply: LocalReply, head: [UInt8]) {
    let wasClosed: Bool = state != .connecting
    let isTaken: Bool = takeOver(reply, head: head)
    earlyFrames.withUnsafeBufferPointer(send)
    earlyFrames = []
    if wasClosed {
      endsAt = worker.now + WebSocketSession.closeNanoseconds
      scheduleTimeout()
      return queueDisconnect()
    }
    state = .open
    guard isTaken else { return end(WebSocketSession.abnormalCode, "") }
    if stage.settings.lifetimeNanoseconds > 0 { endsAt = worker.now + stage.settings.lifetimeNanoseconds }
    lastActive = worker.now
    if let left = drainNanoseconds ?? (table.hub.isClosing ? 0 : nil) { drain(withinNanoseconds: left) } else { scheduleTimeout() }
  }

  /// Forgets a connection whose `$connect` has failed. It gets no `$disconnect`.
  func reject() {
    if state == .connecting { table.remove(self) }
    (state, disconnect) = (.finished, nil)
    table.backup.remove(record.id)
  }

  // MARK: Output

  /// - Returns: false if the connection has ended, or was closed for not reading.
  func deliver(_ frames: inout OutboundFrames) -> Bool {
    guard state == .open || state == .connecting else { return false }
    guard queuedBytes + earlyFrames.count <= stage.settings.queueBytesMax else {
      close(.policyViolation, "Client is not reading fast enough")
      return false
    }
    let frame: [UInt8] = deflate.map { frames.compressed(table.deflate, isWindowLimited: $0 != .full) } ?? frames.plain
    if state == .connecting {
      earlyFrames += frame
      return true
    }
    frame.withUnsafeBufferPointer(send)
    lastActive = worker.now
    return isConnected
  }

  /// Starts the closing handshake. Messages that are queued already go out first.
  func close(_ code: WebSocketCloseCode, _ reason: String) {
    let frame: [UInt8] = WebSocketFrame.close(code, reason)
    if state == .connecting {
      earlyFrames += frame
      table.remove(self)
      (state, disconnect) = (.closing, Disconnect(record: record, code: code.rawValue, reason: reason))
    } else if state == .open {
      frame.withUnsafeBufferPointer(send)
      end(code.rawValue, reason, next: .closing)
    }
  }

  // MARK: Input

  override var wantsInput: Bool {
    isPaused = state == .open && (calls >= WebSocketSession.callsMax || queuedBytes > WebSocketSession.pauseBytes)
    return !isPaused
  }

  // SAFETY: the bytes are valid for this call, and every offset is within their count.
  override func received(_ bytes: UnsafeBufferPointer<UInt8>) -> Int {
    lastActive = worker.now
    var offset: Int = 0
    while offset < bytes.count && state != .finished && wantsInput {
      let (used, event) = receiver.read(UnsafeBufferPointer(rebasing: bytes[offset...]))
      offset += used
      if let event { handle(event) }
    }
    return state == .finished ? bytes.count : offset
  }

  private func handle(_ event: WebSocketEvent) {
    switch event {
    case .close(let code, let reason):
      if state == .open { WebSocketFrame.close(code).withUnsafeBufferPointer(send) }
      end(code?.rawValue ?? WebSocketSession.noCode, reason)
      finish(lingering: false)
    case .failure(let code, let reason): fail(code, reason)
    case _ where state != .open: break
    case .pong: break
    case .ping(let payload): WebSocketFrame.bytes(.pong, payload).withUnsafeBufferPointer(send)
    case .text(let payload): dispatch(payload, isBinary: false)
    case .binary(let payload): dispatch(payload, isBinary: true)
    case .compressed(let payload, let isText):
      do throws(MessageDeflate.Failure) {
        let message: [UInt8] = try table.deflate.decompressed(payload, bytesMax: stage.settings.messageBytesMax)
        if isText && !UTF8Repair.isValid(message[...]) { return fail(.invalidPayload, "a text message is not UTF-8") }
        dispatch(message, isBinary: !isText)
      } catch {
        if error == .tooLarge { fail(.messageTooBig, "the message is too big") } else { fail(.invalidPayload, "invalid compressed data") }
      }
    }
  }

  private func dispatch(_ payload: [UInt8], isBinary: Bool) {
    if isBinary && !stage.settings.allowsBinary { return close(.unsupportedData, "Binary is not supported") }
    calls += 1
    RouteCall(record, .message(OutboundMessage(payload: payload, isBinary: isBinary))) { [self] outcome in
      if outcome.isStageGone { close(.goingAway, "Going away") }
      if let reply = outcome.reply {
        var frames = OutboundFrames(reply)
        if deliver(&frames) { stage.countSent(1, on: worker) }
      }
      calls -= 1
      resumeIfPaused()
      queueDisconnect()
    }.start(on: worker)
  }

  private func resumeIfPaused() { if isPaused && wantsInput { resumeInput() } }

  /// Fails the connection (RFC 6455 §7.1.7).
  private func fail(_ code: WebSocketCloseCode, _ reason: String) {
    close(code, reason)
    state = .finished
    endSoon()
    finish(lingering: true)
  }

  private func endSoon() {
    endsAt = min(endsAt, worker.now + WebSocketSession.closeNanoseconds)
    scheduleTimeout()
  }

  // MARK: Time

  override func flushed() {
    scheduleTimeout()
    resumeIfPaused()
  }

  /// The timer is not moved for each message. When it fires early, it is set again.
  private var due: UInt64 {
    let idle: UInt64 = stage.settings.idleNanoseconds
    return state == .open && idle > 0 ? min(endsAt, lastActive + idle) : endsAt
  }

  private func scheduleTimeout() { setDeadline(due == .max ? 0 : max(due, worker.now + 1) - worker.now) }

  override func timedOut() {
    guard state == .open else { return abort() }
    if worker.now >= due { return close(.goingAway, "Going away") }
    scheduleTimeout()
  }

  /// Connections close at random moments, so that their clients do not all reconnect at once.
  override func drain(withinNanoseconds: UInt64) {
    if state == .closing { return endSoon() }
    guard state == .open else { return }
    let spread: UInt64 = min(withinNanoseconds / 2, UInt64(table.count) * WebSocketSession.drainStepNanoseconds)
    endsAt = min(endsAt, worker.now + worker.draw() % (spread + 1))
    scheduleTimeout()
  }

  // MARK: Ending

  override func closed() { end(WebSocketSession.abnormalCode, "") }

  private func end(_ code: UInt16, _ reason: String, next: State = .finished) {
    let wasOpen: Bool = state == .open
    state = next
    guard wasOpen else { return }
    table.remove(self)
    let waitsForReply: Bool = next == .closing && !table.hub.isClosing && drainNanoseconds == nil
    endsAt = worker.now + (waitsForReply ? WebSocketSession.closeReplyNanoseconds : WebSocketSession.closeNanoseconds)
    scheduleTimeout()
    resumeIfPaused()
    disconnect = Disconnect(record: record, code: code, reason: reason)
    queueDisconnect()
  }

  /// `$disconnect` comes after the connection's last message has been handled.
  private func queueDisconnect() {
    if calls == 0, let disconnect = disconnect.take() { table.disconnects.add(disconnect) }
  }
}

/// A message with its frames, each encoded at most once however many connections get it.
struct OutboundFrames {
  private let message: OutboundMessage
  private var deflated: (full: [UInt8]?, limited: [UInt8]?) = (nil, nil)
  private(set) lazy var plain: [UInt8] = WebSocketFrame.bytes(message.isBinary ? .binary : .text, message.payload)

  init(_ message: OutboundMessage) { self.message = message }

  mutating func compressed(_ deflate: MessageDeflate, isWindowLimited: Bool) -> [UInt8] {
    if let known = isWindowLimited ? deflated.limited : deflated.full { return known }
    let payload: [UInt8] = deflate.compressed(message.payload, isWindowLimited: isWindowLimited)
    var frame: [UInt8] = WebSocketFrame.bytes(message.isBinary ? .binary : .text, payload)
    frame[0] |= WebSocketFrame.compressedBit
    if isWindowLimited { deflated.limited = frame } else { deflated.full = frame }
    return frame
  }
}
