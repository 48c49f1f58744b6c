// The keys of a `serverless.yml`, so that a misspelled or misplaced one is never skipped unnoticed.
import Runtime

struct ServerlessKeys {
  /// The keys of one map: those that are read, and those that concern only the deployment to AWS.
  struct Section: Sendable {
    let names: [String]
    /// Whether every key of it protects something.
    var isClosed: Bool = false

    init(_ names: String, isClosed: Bool = false) { (self.names, self.isClosed) = (names.words(), isClosed) }

    static let empty: Section = Section("")
    static let packaging: Section = Section("patterns include exclude individually artifact excludeDevDependencies path disable")
    static let service: Section = Section(
      """
      service provider functions layers resources plugins custom package params stages build useDotenv frameworkVersion org app tenant
      console dashboard outputs licenseKey projectDir configValidationMode deprecationNotificationMode disabledDeprecations
      variablesResolutionMode unresolvedVariablesNotificationMode
      """)
    static let provider: Section = Section(
      """
      name runtime stage region stackName apiName websocketsApiName websocketsApiRouteSelectionExpression websocketsDescription websocket
      memorySize timeout environment layers role iam iamRoleStatements iamManagedPolicies rolePermissionsBoundary apiGateway httpApi apiKeys
      usagePlan resourcePolicy endpointType vpcEndpointIds logs stackParameters profile architecture tags stackTags stackPolicy tracing vpc
      deploymentBucket deploymentPrefix deploymentMethod cfnRole versionFunctions lambdaHashingVersion logRetentionInDays ecr kmsKeyArn s3
      logDataProtectionPolicy notificationArns rollbackConfiguration disableRollback runtimeManagement eventBridge kinesis alb cloudFront
      variableSyntax
      """)
    static let function: Section = Section(
      """
      handler image name runtime memorySize timeout ephemeralStorageSize environment layers events role package module url httpApi condition
      reservedConcurrency provisionedConcurrency iamRoleStatements iamRoleStatementsInherit iamRoleStatementsName logs description tags vpc
      architecture tracing kmsKeyArn awsKmsKeyArn dependsOn disableLogs logRetentionInDays logDataProtectionPolicy versionFunction snapStart
      runtimeManagement capacityProvider warmup alarms deploymentSettings destinations onError maximumEventAge maximumRetryAttempts
      """)
  }

  private static let protections: [String] = [
    "authorizer", "authorizers", "private", "scopes", "resourcePolicy", "apiKeys", "usagePlan", "endpointType", "disableDefaultEndpoint",
    "schemas", "throttle", "quota",
  ]

  let expansion: Expansion
  /// A key that only sounds like a protection may then belong to a plug-in, which is reported by itself.
  let hasUnknownPlugins: Bool
  /// Those that a listed plug-in reads in a route. That plug-in has its own warning.
  let documentationKeys: [String]

  /// Warns of unknown keys.
  /// - Returns: doubts if the map is unresolved, or if an unknown key could be a protection.
  func check(_ map: Node, as section: Section) -> [String] {
    guard map.isMap || map.isNull else {
      guard map.unresolved.isEmpty else { return map.unresolved }
      // A comma is part of a plain value in YAML.
      let slip: String = ["true,", "false,"].contains(map.text ?? "") ? "; if `true` or `false` is meant, remove the comma" : ""
      return [expansion.mistake(at: map.origin, "\(place(map)) must be a map\(slip)")]
    }
    var doubts: [String] = duplicates(in: map)
    for (name, value) in map.members where !section.names.contains(name) && expansion.charge(16_384, at: value.origin) {
      let hint: String = NearMiss.nearest(to: name, among: section.names).map { " (did you mean `\($0)`?)" } ?? ""
      // The result of a serverless.ts has no lines, so only the path shows where the key is.
      let path: String = (value.origin?.pointer.tokens ?? []).dropLast().suffix(6).joined(separator: ".")
      let parent: String = path.isEmpty ? "this place" : "`\(Shown.text(path))`"
      let message: String = "`\(Shown.text(name))` is not a key that Tidegate reads in \(parent)\(hint)"
      let isLikeOne: Bool =
        section.isClosed || ServerlessKeys.protections.contains(name)
        || NearMiss.nearest(to: name, among: ServerlessKeys.protections) != nil
        || !hasUnknownPlugins && ProtectionSigns.suggestsProtection(name)
      // A map at the top of the file that resembles no section is a common place for YAML anchors.
      let isFree: Bool =
        hint.isEmpty && (hasUnknownPlugins || value.origin?.pointer.tokens.count == 1 && !Section.provider.names.contains(name))
      if isLikeOne && !ProtectionSigns.isOff(value) || !isFree && holdsProtection(value) {
        doubts += expansion.unenforced(name, at: value.origin, message)
      } else if !documentationKeys.contains(name) || !["http", "httpApi"].contains(where: path.hasSuffix) {
        let isEvent: Bool = section.names.isEmpty && ["schedule", "sqs", "sns", "s3", "stream", "http", "httpApi"].contains(name)
        expansion.warn(at: value.origin, message + "; it is ignored" + (isEvent ? ", so give that event its own list item" : ""))
      }
    }
    return doubts
  }

  /// For an event that is skipped: a wider route could answer in its place, without its protection.
  func strayProtections(in event: Node) -> [String] {
    guard let type = event.members.first?.name, holdsProtection(event) else { return [] }
    return expansion.unenforced(type, at: event.origin, "`\(Shown.text(type))` is not an event of an API, but it has a protection")
  }

  func duplicates(in map: Node) -> [String] {
    var seen: Set<String> = []
    return map.members.filter { !seen.insert($0.name).inserted }.map {
      let step: String = $0.value.isMap ? "merge the two into one" : "remove one"
      return expansion.mistake(at: $0.value.origin, "`\(Shown.text($0.name))` appears twice; \(step)")
    }
  }

  func holdsProtection(_ value: Node) -> Bool {
    var isFound: Bool = false
    value.visit { node in
      isFound = isFound || node.members.contains { ServerlessKeys.protections.contains($0.name) && !ProtectionSigns.isOff($0.value) }
    }
    return isFound
  }

  private func place(_ node: Node) -> String { "`\(Shown.text(node.origin?.pointer.tokens.suffix(6).joined(separator: ".") ?? "it"))`" }
}
