// The result of expanding a template: its APIs and functions as plain values, and what could not be resolved.
import APIModel
import Runtime

/// The parts of a CloudFormation stack that a gateway serves. Text may contain `MissingValue` markers.
public struct StackDefinition: Sendable {
  public struct API: Sendable {
    /// A route of a WebSocket API.
    public struct WebSocketRoute: Hashable, Sendable {
      /// For example `$connect` or `sendMessage`.
      public var key: String
      /// As AWS writes it, for example `AWS_PROXY` or `MOCK`. Nil if the route has no integration.
      public var integrationType: String?
      public var integrationURI: String?
      /// `NONE`, `AWS_IAM` or `CUSTOM`.
      public var authorization: String
    }

    /// In a nested stack, prefixed with the logical id of that stack and a dot.
    public var logicalID: String
    public var name: String
    /// What `Ref` returns: ten characters, derived from the stack's name and the logical id.
    public var id: String
    public var kind: APISettings.Flavour
    /// The API as an OpenAPI document without intrinsic functions. Its positions point into the user's file.
    public var document: DefinitionDocument
    /// At least one: an API without a stage in the template has a default stage.
    public var stages: [StageProperties]
    /// How the base path of the document is imported.
    public var basePath: DefinitionImportOptions.BasePath
    /// The routes of a WebSocket API as the template states them, for reports.
    public var webSocketRoutes: [WebSocketRoute] = []

    /// The logical id of an API in a template that only adds routes to it.
    public static func externalName(of id: String) -> String { "ExternalApi" + Resource.physicalID(of: id).prefix(4) }
  }

  public struct Function: Sendable {
    public var logicalID: String
    /// Its name is `FunctionName`, or else the logical id. Paths are resolved against the folder of the template.
    public var definition: FunctionDefinition
    /// Why the function cannot run, for example because its code is in S3. Empty if it can.
    public var blockers: [String]
    /// The same reasons, with the option that supplies a missing value in place of a line of the configuration.
    public var commandLineBlockers: [String]
  }

  public struct Key: Hashable, Sendable {
    public var name: String
    public var value: String
    public var isEnabled: Bool
    /// Names from `StackDefinition.plans`.
    public var plans: [String]
    /// The plans that the stack does not create, as the template refers to them.
    public var foreignPlans: [String]
  }

  public var apis: [API] = []
  public var addedRoutes: [AddedRoutes] = []
  public var functions: [Function] = []
  /// Unless the template is uploaded, each is also one of `apis`.
  public var functionURLs: [StackFunctionURL] = []
  public var triggers: [FunctionTrigger] = []
  public var firewall: StackFirewall = StackFirewall()
  public var serviceResources: [ServiceResource] = []
  /// One for each function, also for those that are skipped because they lack a value.
  public var recipes: [BuildRecipe] = []
  /// Empty if the template is uploaded.
  public var logGroups: [LogGroupDefinition] = []
  public var keys: [Key] = []
  /// Plans and domains name APIs by their ids. An API may be outside the stack.
  public var plans: [PlanProperties] = []
  public var domains: [DomainDefinition] = []
  /// By the name of a key or a plan: its `Name` or `UsagePlanName`, if it has one.
  public var displayNames: [String: String] = [:]
  /// The host names that the stack maps and does not declare. Their mutual TLS is for another stack to decide.
  public var borrowedHosts: [String] = []
  /// Empty unless `TemplateInputs.isUploaded` or `takesOutline`.
  public var outline: StackOutline = StackOutline()
  /// Empty unless `TemplateInputs.takesInventory`.
  public var inventory: StackInventory = StackInventory()
  /// Those of `TemplateInputs.companionIDs`.
  public var companionResources: [CompanionResource] = []
  /// The entries that `values` lacked, also those that nothing turned out to need.
  public var missingNames: [String] = []
  /// The names in `TemplateInputs.values` that were not read and that belong to no resource.
  public var unusedValues: Set<String> = []
  public var findings: [TemplateFinding] = []
  /// Every file that was read or looked for, so that `tidegate dev` can watch them.
  public var files: [String] = []

  public init() {}
}

/// Something that the expansion of a template or the resolution of a document has to report.
public struct TemplateFinding: Hashable, Sendable, CustomStringConvertible {
  public enum Kind: Hashable, Sendable {
    /// A value or a file that the user must supply. `line` is the line to add to tidegate.yaml, if a line helps.
    case missing(name: String, line: ConfigurationLine?)
    /// A feature that this build cannot serve.
    case unsupported
    case warning
    /// The file itself is wrong.
    case error
  }

  /// Identifies the findings that some callers treat specially.
  public enum Topic: Hashable, Sendable {
    /// The logical ids of resources that are skipped, because they are not part of an API.
    case unusedResources([String])
    /// Resources that are skipped, because their condition is false.
    case disabledResources
    /// A function that cannot run and that no API calls.
    case skippedFunction(logicalID: String)
    /// The function with this logical id runs without a layer that is stored at AWS.
    case absentLayer(function: String)
    case apiKeyValue
    /// The input already contains the marker of this missing value.
    case reservedMarker(name: String)
  }

  public var kind: Kind
  public var topic: Topic?
  public var file: String
  public var position: DocumentPosition?
  public var message: String
  /// The message for `tidegate dev`, which names an option in place of a line of the configuration. Nil if it is the same.
  public var commandLineMessage: String?
  /// For a missing value: the message without the advice. Nil if the message has no advice.
  public var cause: String?
  /// Whether it is an error in a function or a trigger that no route needs.
  public var sparesRoutes: Bool = false

  public var stopsDevelopment: Bool { kind == .error && !sparesRoutes }

  public init(_ kind: Kind, file: String, position: DocumentPosition?, message: String, commandLineMessage: String? = nil) {
    self.kind = kind
    self.file = file
    self.position = position
    self.message = message
    self.commandLineMessage = commandLineMessage
  }

  public var description: String { located(message) }
  public var commandLineDescription: String { located(commandLineMessage ?? message) }
  public var descriptionWithoutAdvice: String { located(cause ?? message) }

  public var listsSkippedResources: Bool {
    switch topic {
    case .unusedResources, .disabledResources: true
    case .skippedFunction, .absentLayer, .apiKeyValue, .reservedMarker, nil: false
    }
  }

  private func located(_ text: String) -> String { file + (position.map { ":\($0.line):\($0.column)" } ?? "") + ": " + text }
}
