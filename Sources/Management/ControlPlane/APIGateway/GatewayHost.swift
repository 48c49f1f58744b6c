// What the API Gateway service needs from its node.
import APIModel
import Catalog
import Runtime

public protocol GatewayHost: Sendable {
  /// Parses JSON or YAML. It opens no file, whatever the document refers to.
  func parseDocument(_ bytes: [UInt8]) throws -> DefinitionDocument
  func yaml(_ value: JSONValue) throws -> [UInt8]
  var catalog: SharedCatalog { get }
  /// The definition of an API that the catalog has from a file or a stack.
  func configuredAPI(_ id: String) -> ConfiguredAPI?
  /// Whether a value has a secret of the node's configuration or environment in it.
  func isSecret(value: String) -> Bool
  func hasTrustStore(_ name: String) -> Bool
  /// Both as PEM.
  func generateClientCertificate(id: String, seconds: Int) throws -> (certificate: String, key: String)
  /// Why a text is not a resource policy; nil if it is one.
  func fault(inPolicy text: String) -> String?
  /// Why the settings of a stage are invalid. Empty if they are valid.
  func faults(in stage: ServedStage) -> [String]
  func faults(in plan: UsagePlan) -> [String]
  /// Why this node does not serve the stored state of a stage; nil if it does.
  func refusal(ofStage key: String) -> String?
  /// Parses AWS's CSV format for API keys.
  func parseKeys(_ csv: [UInt8], warnings: inout [String]) throws -> [ImportedKey]
  /// Nil if the plan has no quota for the key. Both have their names in the catalog.
  func usage(key: String, plan: String) -> QuotaUsage?
  /// Blocks until the other nodes have the extension.
  func extendQuota(key: String, plan: String, by units: UInt64) throws
  /// Runs a request through an API that is not deployed, and calls its backend. Blocks.
  func invoke(_ test: TestInvocation, by deployer: Deployer) throws -> TestInvocation.Outcome
}

/// An API that a configuration file defines. It is visible and read-only.
public struct ConfiguredAPI: Sendable {
  public var definition: APIDefinition
  public var deploymentID: String
  public var deployedAt: WallTime
  public var stages: [StageDefinition]

  public init(definition: APIDefinition, deploymentID: String, deployedAt: WallTime, stages: [StageDefinition]) {
    self.definition = definition
    self.deploymentID = deploymentID
    self.deployedAt = deployedAt
    self.stages = stages
  }
}

/// A row of a file in AWS's CSV format for API keys.
public struct ImportedKey: Sendable {
  /// Where the row begins, counted from 1.
  public let line: Int
  public var name: String
  public var value: String
  public var isEnabled: Bool
  public var plans: [String]
  public var description: String = ""

  public init(line: Int, name: String, value: String, isEnabled: Bool, plans: [String]) {
    (self.line, self.name, self.value, self.isEnabled, self.plans) = (line, name, value, isEnabled, plans)
  }
}

/// In the current period of a quota.
public struct QuotaUsage: Sendable {
  public var used: UInt64
  public var remaining: UInt64

  public init(used: UInt64, remaining: UInt64) {
    self.used = used
    self.remaining = remaining
  }
}

/// The request of `TestInvokeMethod` or `TestInvokeAuthorizer`.
public struct TestInvocation: Sendable {
  public struct Message: Sendable {
    public var fields: [(name: String, value: String)]
    public var body: [UInt8]

    public init(fields: [(name: String, value: String)], body: [UInt8]) {
      self.fields = fields
      self.body = body
    }
  }

  public struct Outcome: Sendable {
    public var requestID: String = ""
    public var pathParameters: [(name: String, value: String)] = []
    public var query: [(name: String, value: String)] = []
    /// Nil if nothing was sent to a backend.
    public var sent: (uri: String, message: Message)?
    public var received: (status: Int, milliseconds: UInt64, message: Message)?
    /// Why the gateway itself responded with an error.
    public var failure: String?
    public var status: Int = 500
    public var response: Message = Message(fields: [], body: [])

    public init() {}
  }

  public static let stageName: String = "test-invoke-stage"

  public let apiID: String
  /// Has only the tested method, without authorization.
  public let definition: APIDefinition
  public let stage: StageDefinition
  public let method: String
  /// Path and query, without the stage.
  public let target: String
  public let request: Message
  /// Set by `TestInvokeAuthorizer`. The method's integration names its function, and the outcome's status is 0, 401 or 500.
  public var authorizer: APIDefinition.Authorizer?
  public var clientCertificate: PEMCertificate?
}
