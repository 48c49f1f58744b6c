// The properties of a template's API Gateway resources that provisioners read. The template engine reads the others.
import APIModel
import Runtime

struct GatewayProperties {
  let apiID: String?
  let deploymentID: String?
  let description: String?
  let alwaysDeploy: String?
  let domain: String?
  let planID: String
  let keyID: String

  init(json: JSONValue) {
    apiID = json[text: "RestApiId"] ?? json[text: "ApiId"]
    deploymentID = json[text: "DeploymentId"]
    description = json[at: "Description"].scalarText
    alwaysDeploy = json[at: "AlwaysDeploy"].scalarText
    domain = json[at: "Domain"][text: "DomainName"] ?? json[text: "DomainName"]
    planID = json.string("UsagePlanId")
    keyID = json.string("KeyId")
  }
}

extension StackPlan.Resource {
  var asGatewayPart: GatewayProperties { GatewayProperties(json: properties) }
}
