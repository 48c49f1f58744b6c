// The plug-ins of the Serverless Framework: those whose effect Tidegate has, and those that change nothing that it serves.
import Runtime

/// No plug-in is run. The tables omit the prefix `serverless-`.
struct ServerlessPlugins {
  private static let bundlers: [String] = ["esbuild", "webpack", "bundle", "plugin-typescript", "plugin-optimize"]
  private static let covered: [String] = [
    "wsgi", "python-requirements", "dotenv-plugin", "apigw-binary", "pseudo-parameters", "cf-vars", "iam-roles-per-function", "go-plugin",
    "go-build", "rust", "rust-plugin",
  ]
  /// Local emulators, test runners, documentation, and what concerns only the deployment or the monitoring at AWS.
  private static let harmless: Set<String> = Set(
    """
    offline localstack dynamodb dynamodb-local dynamodb-client s3-local prune-plugin prune-versions plugin-warmup plugin-tracing
    plugin-aws-alerts plugin-log-retention plugin-log-subscription plugin-lambda-insights plugin-resource-tagging plugin-split-stacks
    plugin-common-excludes plugin-include-dependencies plugin-canary-deployments deployment-bucket stack-output export-env export-outputs
    stack-termination-protection s3-remover s3-sync finch cloudfront-invalidate certificate-creator mocha-plugin jest-plugin
    openapi-documentation openapi-documenter better-credentials dynamodb-autoscaling analyze-bundle-plugin plugin-monorepo
    """.words(allowing: "-"))

  private var names: Set<String> = []
  private(set) var hasUnknown: Bool = false
  /// False if the plug-in is waived, so that a node can serve the functions without values for the state machines.
  private(set) var addsStateMachines: Bool = false

  var bundles: Bool { ServerlessPlugins.bundlers.contains(where: has) }

  /// The keys of a route that only describe it in a generated document.
  var routeKeys: [String] {
    let names: String = "summary description swaggerTags bodyType responseData responses consumes produces exclude headerParameters"
    return has("auto-swagger") ? names.words() + ["queryStringParameters"] : []
  }

  init(_ entries: [Node], in expansion: Expansion) {
    for entry in entries where !entry.isNull {
      let full: String = entry.text ?? "plugins"
      let name: String = full.after("serverless-") ?? ""
      names.insert(name)
      if name == "webpack" || name == "bundle" {
        expansion.warn(at: entry.origin, "\(full): the functions are bundled with esbuild, and webpack's configuration is not run")
      }
      if name == "step-functions", expansion[given: full] != "ignore" {
        addsStateMachines = true
        continue
      }
      let isHarmless: Bool = ServerlessPlugins.harmless.contains(name) || name.hasPrefix("offline-")
      guard !isHarmless, !(ServerlessPlugins.bundlers + ServerlessPlugins.covered).contains(name) else { continue }
      hasUnknown = true
      let effect: String =
        name == "package-external"
        ? "but `dev` and `build` give Python the folders in the list `custom.packageExternal.external`"
        : "so what it adds or protects is absent"
      expansion.reportUnsupported(full, at: entry.origin, "the plug-in \(Shown.text(full)) is not run, \(effect)")
    }
  }

  func has(_ name: String) -> Bool { names.contains(name) }

  /// Two plug-ins let `#{AWS::Region}` stand for a variable of `Fn::Sub` in any string.
  func replacingPseudoParameters(in node: Node, isSubstituted: Bool = false) -> Node {
    guard has("pseudo-parameters") || has("cf-vars") else { return node }
    guard let text = node.string else {
      return node.mapChildren { replacingPseudoParameters(in: $1, isSubstituted: $0 == "Fn::Sub" || isSubstituted && node.isList) }
    }
    let replaced: Node = Node(text.replacingSpans("#{", "}") { "${\($0)}" }, at: node.origin)
    return replaced.string == text || isSubstituted ? replaced : Node(members: [("Fn::Sub", replaced)], at: node.origin)
  }
}
