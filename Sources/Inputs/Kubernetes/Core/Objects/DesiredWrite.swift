// What the translator wants the API server to hold. Every node records it, and the holder of the Lease writes the differences.
import Runtime

/// Each value replaces the previous one of its case and key. Repeating a value causes no request.
public enum DesiredWrite: Equatable, Sendable {
  /// The object's `status`, with only this controller's `parents` or `ancestors` and without `lastTransitionTime`.
  /// `JSONValue.null` withdraws this controller's entries.
  case status(ObjectKey, JSONValue)
  /// A Service, by its own key, and its EndpointSlices. Nil deletes them.
  case service(ObjectKey, DesiredService?)
  /// All events that apply to the object now. Each is recorded once.
  case events(ObjectKey, [ObjectEvent])
}

/// A Service that leads to the nodes.
public struct DesiredService: Equatable, Sendable {
  public struct Port: Hashable, Sendable {
    public var port: UInt16
    /// The port that every node opens.
    public var targetPort: UInt16

    public init(port: UInt16, targetPort: UInt16) { (self.port, self.targetPort) = (port, targetPort) }
  }

  /// The writer sets this label to the name of the Gateway.
  public static let gatewayLabel: String = "gateway.networking.k8s.io/gateway-name"
  /// The writer sets this annotation to the controller name, and never changes a Service that lacks it.
  public static let controllerAnnotation: String = "tidegate.dev/controller"

  /// The Gateway; nil for the Service of the Ingresses.
  public var owner: ObjectKey?
  public var ownerUID: String
  /// At least one.
  public var ports: [Port]
  public var labels: [String: String] = [:]
  public var annotations: [String: String] = [:]
  /// The IP addresses that the Gateway requests. The first becomes `loadBalancerIP`.
  public var addresses: [String] = []

  public init(owner: ObjectKey?, ownerUID: String, ports: [Port]) { (self.owner, self.ownerUID, self.ports) = (owner, ownerUID, ports) }
}

/// An event that `kubectl describe` shows.
public struct ObjectEvent: Hashable, Sendable {
  public var isWarning: Bool
  /// One word in upper camel case.
  public var reason: String
  public var message: String

  public init(isWarning: Bool = true, reason: String, message: String) {
    (self.isWarning, self.reason, self.message) = (isWarning, reason, message)
  }
}
