// Owns one operation of a stage, compiled: what is asked of a request, what is sent to the backend, and what is made of its answer.
import APIModel
import VTL

/// A method of a REST API's resource, a route of an HTTP API, or an entry of a plain route.
public final class OperationPlan: Sendable {
  /// `GET /pets/{id}`, or a route's key.
  public let name: String
  public let summary: RouteSummary
  /// `/pets/{id}`; empty for `$default`.
  let resourcePath: [UInt8]
  let resourceID: [UInt8]
  let validator: RequestValidator?
  /// Nil for a plain route that calls no function.
  public let integration: IntegrationPlan?
  public let admission: AdmissionRules
  public let access: AccessRules
  /// Whether callers sign their requests with IAM credentials.
  let verifiesSignature: Bool
  /// Takes its requests over in the place of the mappings and the integration.
  let handler: (any RouteHandlerPlan)?
  /// Whether its requests are counted by themselves; nil: as the node counts others.
  let isDetailed: Bool?
  /// Nil: nothing is written of how its requests were carried out.
  let execution: ExecutionLogging?
  let caching: StageCachingPlan?
  /// Nil also where the stage's own cache keeps its responses.
  let backendCaching: BackendCaching?
  /// Seconds for which responses are kept; 0: none are.
  public var cacheSeconds: Int64 { caching?.settings.seconds ?? 0 }

  init(
    name: String, summary: RouteSummary, resourcePath: String, resourceID: String, validator: RequestValidator?,
    integration: IntegrationPlan?,
    admission: AdmissionRules, isDetailed: Bool?, execution: ExecutionLogging?, caching: StageCachingPlan?, backendCaching: BackendCaching?,
    access: AccessRules = AccessRules(), handler: (any RouteHandlerPlan)? = nil
  ) {
    self.access = access
    verifiesSignature = access.authorizers.contains { $0 is SignatureCheck.Plan }
    self.handler = handler
    self.name = name
    self.summary = summary
    self.resourcePath = Array(resourcePath.utf8)
    self.resourceID = Array(resourceID.utf8)
    self.validator = validator
    self.integration = integration
    self.admission = admission
    self.isDetailed = isDetailed
    self.execution = execution
    self.caching = caching
    self.backendCaching = backendCaching
  }
}

/// An integration, compiled.
public final class IntegrationPlan: Sendable {
  /// Where requests go, and which part of the URI says so.
  struct Target: Sendable {
    /// The index among the stage's backends.
    var backend: Int
    /// What `Host` says.
    var authority: [UInt8]
    /// The bytes of the URI before its path.
    var originCount: Int
  }

  public let kind: IntegrationKind
  /// An HTTP API's, and maps bodies and responses as a REST API's does, which AWS has not.
  let isMapped: Bool
  /// Nil for the client's.
  let method: [UInt8]?
  let uri: IntegrationURI?
  /// Nil for a mock, and where the stage's variables make no address of the URI: such a request fails with 500 (recorded).
  let target: Target?
  /// Nil unless a function is called. Also nil if the stage's variables make its name invalid.
  public let function: FunctionPlan?
  /// Nil unless an AWS service is called. Also nil if the stage's variables make its URI invalid.
  public let service: ServicePlan?
  /// Nanoseconds for the whole request to the backend.
  public let timeout: UInt64
  /// `responseTransferMode: STREAM`: nothing of the response is held back.
  let isStreamed: Bool
  let parameters: ParameterMap
  let changes: ChangeMap
  let templates: TemplateTable
  let rendered: [Template]
  let passthrough: PassthroughBehavior
  let contentHandling: ContentHandling?
  let selector: ResponseSelector?
  let responses: [IntegrationResponsePlan]
  /// HTTP APIs: by the backend's status.
  let responseChanges: [(status: Int, changes: ChangeMap)]
  /// Whether header fields of the backend's response pass, or are mapped.
  let readsFields: Bool

  var callsFunction: Bool { kind.isService && service == nil }

  var mapsResponses: Bool { isMapped && !responses.isEmpty }

  /// The index among the stage's backends; nil where nothing is sent.
  public var backend: Int? { target?.backend }

  init(
    kind: IntegrationKind, isMapped: Bool, method: String?, uri: IntegrationURI?, target: Target?, function: FunctionPlan?, timeout: UInt64,
    isStreamed: Bool, parameters: ParameterMap,
    changes: ChangeMap, templates: TemplateTable, rendered: [Template], passthrough: PassthroughBehavior,
    contentHandling: ContentHandling?, selector: ResponseSelector?, responses: [IntegrationResponsePlan],
    responseChanges: [(status: Int, changes: ChangeMap)], service: ServicePlan? = nil
  ) {
    self.kind = kind
    self.isMapped = isMapped
    self.method = method.map { Array($0.utf8) }
    self.uri = uri
    self.target = target
    self.function = function
    self.service = service
    self.timeout = timeout
    self.isStreamed = isStreamed
    self.parameters = parameters
    self.changes = changes
    self.templates = templates
    self.rendered = rendered
    self.passthrough = passthrough
    self.contentHandling = contentHandling
    self.selector = selector
    self.responses = responses
    readsFields = kind.isProxy || service?.service.isS3 ?? false || responses.contains { !$0.parameters.isEmpty }
    self.responseChanges = responseChanges
  }
}

/// An integration response, compiled.
final class IntegrationResponsePlan: Sendable {
  let status: Int
  let parameters: ParameterMap
  let templates: TemplateTable
  let mediaTypes: [[UInt8]]
  let rendered: [Template]
  let contentHandling: ContentHandling?
  /// It says a status and nothing else, as most do.
  let isPlain: Bool

  init(
    status: Int, parameters: ParameterMap, templates: TemplateTable, mediaTypes: [[UInt8]], rendered: [Template],
    contentHandling: ContentHandling?
  ) {
    self.status = status
    self.parameters = parameters
    self.templates = templates
    self.mediaTypes = mediaTypes
    isPlain = parameters.isEmpty && mediaTypes.isEmpty && contentHandling == nil
    self.rendered = rendered
    self.contentHandling = contentHandling
  }
}
