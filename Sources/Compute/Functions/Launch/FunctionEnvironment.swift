// The environment variables of a function: Lambda's defaults, the node's, the function's own, and the reserved ones.
import APIModel
import Glibc

/// Collects the variables that all processes of a function share.
struct FunctionEnvironment {
  /// Set for each process or call, or for features of Lambda that would confuse a runtime client here.
  private static let withheld: Set<String> = [
    "AWS_LAMBDA_RUNTIME_API", "AWS_LAMBDA_LOG_STREAM_NAME", "AWS_LAMBDA_MAX_CONCURRENCY", "_X_AMZN_TRACE_ID", "_LAMBDA_TELEMETRY_LOG_FD",
  ]

  /// Lambda's locale if the host has it. A locale that is not installed makes `setlocale` fail.
  private static let locale: String = {
    guard let found = newlocale(1 << LC_CTYPE, "en_US.UTF-8", nil) else { return "C.UTF-8" }
    freelocale(found)
    return "en_US.UTF-8"
  }()

  /// The node's and the function's variables override these.
  var defaults: [String: String]
  /// Nothing overrides these.
  var reserved: [String: String]
  private let custom: [String: String]

  init(_ definition: FunctionDefinition, layout: FunctionLayout, options: FunctionHostOptions) throws(FunctionError) {
    custom = options.environment.merging(definition.environment) { $1 }
    for (name, value) in custom.sorted(by: <) {
      let isWord: Bool = name.unicodeScalars.allSatisfy { $0.isASCII && ($0 == "_" || Character($0).isLetter || Character($0).isNumber) }
      guard isWord, name.first?.isNumber == false else {
        throw FunctionError("\(name.debugDescription) is not a valid environment variable name; use letters, digits and underscores")
      }
      guard !value.utf8.contains(0) else { throw FunctionError("the environment variable \(name) contains a NUL character; remove it") }
    }
    defaults = [
      "AWS_REGION": options.region, "AWS_DEFAULT_REGION": options.region, "LANG": FunctionEnvironment.locale, "TZ": ":UTC",
      "AWS_XRAY_CONTEXT_MISSING": "LOG_ERROR",
      // Without this, an AWS SDK in the function would use the instance role of the node.
      "AWS_EC2_METADATA_DISABLED": "true",
      "PATH": (["/usr/local/bin", "/usr/bin", "/bin"] + layout.inLayers("bin")).joined(separator: ":"),
    ]
    let libraries: [String] = (layout.task.map { [$0, $0 + "/lib"] } ?? []) + layout.inLayers("lib")
    if !libraries.isEmpty { defaults["LD_LIBRARY_PATH"] = libraries.joined(separator: ":") }
    if definition.logFormat == .json {
      (defaults["AWS_LAMBDA_LOG_FORMAT"], defaults["AWS_LAMBDA_LOG_LEVEL"]) = ("JSON", definition.applicationLogLevel ?? "INFO")
    }
    reserved = [
      "AWS_LAMBDA_FUNCTION_NAME": definition.name, "AWS_LAMBDA_FUNCTION_VERSION": definition.version,
      "AWS_LAMBDA_FUNCTION_MEMORY_SIZE": String(definition.memoryBytes >> 20), "AWS_LAMBDA_INITIALIZATION_TYPE": "on-demand",
      "AWS_LAMBDA_LOG_GROUP_NAME": "/aws/lambda/\(definition.name)", "LAMBDA_RUNTIME_DIR": layout.runtime,
    ]
    reserved["LAMBDA_TASK_ROOT"] = layout.task
    // Without the sandbox, a handler such as /opt/nodejs/wrapper.handler is somewhere else.
    reserved["_HANDLER"] = definition.handler.map { handler in
      guard handler.hasPrefix("/"), let folder = layout.locate(Files.parent(handler) + "/") else { return handler }
      return folder.function + Files.name(handler)
    }
    if let runtime = definition.runtime, !runtime.hasPrefix("provided") { reserved["AWS_EXECUTION_ENV"] = "AWS_Lambda_" + runtime }
  }

  /// The reserved names that the node or the function tried to set.
  var ignoredNames: [String] { custom.keys.filter { reserved[$0] != nil || FunctionEnvironment.withheld.contains($0) }.sorted() }

  var variables: [String: String] {
    var all: [String: String] = defaults.merging(custom.filter { !FunctionEnvironment.withheld.contains($0.key) }) { $1 }.merging(reserved)
    { $1 }
    // `tidegate dev` adds a folder without replacing the others.
    if let first = all.removeValue(forKey: "TIDEGATE_PYTHON_PATH") {
      all["PYTHONPATH"] = first + (all["PYTHONPATH"].map { ":" + $0 } ?? "")
    }
    return all
  }
}
