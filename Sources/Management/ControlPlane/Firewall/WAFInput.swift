// What the calls of the WAF API read from a request that has passed `WAFSchema`, and from a stored definition.
import APIModel
import Runtime

struct WAFInput {
  let scope: String?
  let name: String?
  let id: String?
  let arn: String?
  let lockToken: String?
  let webACL: String?
  let resourceType: String?
  let rules: [JSONValue]
  let logScope: String?
  let logging: JSONValue
  let tags: [JSONValue]
  let tagKeys: [String]
  let marker: String?
  let limit: Int?
  let vendor: String?

  init(json: JSONValue) {
    scope = json[text: "Scope"]
    name = json[text: "Name"]
    id = json[text: "Id"]
    arn = json[text: "ARN"] ?? json[text: "ResourceArn"] ?? json[text: "ResourceARN"]
    lockToken = json[text: "LockToken"]
    webACL = json[text: "WebACLArn"] ?? json[text: "WebAclArn"]
    resourceType = json[text: "ResourceType"]
    rules = json[at: "Rules"].elements
    logScope = json[text: "LogScope"]
    logging = json[at: "LoggingConfiguration"]
    tags = json[at: "Tags"].elements
    tagKeys = json[at: "TagKeys"].strings
    marker = json[text: "NextMarker"]
    limit = json.integer("Limit") ?? json.integer("MaxItems")
    vendor = json[text: "VendorName"]
  }
}

struct WAFRuleSummary {
  let name: String
  let blocks: Bool
  let groupARN: String
  let rateKey: String?
  let labels: [String]

  init(json: JSONValue) {
    name = json.string("Name")
    blocks = json[at: "Action"]["Block"] != nil
    groupARN = json[at: "Statement"][at: "RuleGroupReferenceStatement"].string("ARN")
    rateKey = json[at: "Statement"][at: "RateBasedStatement"][text: "AggregateKeyType"]
    labels = json[at: "RuleLabels"].elements.map { $0.string("Name") }
  }
}
