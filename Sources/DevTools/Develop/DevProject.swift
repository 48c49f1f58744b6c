// Reads the file that `tidegate dev` serves, and generates the node's configuration for it.
import APIModel
import CloudFormation
import Config
import Foundation
import Gateway
import Node
import Runtime

/// One reading of the user's template or document.
struct DevProject {
  /// What the configuration is called in messages.
  static let configurationName: String = "tidegate dev"

  /// The files and code folders that the project consists of. It is filled as far as reading got.
  private(set) var paths: [String] = []
  /// Missing values and unsupported features. The routes that need them answer 501.
  private(set) var notices: [String] = []
  private(set) var serviceResources: [ServiceResource] = []
  private(set) var faults: [String] = []
  private(set) var configuration: [UInt8] = []

  /// The ids of the APIs, in the order of their ports.
  private(set) var apis: [String] = []

  /// - Parameter earlier: the `apis` of the previous reading. They keep their order, so that adding an API moves none to another port.
  init(_ options: DevOptions, adminToken: String, earlier: [String]) {
    do throws(DefinitionFileFault) {
      paths = [options.file ?? ""]
      let file: String = try TemplateFile.locate(options.file ?? "")
      paths = [file]
      let root: JSONValue = try DefinitionFile.document(try DefinitionFile.bytes(of: file), file: file).root
      guard root["listeners"] == nil else {
        throw DefinitionFileFault(file: file, position: nil, reason: "is a node's configuration; serve it with `tidegate run --config`")
      }
      let served: Served = StackDefinition.isTemplate(root) ? try stack(file, options) : try document(file, options)
      apis = earlier.filter(served.apis.contains) + served.apis.filter { !earlier.contains($0) }
      let node: JSONValue = node(options, apis: apis, adminToken: adminToken).setting("functions", functions(options))
      configuration = Array(node.setting(served.key, [served.entry]).literalConfigurationText.utf8)
    } catch { faults.append(error.description) }
  }

  /// An entry of `stacks` or `apis`, and the ids of its APIs.
  private typealias Served = (key: String, entry: JSONValue, apis: [String])

  private mutating func stack(_ file: String, _ options: DevOptions) throws(DefinitionFileFault) -> Served {
    let settings: Configuration.Stack = options.project.stack(template: file)
    let stack = try ExpandedStack(settings, region: options.project.region, account: ExecuteAPISettings().account)
    paths += stack.definition.files
    serviceResources = stack.definition.serviceResources
    for function in stack.definition.functions.map(\.definition) {
      for case .path(let path) in (function.code.map { [$0] } ?? []) + function.layers { paths.append(path) }
    }
    notices = stack.definition.findings.compactMap(DevProject.notice)
    let stages: [String] = stack.definition.apis.flatMap { $0.stages.map(\.name) }
    if let stage = options.stage, !stages.contains(stage), !stages.isEmpty {
      faults.append("--stage \(Shown.text(stage)): no API of \(file) has this stage; the stages are \(stages.joined(separator: ", "))")
    }
    let functions: [JSONMember] = settings.functions.sorted { $0.key < $1.key }.map { id, function in
      let entry: JSONValue = JSONValue.object([]).setting("code", function.code.map { .string($0) })
      return JSONMember(id, entry.setting("command", function.command.map { .array($0.map { .string($0) }) }))
    }
    let entry: JSONValue = [
      "template": .string(file), "name": .string(settings.name), "parameters": JSONValue(texts: settings.parameters),
      "values": JSONValue(texts: settings.values), "functions": .object(functions),
    ]
    return ("stacks", entry, stack.definition.apis.map(\.id))
  }

  private mutating func document(_ file: String, _ options: DevOptions) throws(DefinitionFileFault) -> Served {
    var inputs = TemplateInputs(stackName: "dev")
    (inputs.region, inputs.values) = (options.project.region, options.project.values)
    inputs.addFunctionNames(options.functions.keys)
    let loaded: LoadedDocument = try DefinitionFile.loadForServing(file, inputs: inputs)
    paths += loaded.files
    notices = loaded.findings.compactMap(DevProject.notice)
    let flavour: APISettings.Flavour? = options.flavour.flatMap(APISettings.Flavour.init)
    let isHTTP: Bool = DefinitionFile.imported(loaded.document, bytes: [], flavour, .ignore).imported.definition?.kind == .http
    let stage = JSONMember(options.stage ?? (isHTTP ? "$default" : "dev"), ["variables": JSONValue(texts: options.variables)])
    let entry: JSONValue = [
      "openapi": .string(file), "id": "dev", "values": JSONValue(texts: options.project.values), "stages": .object([stage]),
    ]
    return ("apis", entry.setting("protocol", options.flavour.map { .string($0) }), ["dev"])
  }

  /// The functions of `--function NAME=FOLDER/MODULE.HANDLER`. The module's file extension tells the runtime.
  private mutating func functions(_ options: DevOptions) -> JSONValue {
    var members: [JSONMember] = []
    for (name, place) in options.functions.sorted(by: { $0.key < $1.key }) {
      let slash: String.Index? = place.lastIndex(of: "/")
      let folder: String = slash.map { String(place[...$0]) } ?? "./"
      let handler = String(slash.map { place[$0...].dropFirst() } ?? place[...])
      let module: String = folder + handler.prefix { $0 != "." }
      let runtimes: [(suffix: String, runtime: String)] = [(".js", "nodejs"), (".mjs", "nodejs"), (".cjs", "nodejs"), (".py", "python3")]
      paths.append(folder)
      guard let runtime = runtimes.first(where: { access(module + $0.suffix, F_OK) == 0 })?.runtime else {
        faults.append("--function \(Shown.text(name)): found no \(Shown.text(module)).js, .mjs, .cjs or .py; write FOLDER/MODULE.HANDLER")
        continue
      }
      members.append(
        JSONMember(
          name, ["runtime": .string(runtime), "code": .string(folder), "handler": .string(handler), "timeout": "30s", "memory": "1GiB"]))
    }
    return .object(members)
  }

  private func node(_ options: DevOptions, apis: [String], adminToken: String) -> JSONValue {
    let first: HostPort = (try? HostPort.parse(options.listen, portMin: 0)) ?? HostPort(host: "127.0.0.1", port: 3000)
    var listeners: [JSONValue] = apis.enumerated().map { index, api in
      ["address": .string(HostPort(host: first.host, port: first.port &+ UInt16(clamping: index)).description), "api": .string(api)]
    }
    var admin: JSONValue = ["listen": .string("127.0.0.1:\(options.adminPort)"), "token": .string(adminToken)]
    if apis.isEmpty {
      // Only the Lambda API can call the functions then. A node needs a listener all the same.
      listeners = [["address": .string(first.description)]]
      admin = admin.setting("access_keys", ["dev": .string(adminToken)]).setting("deployers", ["dev"])
        .setting("permissions", ["dev": ["functions": ["*"]]])
    }
    return [
      "node": ["name": "dev", "data": .string(options.dataFolder), "workers": 1, "drain": "2s"], "listeners": .array(listeners),
      "admin": admin, "function_host": ["isolation": "none"],
      "execute_api": ["region": .string(options.project.region)], "log": ["level": "error"],
      "iam": ["users": ["dev": ["policies": ["AdministratorAccess"], "access_keys": [["id": "test", "secret": "test"]]]]],
    ]
  }

  /// A finding that does not stop `tidegate dev`, with the option that resolves it.
  static func notice(_ finding: TemplateFinding) -> String? {
    switch finding.kind {
    case .error, .warning: return nil
    case .unsupported: return "not supported: \(finding)"
    case .missing: return "missing: " + DevelopmentMode.naming(optionIn: finding.description)
    }
  }
}

extension JSONValue {
  fileprivate init(texts: [String: String]) {
    self = .object(texts.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) })
  }
}
