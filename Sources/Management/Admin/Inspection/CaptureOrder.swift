// An operator's start or stop of a capture, as it travels to the other nodes.
import Gateway
import Runtime

public enum CaptureOrder: Sendable {
  case start(Capture)
  case stop(droppingRecords: Bool)

  public init(_ path: AdminPath, _ body: JSONValue) throws(Capture.Refusal) {
    guard path == .stopCapture else {
      self = .start(try Capture(body))
      return
    }
    guard body.objectValue?.allSatisfy({ $0.name == "clear" && $0.value.boolValue != nil }) == true else {
      throw Capture.Refusal(reason: "\(path.rawValue) expects {} or {\"clear\":true}.")
    }
    self = .stop(droppingRecords: body["clear"] == true)
  }

  public var request: (path: AdminPath, body: JSONValue) {
    switch self {
    case .start(let capture): (.startCapture, capture.json)
    case .stop(let drops): (.stopCapture, ["clear": .bool(drops)])
    }
  }

  public func apply(to recorder: RequestRecorder) {
    switch self {
    case .start(let capture): recorder.start(capture)
    case .stop(let drops): recorder.stop(droppingRecords: drops)
    }
  }
}
