// Passes the calls of local functions to the request recorder.
import Functions
import Gateway

public final class CallRecording: CallTracer {
  private let recorder: RequestRecorder

  public init(_ recorder: RequestRecorder) { self.recorder = recorder }

  public var isTracing: Bool { recorder.isFollowingCalls }

  public func trace(function: String, requestID: String, traceID: String, event: [UInt8], initNanoseconds: UInt64?) -> (any CallTrace)? {
    recorder.beginCall(function: function, requestID: requestID, trace: traceID, event: event, initNanoseconds: initNanoseconds)
      .map { Call(recorder, $0) }
  }

  private final class Call: CallTrace {
    private let recorder: RequestRecorder
    private let handle: RequestRecorder.CallHandle
    private var hasEnded: Bool = false

    init(_ recorder: RequestRecorder, _ handle: RequestRecorder.CallHandle) { (self.recorder, self.handle) = (recorder, handle) }

    deinit { end(result: [], failure: "the process ended before it read the event", nanoseconds: 0) }

    func log(_ line: String) { recorder.log(line, of: handle) }

    func end(result: [UInt8], failure: String?, nanoseconds: UInt64) {
      if !exchange(&hasEnded, with: true) { recorder.end(handle, result: result, failure: failure, nanoseconds: nanoseconds) }
    }
  }
}
