// Records requests and function calls: all of them under `tidegate dev`, and otherwise those of an operator's capture.
import Runtime
import Synchronization

/// Any thread may use it. Without a capture, a request only reads `isOn`.
public final class RequestRecorder: Sendable {
  /// Records are dropped this long after their capture has ended.
  public static let retentionSeconds: Int = 3_600
  /// The last requests of a capture may still cause calls for this long.
  private static let followNanoseconds: UInt64 = 60_000_000_000

  private struct State: Sendable {
    var buffer: RecordBuffer = RecordBuffer()
    var capture: Capture?
    /// When the capture ends or has ended.
    var end: MonotonicTime = .zero
    var count: Int = 0
  }

  let isOn: Atomic<Bool>
  private let followsCalls: Atomic<Bool>
  public let recordsEverything: Bool
  private let state: Locked<State> = Locked(State())
  private let time: any TimeSource

  public init(recordsEverything: Bool = false, time: any TimeSource = SystemTime()) {
    (self.recordsEverything, self.time) = (recordsEverything, time)
    isOn = Atomic(recordsEverything)
    followsCalls = Atomic(recordsEverything)
  }

  /// Replaces the current capture and its records.
  public func start(_ capture: Capture) {
    withState { state in
      state.buffer.removeAll()
      (state.capture, state.count) = (capture, 0)
      state.end = time.monotonic().advanced(byNanoseconds: UInt64(capture.seconds) * 1_000_000_000)
    }
  }

  public func stop(droppingRecords: Bool) {
    withState { state in
      state.end = min(state.end, time.monotonic())
      guard droppingRecords else { return }
      state.buffer.removeAll()
      state.capture = nil
    }
  }

  /// The latest first.
  public var records: [RecordedRequest] { withState { $0.buffer }.records }

  public var status: JSONValue {
    withState { state in
      let now: MonotonicTime = time.monotonic()
      let left: UInt64 = now < state.end ? (state.end.nanoseconds(since: now) + 999_999_999) / 1_000_000_000 : 0
      return [
        "mode": recordsEverything ? "all" : left > 0 ? "capture" : "off", "capture": state.capture?.json ?? .null,
        "seconds_left": JSONValue(left), "bytes": JSONValue(state.buffer.bytes), "skipped": JSONValue(state.buffer.skipped),
      ]
    }
  }

  /// Applies the capture's deadlines before and after `use`.
  private func withState<Result: Sendable>(_ use: (inout State) -> Result) -> Result {
    state.withLock { state in
      expire(&state)
      defer { expire(&state) }
      return use(&state)
    }
  }

  private func expire(_ state: inout State) {
    if recordsEverything { return }
    let now: MonotonicTime = time.monotonic()
    if state.capture != nil, now > state.end.advanced(byNanoseconds: UInt64(RequestRecorder.retentionSeconds) * 1_000_000_000) {
      state.buffer.removeAll()
      state.capture = nil
    }
    isOn.store(now < state.end, ordering: .relaxed)
    followsCalls.store(state.capture != nil && now < state.end.advanced(byNanoseconds: Self.followNanoseconds), ordering: .relaxed)
  }

  // MARK: Requests

  /// - Returns: whether bodies are wanted too; nil if the request is not wanted.
  func wantsBodies(of subject: RecordedRequest.Subject) -> Bool? {
    if recordsEverything { return true }
    return withState { isOn.load(ordering: .relaxed) ? $0.capture : nil }.flatMap { $0.selects(subject) ? $0.hasBodies : nil }
  }

  func open(_ record: RecordedRequest, trace: String) -> UInt64? { withState { $0.buffer.open(record, trace: Self.root(of: trace)) } }

  /// - Parameter record: nil if the request ended without being accounted for.
  func close(_ key: UInt64, as record: RecordedRequest?) {
    withState { state in
      guard var record, recordsEverything || isOn.load(ordering: .relaxed) && state.capture?.selects(outcomeOf: record) == true else {
        return state.buffer.remove(key)
      }
      let isListed: Bool = state.buffer.list(key) { open in
        (record.calls, record.omittedCalls) = (open.calls, open.omittedCalls)
        open = record
      }
      if isListed { state.count += 1 }
      if state.count == state.capture?.count { state.end = time.monotonic() }
    }
  }

  /// `Root=1-…` of an `X-Amzn-Trace-Id`.
  private static func root(of trace: String) -> String { String(trace.split(separator: ";").first { $0.hasPrefix("Root=") } ?? "") }

  // MARK: Function calls

  /// Where a call in flight is recorded.
  public struct CallHandle: Sendable {
    fileprivate let key: UInt64
    fileprivate let index: Int
    /// Whether the call is a record of its own.
    fileprivate let standsAlone: Bool
  }

  public var isFollowingCalls: Bool { followsCalls.load(ordering: .relaxed) }

  /// Adds a call to the request that has its trace id.
  public func beginCall(function: String, requestID: String, trace: String, event: [UInt8], initNanoseconds: UInt64?) -> CallHandle? {
    let (root, now): (String, WallTime) = (RequestRecorder.root(of: trace), time.wall())
    return withState { state in
      let cause: UInt64? = state.buffer.key(ofTrace: root)
      let own: RecordedRequest = RequestRecorder.record(ofCall: requestID, to: function, at: now)
      guard let key = cause ?? (recordsEverything ? state.buffer.open(own, trace: root) : nil) else { return nil }
      let body: RecordedBody = RecordedBody(event, isStored: state.capture?.hasBodies ?? recordsEverything)
      var call: RecordedCall = RecordedCall(function: function, requestID: requestID, time: now, event: body)
      call.initNanoseconds = initNanoseconds
      var handle: CallHandle?
      state.buffer.update(key) { record in
        guard record.calls.count < RecordedRequest.callsMax else { return record.omittedCalls += 1 }
        handle = CallHandle(key: key, index: record.calls.count, standsAlone: cause == nil)
        record.calls.append(call)
      }
      return handle
    }
  }

  private static func record(ofCall requestID: String, to function: String, at time: WallTime) -> RecordedRequest {
    var record = RecordedRequest(
      .init(method: RecordedRequest.callMethod, path: function), id: String(UInt64.random(in: 0...(.max))), time: time)
    record.requestID = requestID
    return record
  }

  /// Lists a call that has ended as failed, for a reason that only its caller knows. It gets a record of its own if it has none, because
  /// the request that caused it has long been listed as a success.
  public func failCall(function: String, requestID: String, reason: String, event: [UInt8], result: [UInt8], nanoseconds: UInt64) {
    guard isFollowingCalls else { return }
    var own: RecordedRequest = RequestRecorder.record(ofCall: requestID, to: function, at: time.wall())
    own.status = 500
    own.reason = RecordedRequest.shortened(reason)
    own.nanoseconds = nanoseconds
    if mark(&own) { return }
    guard let hasBodies = wantsBodies(of: own.subject) else { return }
    if own.calls.isEmpty {
      var call: RecordedCall = RecordedCall(
        function: function, requestID: requestID, time: own.time, event: RecordedBody(event, isStored: hasBodies))
      call.end(result: result[...], failure: nil, nanoseconds: nanoseconds)
      call.failure = own.reason
      own.calls = [call]
    }
    if let key = open(own, trace: "") { close(key, as: own) }
  }

  /// Marks the call of `failed` where it is recorded already, and copies it into `failed`.
  /// - Returns: whether it has a record of its own.
  private func mark(_ failed: inout RecordedRequest) -> Bool {
    var standsAlone: Bool = false
    withState { state in
      guard let key = state.buffer.key(ofCall: failed.requestID) else { return }
      state.buffer.update(key) { record in
        guard let index = record.calls.lastIndex(where: { $0.requestID == failed.requestID }) else { return }
        record.calls[index].failure = record.calls[index].failure ?? failed.reason
        failed.calls = [record.calls[index]]
        standsAlone = record.requestID == failed.requestID
        guard standsAlone else { return }
        // `tidegate tail` prints each id once, and may have seen this one as a success.
        if record.status != failed.status { record.id = failed.id }
        record.status = failed.status
        record.reason = failed.reason
      }
    }
    return standsAlone
  }

  public func log(_ line: String, of call: CallHandle) { withState { $0.buffer.update(call.key) { $0.calls[call.index].add(line: line) } } }

  /// Call it once for each handle.
  public func end(_ call: CallHandle, result: [UInt8], failure: String?, nanoseconds: UInt64) {
    withState { state in
      state.buffer.update(call.key) { $0.calls[call.index].end(result: result[...], failure: failure, nanoseconds: nanoseconds) }
      guard call.standsAlone else { return }
      state.buffer.list(call.key) { record in
        (record.status, record.nanoseconds, record.reason) = (failure == nil ? 200 : 500, nanoseconds, record.calls[0].failure ?? "")
      }
    }
  }
}
