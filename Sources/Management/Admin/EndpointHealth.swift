// Decides which upstream endpoints the web page and `tidegate status` show as down.
import Runtime

public enum EndpointHealth {
  /// Whether a node's view of an endpoint says that it is unhealthy, ejected, or failing although it still gets requests.
  static func isDown(_ endpoint: JSONValue) -> Bool {
    endpoint["healthy"] == false || endpoint["ejected"] == true || endpoint["failing"] == true
  }

  /// Endpoints that are down for some node.
  /// - Parameter views: `/overview` of each node.
  public static func endpointsDown(_ views: [JSONValue]) -> [String] {
    var found: [String] = []
    for view in views {
      for upstream in view["stats"]?["upstreams"]?.objectValue ?? [] {
        for endpoint in upstream.value.arrayValue ?? [] where isDown(endpoint) {
          let name = "\(upstream.name) \(endpoint["address"]?.stringValue ?? "")"
          if !found.contains(name) { found.append(name) }
        }
      }
    }
    return found
  }
}
