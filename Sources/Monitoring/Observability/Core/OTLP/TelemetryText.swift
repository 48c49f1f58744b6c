// Owns what OTLP's JSON has in common for traces and metrics (https://opentelemetry.io/docs/specs/otlp/, "JSON Protobuf Encoding"): 64-bit
// numbers are texts, identifiers hexadecimal digits. Pure.
import Runtime

/// Who speaks, as every message says.
public struct TelemetryResource: Equatable, Sendable {
  /// `service.name`
  public var service: String
  /// `service.instance.id`
  public var node: String
  /// `service.version`
  public var version: String

  public init(service: String, node: String, version: String) {
    self.service = service
    self.node = node
    self.version = version
  }

  fileprivate var value: JSONValue {
    let attributes = TelemetryText.attributes([
      ("service.name", .string(service)), ("service.instance.id", .string(node)), ("service.version", .string(version)),
    ])
    return ["attributes": attributes]
  }
}

public enum TelemetryText {
  public enum Signal: String, Sendable {
    case traces, metrics

    /// Below the collector's own path.
    public var path: String { "/v1/\(rawValue)" }
    private var names: (resources: String, scopes: String, items: String) {
      self == .traces ? ("resourceSpans", "scopeSpans", "spans") : ("resourceMetrics", "scopeMetrics", "metrics")
    }

    /// What stands before and behind the items of a message, which are separated by commas.
    public func frame(_ resource: TelemetryResource) -> (start: [UInt8], end: [UInt8]) {
      let (resources, scopes, items) = names
      let scope: JSONValue = ["name": "tidegate", "version": .string(resource.version)]
      return (
        Array("{\"\(resources)\":[{\"resource\":\(resource.value.text()),\"\(scopes)\":[{\"scope\":\(scope.text()),\"\(items)\":[".utf8),
        Array("]}]}]}".utf8)
      )
    }
  }

  /// - Parameter pairs: texts and whole numbers; others are left out.
  public static func attributes(_ pairs: [(String, JSONValue?)]) -> JSONValue {
    .array(
      pairs.compactMap { name, value in
        switch value {
        case .string?: ["key": .string(name), "value": ["stringValue": value!]]
        case .number(let text)?: ["key": .string(name), "value": ["intValue": .string(text)]]
        case .bool?: ["key": .string(name), "value": ["boolValue": value!]]
        case nil, .null?, .array?, .object?: nil
        }
      })
  }

  public static func time(_ time: WallTime) -> JSONValue { .string(String(time.nanoseconds)) }
}
