// Connects the pollers of queues and streams to the node's functions, credentials, metrics and log.
import APIModel
import AWSWire
import Catalog
import Events
import Functions
import Gateway
import Instrumentation
import Logs
import Metrics
import Observability
import Records
import Runtime
import Telemetry

struct NodeSourceHost: SourceHost {
  let region: String
  let account: String
  let checkpointArchive: (any CheckpointArchive)?
  private let link: any RecordLink
  private let registry: FunctionRegistry
  private let aws: FunctionAWS
  private let traffic: FunctionTraffic
  private let recorder: RequestRecorder
  private let log: NodeLog
  /// Under `tidegate dev`.
  private let console: FunctionLog?

  /// On the main thread, when the node serves.
  static func start(in process: ServingProcess) {
    let (functions, plane): (FunctionService, ControlPlaneNode) = (process.compiler.functions, process.state.controlPlane)
    guard let registry = functions.registry else { return }
    let host: NodeSourceHost = NodeSourceHost(
      region: process.first.executeAPI.region, account: process.first.executeAPI.account,
      checkpointArchive: functions.localDataFolder.map { CheckpointFiles(folder: $0) }, link: plane.link, registry: registry,
      aws: functions.aws, traffic: process.traffic.functions, recorder: functions.recorder, log: process.log,
      console: functions.isDevelopment ? functions.log : nil)
    plane.sources.start(host: host, catalog: functions.catalog, replica: plane.store.replica)
  }

  var membership: RecordMembership { link.membership }

  func caller(for function: FunctionID, service: String, region: String?) throws -> ServiceCaller {
    try aws.caller(for: function, service: service, region: region)
  }

  func invoke(_ function: FunctionID, _ request: FunctionRequest, completion: @escaping @Sendable (FunctionEvent) -> Void) {
    registry.invoke(function, request, completion: completion)
  }

  func show(_ failure: MessageFailure, of function: String, event: [UInt8], result: [UInt8], duration: Duration) -> Bool {
    recorder.failCall(
      function: function, requestID: failure.requestID, reason: failure.detail, event: event, result: result,
      nanoseconds: UInt64(duration.wholeNanoseconds))
    console?.write(function: function, "ERROR \(failure.detail)")
    return console != nil
  }

  func count(_ counter: SourceCounter, _ amount: Int, for trigger: FunctionTrigger) {
    let metric: EventMetric =
      switch counter {
      case .polled: .polledRecords
      case .filtered: .filteredRecords
      case .invoked: .invokedRecords
      case .failed: .failedRecords
      case .deleted: .deletedRecords
      case .dropped: .droppedRecords
      case .reported: .reportedRecords
      }
    traffic.record(metric, amount, function: trigger.id)
  }

  func record(iteratorAge milliseconds: Int, for trigger: FunctionTrigger) {
    traffic.record(.iteratorAge, milliseconds, function: trigger.function)
  }

  func warn(_ problem: String, about trigger: FunctionTrigger) {
    if let console { return console.write("warning: the trigger \(Shown.text(trigger.name)): \(problem)") }
    log.warning(
      "an event source has a problem",
      ["function": .string(trigger.function), "source": .string(trigger.summary.source), "reason": .string(problem)])
  }
}
