// Where the nodes are reachable: the endpoints of the Gateways' Services, and the addresses in the status of Ingresses.
import APIModel
import Config
import Runtime

struct NodeAddresses {
  /// The limit of one EndpointSlice.
  private static let endpointsMax: Int = 1000

  /// The Service that selects the nodes' pods.
  private let nodeService: ObjectKey?
  private let ingressService: ObjectKey
  /// Empty if the endpoints come from `nodeService`.
  private let fixed: [String]
  private var slices: [String: JSONValue] = [:]
  private var ingressAddresses: [JSONValue] = []

  init(_ settings: KubernetesSettings, ownAddress: String) {
    let namespace: String = settings.namespace ?? "default"
    nodeService = settings.service.map { ObjectKey(.service, namespace: namespace, name: $0) }
    let hasFixedPorts: Bool = settings.ingress.httpPort != nil && settings.ingress.httpsPort != nil
    ingressService = (hasFixedPorts ? nodeService : nil) ?? ObjectKey(.service, namespace: namespace, name: settings.name + "-ingress")
    fixed = settings.addresses.isEmpty && nodeService == nil ? [ownAddress] : settings.addresses
  }

  /// - Returns: whether an endpoint or an address has changed.
  mutating func observe(_ change: ObjectChange) -> Bool {
    if change.key == ingressService {
      let found: [JSONValue] = change.object.map(addresses) ?? []
      return exchange(&ingressAddresses, with: found) != found
    }
    guard change.key.kind == .endpointSlice, let nodeService, change.key.namespace == nodeService.namespace else { return false }
    guard let slice = change.object, slice.labels[ServiceManifest.serviceLabel] == nodeService.name else {
      return slices.removeValue(forKey: change.key.name).map { _ in true } ?? false
    }
    let content: JSONValue = slice.json.picking(["addressType", "endpoints"])
    return slices.updateValue(content, forKey: change.key.name) != content
  }

  func endpoints(family: String) -> [JSONValue] {
    guard fixed.isEmpty else {
      // The API server refuses loopback addresses.
      let usable: [SocketAddress] = fixed.compactMap { SocketAddress(host: $0, port: 0) }.filter { !$0.isLoopback }
      return usable.filter { $0.isIPv4 == (family == "IPv4") }.map { ["addresses": [.string($0.hostText)], "conditions": ["ready": true]] }
    }
    return slices.sorted { $0.key < $1.key }.filter { $0.value[text: "addressType"] == family }
      .flatMap { $0.value[at: "endpoints"].elements }.prefix(Self.endpointsMax)
      .map { $0.picking(["addresses", "conditions", "nodeName", "zone", "targetRef"]) }
  }

  /// - Parameter ports: the ports that the nodes open for Ingresses, which are shown with the nodes' own addresses.
  func ingressStatus(ports: JSONValue) -> JSONValue {
    let entries: [JSONValue] = ingressAddresses.isEmpty ? fixed.map { ["ip": .string($0), "ports": ports] } : ingressAddresses
    return ["loadBalancer": ["ingress": .array(entries)]]
  }

  private func addresses(of service: KubernetesObject) -> [JSONValue] {
    let external: [JSONValue] =
      service.status[at: "loadBalancer"][at: "ingress"].elements.map { $0.picking(["ip", "hostname"]) }
      + service.spec[at: "externalIPs"].elements.map { ["ip": $0] }
    guard external.isEmpty, fixed.isEmpty, let address = service.spec[text: "clusterIP"], address != "None" else { return external }
    return [["ip": .string(address)]]
  }
}
