// Builds a Gateway's Service and EndpointSlices on top of the stored ones, so that what others have set in them survives.
import APIModel
import Runtime

struct ServiceManifest {
  static let serviceLabel: String = "kubernetes.io/service-name"
  static let families: [String] = ["IPv4", "IPv6"]

  let key: ObjectKey
  let desired: DesiredService
  let controller: String

  static func isManaged(_ object: JSONValue, by controller: String) -> Bool {
    object[at: "metadata"][at: "annotations"][text: DesiredService.controllerAnnotation] == controller
  }

  static func sliceKey(of service: ObjectKey, family: String) -> ObjectKey {
    ObjectKey(.endpointSlice, namespace: service.namespace, name: "\(service.name)-\(family.lowercased())")
  }

  /// - Parameter stored: null if the Service does not exist.
  func service(type: String, over stored: JSONValue) -> JSONValue {
    var metadata: JSONValue = stored[at: "metadata"].or(["name": .string(key.name), "namespace": .string(key.namespace)])
    // Remembering which keys came from the Gateway lets a later write remove them.
    for (field, values) in [("labels", desired.labels), ("annotations", desired.annotations)] {
      let record: String = "tidegate.dev/copied-" + field
      let previous: [String] = (stored[at: "metadata"][at: "annotations"][text: record] ?? "").split(separator: ",").map(String.init)
      metadata[at: field] = metadata[at: field].omitting(previous).merging(.object(values.map { JSONMember($0, .string($1)) }))
      metadata[at: "annotations"][text: record] = values.isEmpty ? nil : values.keys.sorted().joined(separator: ",")
    }
    mark(&metadata)
    if let owner = desired.owner { metadata[at: "ownerReferences"] = Self.references(to: owner, uid: desired.ownerUID) }
    var spec: JSONValue = stored[at: "spec"].omitting(["selector"])
    spec[text: "type"] = type
    spec[text: "loadBalancerIP"] = type == "LoadBalancer" ? desired.addresses.first : nil
    spec[at: "ports"] = .array(
      desired.ports.map { port in
        let before: JSONValue = stored[at: "spec"][at: "ports"].elements.first { $0[at: "port"] == JSONValue(port.port) } ?? .null
        return before.omitting(type == "ClusterIP" ? ["nodePort"] : []).merging([
          "name": "port-\(port.port)", "protocol": "TCP", "port": JSONValue(port.port), "targetPort": JSONValue(port.targetPort),
        ])
      })
    return stored.merging(["apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec])
  }

  func slice(family: String, endpoints: [JSONValue], serviceUID: String, over stored: JSONValue) -> JSONValue {
    let name: String = Self.sliceKey(of: key, family: family).name
    var metadata: JSONValue = stored[at: "metadata"].or(["name": .string(name), "namespace": .string(key.namespace)])
    mark(&metadata)
    metadata[at: "labels"][text: Self.serviceLabel] = key.name
    metadata[at: "labels"][text: "endpointslice.kubernetes.io/managed-by"] = "tidegate.dev"
    metadata[at: "ownerReferences"] = Self.references(to: key, uid: serviceUID)
    let ports: [JSONValue] = desired.ports.map { ["name": "port-\($0.port)", "protocol": "TCP", "port": JSONValue($0.targetPort)] }
    return [
      "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata, "addressType": .string(family),
      "endpoints": .array(endpoints), "ports": .array(ports),
    ]
  }

  private func mark(_ metadata: inout JSONValue) {
    metadata[at: "annotations"][text: DesiredService.controllerAnnotation] = controller
    // A Gateway's name may be longer than the value of a label.
    if let name = desired.owner?.name, name.utf8.count <= 63 { metadata[at: "labels"][text: DesiredService.gatewayLabel] = name }
  }

  private static func references(to owner: ObjectKey, uid: String) -> JSONValue {
    let version: String = owner.kind.group.isEmpty ? "v1" : owner.kind.group + "/v1"
    let reference: JSONValue = [
      "apiVersion": .string(version), "kind": .string(owner.kind.rawValue), "name": .string(owner.name), "uid": .string(uid),
      "controller": true,
    ]
    return [reference]
  }
}
