// Creates, updates and deletes the Services that lead to the nodes, and their EndpointSlices.
import APIModel
import Config
import Runtime

/// SAFETY: (@unchecked Sendable) confined to the client's queue.
final class ServiceWriter: @unchecked Sendable {
  var desired: [ObjectKey: DesiredService] = [:]
  private let client: APIClient
  private let settings: KubernetesSettings
  /// The stored Services and EndpointSlices of this controller, each with the key of its Service.
  private var managed: [ObjectKey: ObjectKey] = [:]

  init(client: APIClient, settings: KubernetesSettings) { (self.client, self.settings) = (client, settings) }

  var keys: Set<ObjectKey> { Set(desired.keys).union(managed.values) }

  /// - Returns: the Service that must be checked after this change.
  func observe(_ change: ObjectChange) -> ObjectKey? {
    let key: ObjectKey = change.key
    guard key.kind == .service || key.kind == .endpointSlice else { return nil }
    guard let object = change.object, ServiceManifest.isManaged(object.json, by: settings.controllerName) else {
      return managed.removeValue(forKey: key) ?? (desired[key] == nil ? nil : key)
    }
    let name: String? = key.kind == .service ? key.name : object.labels[ServiceManifest.serviceLabel]
    if let name { managed[key] = ObjectKey(.service, namespace: key.namespace, name: name) }
    return managed[key]
  }

  func write(_ key: ObjectKey, addresses: NodeAddresses, completion: @escaping WriteOutcome.Completion) {
    let manifest: ServiceManifest? = desired[key].map { ServiceManifest(key: key, desired: $0, controller: settings.controllerName) }
    reconcile(key) { [settings] stored in
      manifest?.service(type: settings.serviceType, over: stored) ?? .null
    } completion: { [self] outcome, uid in
      writeSlices(of: key, families: ServiceManifest.families[...], after: outcome, completion: completion) { family, stored in
        let endpoints: [JSONValue] = addresses.endpoints(family: family)
        guard let manifest, !endpoints.isEmpty else { return .null }
        return manifest.slice(family: family, endpoints: endpoints, serviceUID: uid, over: stored)
      }
    }
  }

  private func writeSlices(
    of service: ObjectKey, families: ArraySlice<String>, after outcome: WriteOutcome, completion: @escaping WriteOutcome.Completion,
    build: @escaping @Sendable (String, JSONValue) -> JSONValue
  ) {
    guard outcome.isSuccess, let family = families.first else { return completion(outcome) }
    reconcile(ServiceManifest.sliceKey(of: service, family: family)) { stored in
      build(family, stored)
    } completion: { [self] next, _ in
      writeSlices(
        of: service, families: families.dropFirst(), after: next == .unchanged ? outcome : next, completion: completion, build: build)
    }
  }

  /// - Parameters:
  ///   - build: returns the wanted object for the stored one. Null stands for no object.
  ///   - completion: also gets the object's uid.
  private func reconcile(
    _ key: ObjectKey, build: @escaping @Sendable (JSONValue) -> JSONValue, completion: @escaping @Sendable (WriteOutcome, String) -> Void
  ) {
    if managed[key] == nil && build(.null).isNull { return completion(.unchanged, "") }
    let path: String = client.path(of: key)
    let done: APIClient.Completion = { completion(WriteOutcome($0), KubernetesObject(key.kind, $0.json).uid) }
    client.call("GET", path) { [self] response in
      guard response.isSuccess || response.status == 404 else { return done(response) }
      let stored = KubernetesObject(key.kind, response.isSuccess ? response.json : .null)
      let wanted: JSONValue = build(stored.json)
      if StatusMerge.hash(wanted) == StatusMerge.hash(stored.json) { return completion(.unchanged, stored.uid) }
      if stored.json.isNull { return client.call("POST", client.collection(of: key), wanted, completion: done) }
      guard ServiceManifest.isManaged(stored.json, by: settings.controllerName) else {
        return completion(wanted.isNull ? .unchanged : .failed("\(key) exists and does not belong to this controller; rename it"), "")
      }
      if !wanted.isNull { return client.call("PUT", path, wanted, completion: done) }
      guard stored.metadata[at: "deletionTimestamp"].isNull else { return completion(.unchanged, "") }
      client.call("DELETE", path, ["preconditions": ["uid": .string(stored.uid)]], completion: done)
    }
  }
}
