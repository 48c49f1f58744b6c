// Everything that expanding a template needs from the user and from the file system.
import APIModel
import Runtime

/// The inputs of a template, or of an OpenAPI document with intrinsic functions or placeholders.
public struct TemplateInputs {
  /// The outcome of reading a file that a template refers to.
  public enum File {
    /// YAML's short tags are already converted to their long form: `!Ref A` is `{"Ref": "A"}`.
    case document(DefinitionDocument)
    case absent
    case invalid(reason: String)
  }

  public var stackName: String
  public var region: String = "us-east-1"
  public var account: String = "000000000000"
  /// Values for the template's `Parameters`.
  public var parameters: [String: String] = [:]
  /// Values by the name under which they are reported as missing: `OrdersTable`, `OrdersTable.Arn`, an import, a placeholder.
  public var values: [String: String] = [:]
  /// What other stacks export, for `Fn::ImportValue`. `values` takes precedence.
  public var exports: [String: String] = [:]
  /// Other stacks' outputs by `STACK.OUTPUT`, for `Fn::GetStackOutput`. `values` takes precedence.
  public var stackOutputs: [String: String] = [:]
  /// By a function's logical id: the folder or zip file that replaces the code location in the template.
  public var code: [String: String] = [:]
  /// By a function's logical id.
  public var built: [String: BuiltFunction] = [:]
  /// By a function's logical id: the command that starts a function whose runtime is not built in.
  public var commands: [String: [String]] = [:]
  /// The template came through CloudFormation's API. Its code and documents are then addresses in S3, which `read` and `exists` get as
  /// they are written. Functions without a name are named after the stack too, and the result has an outline.
  public var isUploaded: Bool = false
  /// Where the images of an uploaded template may be.
  public var registries: [ImageRegistry] = []
  /// Whether a file's queues, streams and schedules call its functions. Those of an uploaded template always do.
  public var startsTriggers: Bool = false
  /// The logical ids of the resources and SAM events that exist elsewhere.
  public var boundIDs: Set<String> = []
  public var takesInventory: Bool = false
  /// Fills `StackDefinition.outline` for a file too. Values that only the outline lacks are no findings.
  public var takesOutline: Bool = false
  /// By logical id: the ids of APIs, keys and plans that exist.
  public var physicalIDs: [String: String] = [:]
  /// By logical id: the ARNs of roles that exist at AWS.
  public var roleARNs: [String: String] = [:]
  /// Whether the deployer of an uploaded template may have a companion stack.
  public var hasCompanion: Bool = false
  /// Set if that stack also gets the template's roles.
  public var companionRoles: CompanionRoles?
  /// Whether that stack gets copies of the functions that its resources call.
  public var copiesFunctions: Bool = false
  /// The resources that the result lists for a companion stack. References to them stay unresolved, so the rest cannot be served.
  public var companionIDs: Set<String> = []
  /// The alarms that the companion stack creates with all their properties.
  public var companionAlarmIDs: Set<String> = []
  /// The values that must not appear in a companion's template.
  public var secrets: [String] = []
  /// Reads and parses a YAML or JSON file.
  public var read: (_ path: String) -> File
  /// Reads a file as text. Nil if it cannot be read.
  public var readText: (_ path: String) -> String? = { _ in nil }
  /// For `${env:NAME}` in a `serverless.yml`. A node leaves it empty, because its own variables are no business of an application.
  public var environment: [String: String] = [:]
  /// The URL at which an API is served, for `ApiEndpoint`.
  public var apiAddress: (_ id: String, _ isWebSocket: Bool) -> String? = { _, _ in nil }
  /// Replaces AWS's host names of the cluster's APIs in a property, or in a function's variable.
  public var servedText: (_ text: String, _ isVariable: Bool) -> String = { text, _ in text }
  /// Resolves a reference such as `secretsmanager:NAME` in a function's variables.
  public var secretValue: ((_ reference: String) -> String)?
  /// Looks up a name in Parameter Store.
  public var storedParameter: (_ name: String) -> String? = { _ in nil }
  /// Whether a file or folder exists.
  public var exists: (_ path: String) -> Bool
  /// Why the policy of a role cannot be enforced, with the path to the cause. Nil if it can.
  public var checkPolicy: (JSONValue) -> (path: [String], message: String)? = { _ in nil }
  /// Returns why the gateway cannot write an access log format.
  public var checkLogFormat: (String) -> String? = { _ in nil }
  public var checkWAFPatterns: (WAFResource) throws(WAFError) -> Void = { _ in }
  public var reviewWebACL: (WebACLBundle) -> WebACLReview = { _ in WebACLReview() }
  /// Finds what a file's WAF resources refer to outside the template.
  public var configuredWAFResource: WebACLBundle.Lookup = { _, _ in nil }

  public init(stackName: String, read: @escaping (String) -> File, exists: @escaping (String) -> Bool) {
    self.stackName = stackName
    self.read = read
    self.exists = exists
  }
}
