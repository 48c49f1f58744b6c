// What `Ref` and `Fn::GetAtt` return for each type of resource.
import APIModel
import Runtime

/// Computes the attributes of resources that exist on this gateway. Those of other resources come from the user.
struct ResourceAttributes {
  let resource: Resource
  let origin: Origin?

  /// For resources that exist only at AWS: the property whose value `Ref` returns, if the template sets it.
  private static let nameProperties: [String: String] = [
    "AWS::DynamoDB::Table": "TableName", "AWS::DynamoDB::GlobalTable": "TableName", "AWS::Serverless::SimpleTable": "TableName",
    "AWS::S3::Bucket": "BucketName", "AWS::Events::EventBus": "Name", "AWS::Kinesis::Stream": "Name", "AWS::SSM::Parameter": "Name",
    "AWS::KinesisFirehose::DeliveryStream": "DeliveryStreamName", "AWS::Logs::LogGroup": "LogGroupName", "AWS::IAM::Role": "RoleName",
    "AWS::KMS::Alias": "AliasName", "AWS::ECS::Cluster": "ClusterName",
  ]

  /// For the same: attributes that repeat a property.
  private static let repeatedProperties: Set<String> = ["Name", "QueueName", "TopicName", "Value"]

  private var expansion: Expansion { resource.expansion }

  /// - Parameter attribute: nil for `Ref`.
  func value(_ attribute: String?) -> Node {
    if let link = link(attribute) { return Node(link) }
    let name: String = resource.id + (attribute.map { "." + $0 } ?? "")
    if let given = expansion[given: name] { return Node(given) }
    guard !resource.existence.isFalse else {
      return expansion.value(
        name, at: origin, "\(Shown.text(resource.id)) is needed, but its condition is false; refer to it inside Fn::If")
    }
    if expansion.inputs.companionIDs.contains(resource.id) { return expansion.value(name, at: origin, "the companion stack has it") }
    if let value = local(attribute) { return value }
    let property: String? =
      attribute.map { ResourceAttributes.repeatedProperties.contains($0) ? $0 : nil } ?? ResourceAttributes.nameProperties[resource.type]
    if let property, let text = resource[property].knownText { return Node(text) }
    return expansion.value(name, at: origin, "\(Shown.text(name)) is known only where the \(Shown.text(resource.type)) is deployed")
  }

  /// The ids by which the parts of an API refer to each other. The user's values cannot replace them.
  private func link(_ attribute: String?) -> String? {
    if let value = DomainProperties.attribute(attribute, of: resource) { return value }
    switch (resource.type, attribute) {
    case ("AWS::ApiGateway::RestApi", "RootResourceId"), ("AWS::Serverless::Api", "RootResourceId"): return resource.rootResourceID
    case ("AWS::ApiGateway::ApiKey", _) where resource.isBound, ("AWS::ApiGateway::UsagePlan", _) where resource.isBound:
      return expansion[given: resource.id]
    case ("AWS::Serverless::Api", nil), ("AWS::Serverless::Api", "RestApiId"): return resource.physicalID
    case ("AWS::Serverless::HttpApi", nil), ("AWS::Serverless::HttpApi", "ApiId"): return resource.physicalID
    case ("AWS::Serverless::WebSocketApi", nil), ("AWS::Serverless::WebSocketApi", "ApiId"): return resource.physicalID
    case ("AWS::ApiGateway::Stage", nil), ("AWS::ApiGatewayV2::Stage", nil): return resource.stageName
    case ("AWS::ApiGateway::Model", nil): return resource["Name"].knownText ?? resource.localID
    case ("AWS::ApiGateway::DomainName", nil), ("AWS::ApiGatewayV2::DomainName", nil): return resource["DomainName"].text
    // In a file, it names an entry of `client_certificates`.
    case ("AWS::ApiGateway::ClientCertificate", _):
      return expansion[given: resource.id] ?? (expansion.inputs.isUploaded ? resource.physicalID : resource.id)
    // The gateway takes the id of a VPC link as the name of an upstream.
    case ("AWS::ApiGateway::VpcLink", _), ("AWS::ApiGatewayV2::VpcLink", _): return nil
    default: return resource.type.hasPrefix("AWS::ApiGateway") && attribute?.hasSuffix("Id") != false ? resource.physicalID : nil
    }
  }

  private func local(_ attribute: String?) -> Node? {
    if Stack.isNesting(resource), let name = attribute?.after("Outputs."), let child = resource.template.children[resource.localID] {
      return child.output(name)
        ?? expansion.invalid(at: origin, "the stack \(Shown.text(resource.id)) has no output \(Shown.text(name)); add it to its Outputs")
    }
    if resource.isFunction { return function(attribute) }
    if let value = StackSchedules.attribute(attribute, of: resource) ?? StackFirewall.attribute(attribute, of: resource) { return value }
    switch (resource.type, attribute) {
    case ("AWS::Lambda::Alias", nil), ("AWS::Lambda::Alias", "AliasArn"): return qualified(by: resource["Name"].knownText ?? "live")
    case ("AWS::Lambda::Version", nil), ("AWS::Lambda::Version", "FunctionArn"): return qualified(by: "1")
    case ("AWS::Lambda::EventSourceMapping", _):
      let prefix: String = "arn:\(expansion.partition):lambda:\(expansion.region):\(expansion.account):event-source-mapping:"
      let id: String = FunctionTrigger.id(name: resource.id, scope: expansion.inputs.triggerScope)
      return Node(attribute == "EventSourceMappingArn" ? prefix + id : id)
    case ("AWS::Lambda::Version", "Version"): return "1"
    case (StackFunctionURL.type, _): return FunctionURLs.attribute(attribute, of: resource)
    case ("AWS::Lambda::LayerVersion", _), ("AWS::Serverless::LayerVersion", _): return Node(resource.layerARN)
    case ("AWS::Serverless::Api", "Stage"), ("AWS::Serverless::HttpApi", "Stage"), ("AWS::Serverless::WebSocketApi", "Stage"):
      return Node(resource.stageName)
    case ("AWS::ApiGatewayV2::Api", "ApiEndpoint"), ("AWS::Serverless::HttpApi", "ApiEndpoint"),
      ("AWS::Serverless::WebSocketApi", "ApiEndpoint"):
      let isWebSocket: Bool = resource.type.hasSuffix("WebSocketApi") || resource["ProtocolType"].text == "WEBSOCKET"
      return expansion.inputs.apiAddress(resource.physicalID, isWebSocket).map { Node($0) }
    case ("AWS::Serverless::Api", "Deployment"), ("AWS::Serverless::Api", "UsagePlan"), ("AWS::Serverless::Api", "ApiKey"):
      return Node(SAMGeneratedNames.physicalID(SAMGeneratedNames.link(of: resource, attribute ?? ""), expansion))
    case ("AWS::Serverless::Api", "DomainName"), ("AWS::Serverless::HttpApi", "DomainName"): return resource["Domain"]["DomainName"]
    case ("AWS::ApiGateway::VpcLink", _), ("AWS::ApiGatewayV2::VpcLink", _):
      let reason: String = "the VPC link \(Shown.text(resource.id)) needs the name of an entry under `upstreams`"
      let given: Node? = expansion[given: resource.id].map { Node($0) }
      return given ?? .markers([expansion.missing(resource.id, example: .yaml("UPSTREAM"), at: origin, reason)], at: origin)
    default: return nil
    }
  }

  private func function(_ attribute: String?) -> Node? {
    switch attribute {
    case nil: Node(resource.functionName)
    case "Arn": Node(resource.functionARN)
    case "Alias": Node(resource.functionARN + ":" + (resource["AutoPublishAlias"].knownText ?? "live"))
    case "Version": Node(resource.functionARN + ":1")
    case "Version.Version": "1"
    case "DestinationQueue": GeneratedDestinations(function: resource).reference(kind: "Queue", at: origin)
    case "DestinationTopic": GeneratedDestinations(function: resource).reference(kind: "Topic", at: origin)
    default: nil
    }
  }

  /// The ARN of an alias or a version.
  private func qualified(by qualifier: String) -> Node {
    guard let function = resource["FunctionName"].text else { return expansion.invalid(at: resource.origin, "FunctionName is missing") }
    let prefix: String = "arn:\(expansion.partition):lambda:\(expansion.region):\(expansion.account):function:"
    return Node((function.hasPrefix("arn:") ? function : prefix + function) + ":" + qualifier)
  }
}
