// Resolves the variables of a `serverless.yml`. A value that cannot be had becomes a marker, as in a template.
import Runtime

/// Values are resolved when they are first needed, so a file may refer to any part of itself.
final class ServerlessVariables {
  /// The values of all other sources are stored at AWS or elsewhere, so the user supplies them.
  private static let localSources: Set<String> = ["self", "opt", "param", "env", "sls", "aws", "file", "strToBool"]

  private let expansion: Expansion
  private let root: Node
  private let hasDoubleBraces: Bool
  /// By file and path.
  private var resolved: [[String]: Node] = [:]
  private var pending: Set<[String]> = []
  private(set) var dotEnv: OrderedMap<String> = OrderedMap()
  /// The entries of `TemplateInputs.parameters` and `.environment` that were looked for.
  private(set) var parameterNames: Set<String> = ["stage", "region"]
  private(set) var environmentNames: Set<String> = []

  init(_ expansion: Expansion) {
    (self.expansion, root) = (expansion, expansion.tree(of: expansion.source))
    let syntax: Node = root["provider"]["variableSyntax"]
    let pattern: String = (syntax.string ?? "${(").replacingAll("\\", with: "")
    hasDoubleBraces = pattern.hasPrefix("${{(")
    if !hasDoubleBraces, !pattern.hasPrefix("${(") {
      expansion.warn(at: syntax.origin, "this `variableSyntax` is not supported; remove it, and write each variable as ${...}")
    }
    readDotEnv()
  }

  private func split(_ text: String) -> [VariableSyntax.Part]? { VariableSyntax.parts(of: text, hasDoubleBraces: hasDoubleBraces) }

  var stage: String { expansion.inputs.parameters["stage"] ?? self["provider", "stage"].knownText ?? "dev" }
  /// The region that the file asks for. Variables give the region in which the stack is served.
  var declaredRegion: String? { expansion.inputs.parameters["region"] ?? self["provider", "region"].knownText }
  var service: String { self["service"].knownText ?? self["service", "name"].knownText ?? "service" }
  var plugins: [Node] { self["plugins", "modules"].or(self["plugins"]).items }

  /// The resolved value at a path of the file. Null if there is none.
  subscript(path: String...) -> Node { value(at: path, in: root, file: "") ?? .null }

  func environment(_ name: String) -> String? {
    environmentNames.insert(name)
    return expansion[given: "env:" + name] ?? expansion.inputs.environment[name] ?? dotEnv[name]
  }

  /// Earlier files win. Version 4 of the framework reads them without `useDotenv`.
  private func readDotEnv() {
    var files: [String] = root["useDotenv"].flag == false ? [] : [".env.\(stage)", ".env"]
    let plugin: Node? = plugins.first { $0.text == "serverless-dotenv-plugin" }
    if plugin != nil {
      parameterNames.insert("env")
      let name: String =
        environment("NODE_ENV") ?? expansion.inputs.parameters["env"] ?? expansion.inputs.parameters["stage"] ?? "development"
      let base: String = self["custom", "dotenv", "basePath"].text ?? ""
      let usual: [String] = [".env.\(name).local", ".env.\(name)", ".env.local", ".env"].map { base + $0 }
      files = (root["useDotenv"].flag == true ? files : []) + (self["custom", "dotenv", "path"].text.map { [$0] } ?? usual)
    }
    for file in files {
      let parsed: DotEnv = DotEnv(file: Expansion.path(file, besides: expansion.source.file), in: expansion, lookUp: environment)
      for (name, value) in parsed.assignments() where dotEnv[name] == nil { dotEnv.set(name, value) }
    }
    if let plugin, let file = files.last, dotEnv.entries.isEmpty {
      let effect: String = "functions and authorizers get no variables from serverless-dotenv-plugin"
      expansion.warn(at: plugin.origin, "\(Shown.text(file)) is absent or empty, so \(effect); write them into that file")
    }
    resolved = [:]
  }

  /// Nil if the path leads nowhere, or back to a value that is being resolved.
  private func value(at path: [String], in tree: Node, file: String) -> Node? {
    func child(_ node: Node, _ name: String) -> Node {
      expansion.charge(node.members.count, at: node.origin)
      if node.isList { return Int(name).flatMap { node.items.indices.contains($0) ? node.items[$0] : nil } ?? .null }
      return node.isMap || node.unresolved.isEmpty ? node[name] : node
    }
    var (node, rest): (Node, ArraySlice<String>) = (tree, path[...])
    while node.string == nil, let name = rest.popFirst() { node = child(node, name) }
    // A section that is a whole file is not resolved at once, because its values may refer to each other through `self`.
    if !rest.isEmpty, let parts = node.string.flatMap(split), parts.count == 1, case .variable(let all) = parts[0],
      all.count == 1, all[0].hasPrefix("file("), pending.insert([file] + path).inserted
    {
      defer { pending.remove([file] + path) }
      let source: VariableSyntax.Source = VariableSyntax.Source(resolve(Node(all[0], at: node.origin)).text ?? "")
      if let found = expansion.descend(at: node.origin, { read(source, below: Array(rest), at: node.origin) }) ?? nil { return found }
    }
    let key: [String] = [file] + path.dropLast(rest.count)
    if resolved[key] == nil, pending.insert(key).inserted {
      let result: Node = resolve(node)
      resolved[key] = result
      pending.remove(key)
    }
    let found: Node = rest.reduce(resolved[key] ?? .null, child)
    return found.isNull || !expansion.charge(found.weight, at: node.origin) ? nil : found
  }

  private func resolve(_ node: Node) -> Node {
    expansion.descend(at: node.origin) { () -> Node in
      guard let text = node.string else { return node.mapChildren { resolve($1) } }
      guard text.includes("${"), expansion.charge(text.utf8.count * 8, at: node.origin) else { return node }
      guard let parts = split(text) else { return expansion.invalid(at: node.origin, "a variable has no closing `}`") }
      let values: [Node] = parts.map { part in
        switch part {
        case .text(let literal): Node(literal)
        case .variable(let alternatives): first(of: alternatives, at: node.origin)
        }
      }
      if values.count == 1 { return values[0].text == nil ? values[0] : Node(values[0].content, at: node.origin) }
      guard values.allSatisfy({ $0.text != nil }) else {
        return expansion.invalid(at: node.origin, "a variable inside other text must be a string or a number")
      }
      return Node(values.compactMap(\.text).joined(), at: node.origin)
    } ?? .null
  }

  private func first(of alternatives: [String], at origin: Origin?) -> Node {
    var absent: [(name: String, source: VariableSyntax.Source)] = []
    for written in alternatives {
      var found: Node? = literal(written, at: origin)
      if found == nil {
        let expression: Node = resolve(Node(written, at: origin))
        guard let text = expression.knownText else { return expression }
        let source: VariableSyntax.Source = VariableSyntax.Source(text)
        let name: String = source.name.hasPrefix("ssm") ? "ssm:" + source.address.parts(separatedBy: "~")[0] : text
        found = expansion[given: name].map { given($0, for: text) } ?? look(up: source, at: origin)
        if found == nil { absent.append((name, source)) }
        if found == nil, source.name == "file", isProgram(source.argument) { expansion.programVariables.insert(name) }
      }
      guard let found else { continue }
      for (name, source) in absent where !ServerlessVariables.localSources.contains(source.name) || isProgram(source.argument) {
        expansion.warn(
          at: origin, "${\(Shown.text(name))} is not looked up, so its fallback is used; set it under `values` or with --value")
      }
      return expansion.charge(found.text?.utf8.count ?? 0, at: origin) ? found : .null
    }
    return missing(absent[0].name, absent[0].source, at: origin)
  }

  private func literal(_ text: String, at origin: Origin?) -> Node? {
    if text.hasPrefix("${") || VariableSyntax.unquoted(text) != text { return resolve(Node(VariableSyntax.unquoted(text), at: origin)) }
    return (try? JSONValue.parse(text)).map { Node($0, at: origin) }
  }

  /// A secret or the result of a program may be a JSON structure, whose members the file then reads.
  private func given(_ text: String, for expression: String) -> Node {
    let mayBeStructure: Bool = expression.hasPrefix("file(") || expression.includes("/secretsmanager/") && !expression.includes("raw)")
    return (mayBeStructure ? try? JSONValue.parse(text) : nil).map { Node($0, at: nil) } ?? Node(text)
  }

  private func missing(_ name: String, _ source: VariableSyntax.Source, at origin: Origin?) -> Node {
    if name == "opt:stage" { return Node(stage) }
    if name == "opt:region" { return Node(expansion.region) }
    if source.name == "opt" || source.name == "param" {
      expansion.unsetOptions[source.address] = name
      return .markers(
        [expansion.missing(source.address, section: .parameters, at: origin, "${\(Shown.text(name))} has no value")], at: origin)
    }
    // The other names of this form are variables of IAM policies.
    if source.name == "aws" { return Node("${\(name)}") }
    if source.name == "self", case let keys = path(source.address), let index = keys.firstIndex(of: stage) {
      let stages: [String] = keys[..<index].reduce(root) { $0[$1] }.members.map(\.name)
      if let other = stages.first, !stages.contains(stage) {
        let step: String = "set the parameter `stage` to one that it has, such as \(Shown.text(other))"
        return expansion.value(name, at: origin, "${\(Shown.text(name))} is not in the file; \(step), or give the value")
      }
    }
    let hasFile: Bool = source.name == "file" && expansion.exists(Expansion.path(source.argument, besides: expansion.source.file))
    let absence: String = hasFile ? "names a key that the file lacks" : "names a file that does not exist; create it, or give the value"
    let reasons: [String: String] = [
      "self": "is not in the file, or depends on itself", "env": "is not set",
      "file": hasFile && isProgram(source.argument)
        ? "needs the result of a program, which failed or has not run (only `dev` runs it)" : absence,
    ]
    return expansion.value(name, at: origin, "${\(Shown.text(name))} \(reasons[source.name] ?? "is not looked up")")
  }

  private func look(up source: VariableSyntax.Source, at origin: Origin?) -> Node? {
    switch (source.name, source.address) {
    case ("sls", "stage"): return Node(stage)
    case ("sls", "instanceId"): return "0"
    case ("aws", "region"), ("self", "provider.region"): return Node(expansion.region)
    case ("aws", "accountId"): return Node(expansion.account)
    case ("aws", "partition"): return Node(expansion.partition)
    case ("self", "service"), ("self", "service.name"), ("self", "service:name"): return Node(service)
    case ("self", "provider.stage"): return self["provider", "stage"].knownText.map { Node($0) } ?? Node(stage)
    case ("self", let address): return value(at: path(address), in: root, file: "")
    case ("env", let name): return environment(name).map { Node($0) }
    case ("file", _): return read(source, below: [], at: origin)
    case ("strToBool", _):
      return ["true": true, "1": true, "false": false, "0": false][source.argument.lowercased()].map { Node(flag: $0) }
    case ("opt", let name), ("param", let name):
      parameterNames.insert(name)
      if let given = expansion.inputs.parameters[name] { return Node(given) }
      guard source.name == "param" else { return nil }
      return [stage, "default"].map { self["stages", $0, "params", name].or(self["params", $0, name]) }.first { !$0.isNull }
    default: return nil
    }
  }

  private func path(_ address: String) -> [String] { address.split(separator: ".").map(String.init) }
  private func isProgram(_ file: String) -> Bool { [".js", ".cjs", ".mjs", ".ts"].contains(where: file.hasSuffix) }

  private func read(_ source: VariableSyntax.Source, below more: [String], at origin: Origin?) -> Node? {
    let file: String = Expansion.path(source.argument, besides: expansion.source.file)
    guard [".yml", ".yaml", ".json"].contains(where: file.hasSuffix) else {
      return isProgram(file) || !(path(source.address) + more).isEmpty ? nil : expansion.readText(file).map { Node($0) }
    }
    guard let tree = expansion.read(file, at: origin) else { return nil }
    return tree.doubts.isEmpty ? value(at: path(source.address) + more, in: tree, file: file) : .markers(tree.doubts, at: origin)
  }
}
