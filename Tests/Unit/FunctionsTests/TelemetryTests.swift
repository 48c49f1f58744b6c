// Subscriptions to the Telemetry API, and the buffer of one subscriber.
import APIModel
import Runtime
import Testing

@testable import Functions

struct TelemetryTests {
  func subscription(uri: String = "http://sandbox.localdomain:4243/in", more: String = "") throws -> TelemetrySubscription {
    let body = #"{\#(more)"schemaVersion":"2022-12-13","types":["platform","function"],"destination":{"protocol":"HTTP","uri":"\#(uri)"}}"#
    return try TelemetrySubscription(Array(body.utf8), api: .telemetry)
  }

  @Test(arguments: [
    "http://example.invalid:80", "https://sandbox:1", "http://sandbox", "http://sandbox:0", #"http://sandbox:1/a\r\nb"#, "",
  ])
  func aDestinationOutsideTheSandboxOrMalformedIsRefused(uri: String) {
    #expect(throws: FunctionError("destination.URI must have the form http://sandbox.localdomain:PORT/PATH")) { try subscription(uri: uri) }
  }

  @Test func bufferingHasLambdasDefaultsAndLimits() throws {
    let plain = try subscription()
    #expect([plain.itemsMax, plain.bytesMax, plain.timeoutMilliseconds] == [10_000, 262_144, 1_000])
    #expect(plain.transport == .http(method: "POST", target: "/in") && plain.port == 4243)
    #expect(throws: FunctionError("buffering.timeoutMs must be a whole number from 25 to 30000")) {
      try subscription(more: #""buffering":{"timeoutMs":24},"#)
    }
  }

  @Test func aFloodIsCountedAndLeavesSpaceForPlatformEvents() throws {
    var buffer = TelemetryBuffer(TelemetryEncoder(subscription: try subscription(), function: FunctionDefinition(name: "f")))
    for _ in 0..<70 { buffer.add(.line(String(repeating: "x", count: 64_000), .function), at: .zero) }
    buffer.add(.line("not subscribed", .extension), at: .zero)
    buffer.add(.callBegan(requestID: "a", traceID: "b"), at: .zero)
    var events = [JSONValue]()
    while !buffer.isEmpty {
      let batch = buffer.takeBatch(at: .zero)
      #expect(batch.count < 524_288)
      events += try JSONValue.parse(batch).arrayValue ?? []
    }
    #expect(events.suffix(3).map { $0["type"]?.stringValue } == ["function", "platform.start", "platform.logsDropped"])
    let dropped: Int64? = events.last?["record"]?["droppedRecords"]?.intValue
    #expect(dropped == Int64(72 - events.count))
  }
}
