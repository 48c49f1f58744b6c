// The node's counters of WebSocket connections.
import Runtime

public struct WebSocketMetrics: Sendable {
  let opened: CounterHandle
  let closed: CounterHandle
  let lostOnPeers: CounterHandle
  let disconnectsDropped: CounterHandle

  init(_ registry: MetricRegistry) {
    func counter(_ name: String, _ help: String) -> CounterHandle { (try? registry.counter(name, help: help)) ?? .discard }
    opened = counter("tidegate_websocket_connections_opened_total", "WebSocket connections whose handshake has passed authorization.")
    closed = counter("tidegate_websocket_connections_closed_total", "WebSocket connections that have ended.")
    lostOnPeers = counter("tidegate_websocket_connections_lost_total", "Connections of failed nodes that this node has reported.")
    disconnectsDropped = counter("tidegate_websocket_disconnects_dropped_total", "Disconnect events that never reached their integration.")
  }

  /// The connections that are open now.
  public func open(in registry: MetricRegistry, _ cells: [MetricCells]) -> UInt64 {
    // Read first, so that it cannot be the larger one.
    let ended: UInt64 = registry.total(closed, cells)
    return max(registry.total(opened, cells), ended) - ended
  }
}
