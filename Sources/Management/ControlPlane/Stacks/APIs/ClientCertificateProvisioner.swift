// Generates a stack's client certificates, before the stages that present them.
import APIModel
import Runtime

struct ClientCertificateProvisioner: ResourceProvisioner {
  private static let type: String = "AWS::ApiGateway::ClientCertificate"

  let operation: StackOperation

  static func provides(_ type: String, properties: JSONValue, _ context: StackContext) -> Bool { type == ClientCertificateProvisioner.type }

  private static func owned(_ id: String) -> OwnedResource { OwnedResource(.gateway, "/clientcertificates/\(id)") }

  func apply(_ plan: StackPlan, in phase: StackPhase) throws {
    for resource in plan.resources(ofType: Self.type) where phase == .beforeFunctions {
      operation.current = resource
      try apply(resource.logicalID, description: resource.properties[text: "Description"])
    }
  }

  private func apply(_ logicalID: String, description: String?) throws {
    let client: StackClient = operation.client
    var resource: OwnedResource { Self.owned(operation.stack.physicalIDs[logicalID] ?? "") }
    func patch(_ text: String?) -> JSONValue { ["patchOperations": [StackClient.patch("replace", "/description", text ?? "")]] }
    if operation.stack.owned.contains(resource), let old = try client.find(resource.name).map(ClientCertificateRecord.init(json:)) {
      try operation.journal.change(undo: UndoStep(.patch, resource.name, old: patch(old.description))) {
        if old.description != description { try client.gateway("PATCH", resource.name, patch(description)) }
      }
    } else {
      try operation.journal.create(under: RecordKey.clientCertificates) {
        try client.gateway("POST", "/clientcertificates", ["description": description.json])
      } note: { stack, record in
        let id: String = ClientCertificateRecord(json: record).id
        stack.physicalIDs[logicalID] = id
        stack.add(Self.owned(id))
      }
    }
    try operation.own(resource)
  }
}
