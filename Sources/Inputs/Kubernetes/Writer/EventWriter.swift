// Records events about objects.
import APIModel
import Runtime

struct EventWriter: Sendable {
  private static let messageBytesMax: Int = 1020

  let client: APIClient
  let controller: String
  let nodeName: String

  func write(_ events: [ObjectEvent], about key: ObjectKey, completion: @escaping WriteOutcome.Completion) {
    guard !events.isEmpty else { return completion(.unchanged) }
    client.call("GET", client.path(of: key)) { response in
      guard response.isSuccess else { return completion(response.status == 404 ? .unchanged : .failed(response.error)) }
      post(events[...], about: KubernetesObject(key.kind, response.json), after: .unchanged, completion: completion)
    }
  }

  private func post(
    _ events: ArraySlice<ObjectEvent>, about object: KubernetesObject, after outcome: WriteOutcome,
    completion: @escaping WriteOutcome.Completion
  ) {
    guard outcome.isSuccess, let event = events.first else { return completion(outcome) }
    // The name follows from the content, so that the API server refuses a repetition by any node.
    let digest: UInt64 = StableHash.hash("\(object.uid) \(object.generation) \(event.reason) \(event.message)")
    let name: String = (object.key.name.utf8.count <= 200 ? object.key.name : "tidegate") + "." + String(digest, radix: 16)
    let now: JSONValue = .string(SystemTime().wall().rfc3339.prefix(19) + "Z")
    let subject: JSONValue = object.json.picking(["apiVersion", "kind"]).merging(object.metadata.picking(["namespace", "name", "uid"]))
    let message: String = String(decoding: event.message.utf8.prefix(Self.messageBytesMax), as: UTF8.self)
    let body: JSONValue = [
      "apiVersion": "v1", "kind": "Event", "metadata": ["name": .string(name)], "involvedObject": subject,
      "type": .string(event.isWarning ? "Warning" : "Normal"), "reason": .string(event.reason), "message": .string(message),
      "source": ["component": "tidegate"], "reportingComponent": .string(controller), "reportingInstance": .string(nodeName),
      "firstTimestamp": now, "lastTimestamp": now, "count": 1,
    ]
    let namespace: String = object.key.namespace.isEmpty ? "default" : PercentEncoding.encoded(object.key.namespace.utf8)
    client.call("POST", "/api/v1/namespaces/\(namespace)/events", body) { response in
      if response.isSuccess && event.isWarning {
        client.monitor.warn("a Kubernetes object has a problem", ["object": "\(object.key)", "problem": .string(message)])
      }
      post(events.dropFirst(), about: object, after: response.status == 409 ? outcome : WriteOutcome(response), completion: completion)
    }
  }
}
