// Creates the buckets of the stacks in which SAM and the CDK store artifacts. A function could not reach a bucket of any other stack.
import CloudFormation
import Runtime

struct ArtifactProvisioner: ResourceProvisioner {
  private static let samStack: String = "aws-sam-cli-managed-default"
  private static let bucketType: String = "AWS::S3::Bucket"
  /// What these stacks have besides buckets, roles and parameters, with the consequence of only recording it.
  private static let recordedTypes: [String: String] = [
    "AWS::S3::BucketPolicy": "`admin.permissions` and `admin.tls` control access to the bucket",
    "AWS::ECR::Repository": "container images cannot be published",
    "AWS::KMS::Key": "artifacts are encrypted if the node has a storage key", "AWS::KMS::Alias": "there is no such key",
  ]

  let operation: StackOperation

  /// The CDK's bootstrap stack can have any name, but its CLI needs these two outputs.
  static func isArtifactStack(_ name: String, _ template: JSONValue) -> Bool {
    name == samStack || ["BootstrapVersion", "BucketName"].allSatisfy { TemplateSections(json: template).outputs[$0] != nil }
  }

  static func provides(_ type: String, properties: JSONValue, _ context: StackContext) -> Bool {
    context.isArtifactStack && (type == bucketType || recordedTypes[type] != nil)
  }

  static func values(of entry: StackOutline.Entry, _ context: StackContext) -> [String: String] {
    let (id, scope): (String, AccountScope) = (entry.logicalID, context.call.scope)
    let generated: String = "\(context.stack.name.prefix(32))-\(id.prefix(30))".lowercased()
    switch entry.type {
    case bucketType:
      let name: String = entry.properties[text: "BucketName"] ?? generated
      return [
        id: name, id + ".Arn": "arn:aws:s3:::\(name)", id + ".DomainName": "\(name).s3.amazonaws.com",
        id + ".RegionalDomainName": "\(name).s3.\(scope.region).amazonaws.com",
      ]
    case "AWS::ECR::Repository":
      let name: String = entry.properties[text: "RepositoryName"] ?? generated
      return [id: name, id + ".Arn": "arn:aws:ecr:\(scope.region):\(scope.account):repository/\(name)"]
    case "AWS::KMS::Key": return [id: generated, id + ".Arn": "arn:aws:kms:\(scope.region):\(scope.account):key/\(generated)"]
    case _: return [:]
    }
  }

  func apply(_ plan: StackPlan, in phase: StackPhase) throws {
    for resource in plan.resources where phase == .beforeFunctions && !resource.isBound && !resource.isInCompanion {
      operation.current = resource
      if let consequence = ArtifactProvisioner.recordedTypes[resource.type] { operation.warn("only recorded; \(consequence)") }
      guard resource.type == ArtifactProvisioner.bucketType else { continue }
      let owned: OwnedResource = OwnedResource(.bucket, resource.physicalID)
      try operation.journal.create(owned) { try S3Service.createBucket(resource.physicalID, operation.client.call) }
      try operation.own(owned)
      // Versioning stays off. Artifacts are named by their content, and no lifecycle rule would ever free the deleted ones.
      operation.warnOfIdleProperties(of: resource)
    }
    operation.current = nil
  }
}

extension StackOperation {
  func warnOfIdleProperties(of resource: StackPlan.Resource) {
    let names: [String] = IdleProperties.names(in: resource.properties, of: resource.type).map { Shown.text($0) }
    if !names.isEmpty { warn("these properties have no effect here: " + names.joined(separator: ", ")) }
  }
}
