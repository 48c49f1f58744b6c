// Reads and checks an IAM policy in the configuration: written in place, as JSON text, or in a file.
import Auth
import Runtime

extension ConfigurationChecker {
  /// The policy as JSON text.
  public mutating func policy(_ node: YAMLNode, _ kind: PolicyDocument.Kind, _ path: String) -> CheckedValue.Content {
    var (tree, source): (YAMLNode, String?) = (node, nil)
    var json: JSONValue
    do throws(Quantities.Refusal) {
      json = try policyJSON(node, environment: environment)
      if let text = json.stringValue {
        var bytes: [UInt8] = Array(text.utf8)
        if text.first(where: { !$0.isWhitespace }) != "{" {
          let name: String = NamedFile.resolve(text, besides: file)
          guard mayRead(name) else { return .text(text) }
          source = name
          bytes = try NamedFile.read(name, bytesMax: NamedFile.bytesMax).mapError {
            Quantities.Refusal("`\(Shown.text(name))` \($0.reason)")
          }.get()
        }
        guard let parsed = try? YAMLTree.compose(bytes, limits: YAMLLimits()) else { throw .init("the policy is neither JSON nor YAML") }
        (tree, json) = (parsed, try policyJSON(parsed, environment: nil))
      }
    } catch {
      fault(node.mark, path, error.reason)
      return .faulty
    }
    do { _ = try PolicyDocument(json: json, kind: kind, name: "") } catch {
      let mark: YAMLMark = error.path.reduce(tree) { $0.child($1) ?? $0 }.mark
      let isInPlace: Bool = if case .mapping = node.content { true } else { false }
      fault(isInPlace ? mark : node.mark, path, (source.map { "\($0):\(mark.line):\(mark.column): " } ?? "") + error.description)
      return .faulty
    }
    return .text(json.text())
  }

  /// - Parameter environment: nil leaves `${NAME}` as it is.
  private func policyJSON(_ node: YAMLNode, environment: [String: String]?) throws(Quantities.Refusal) -> JSONValue {
    switch node.content {
    case .scalar(let text, _):
      guard let environment else { return .string(text) }
      switch Interpolation.expand(ConfigurationChecker.escapingPolicyVariables(text), environment: environment) {
      case .text(let expanded): return .string(expanded)
      case .fault(let reason): throw .init(reason)
      }
    case .sequence(let items):
      return .array(try items.map { item throws(Quantities.Refusal) in try policyJSON(item, environment: environment) })
    case .mapping(let pairs):
      return .object(
        try pairs.map { pair throws(Quantities.Refusal) in
          guard case .scalar(let name, _) = pair.key.content else { throw .init("a key of the policy is not plain text") }
          return JSONMember(name, try policyJSON(pair.value, environment: environment))
        })
    }
  }

  /// Doubles the dollar sign of `${aws:username}` and the like, which are not environment variables.
  private static func escapingPolicyVariables(_ text: String) -> String {
    var (result, rest): (String, Substring) = ("", text[...])
    while let character = rest.popFirst() {
      result.append(character)
      guard character == "$" else { continue }
      if rest.first == "$" {
        result.append(rest.removeFirst())
      } else if ["{aws:", "{*}", "{?}", "{$}"].contains(where: rest.prefix(5).lowercased().hasPrefix) {
        result.append("$")
      }
    }
    return result
  }
}

extension YAMLNode {
  /// The member of that name, or the item with that index.
  fileprivate func child(_ step: String) -> YAMLNode? {
    switch content {
    case .scalar: nil
    case .sequence(let items): Int(step).flatMap { items.indices.contains($0) ? items[$0] : nil }
    case .mapping(let pairs): pairs.last { if case .scalar(step, _) = $0.key.content { true } else { false } }?.value
    }
  }
}
