// The command that renders a mapping template with a body and parameters from the command line.
import Commands
import Config
import Foundation
import Runtime
import VTL

public enum TemplateCommands {
  /// Prints what a template makes of its input.
  /// - Parameters: those named `name=value` are pairs; `file` and `body` may be `-`.
  /// - Returns: an exit code: 1 where something cannot be read, compiled or rendered.
  public static func render(
    _ file: String, body: String?, headers: [String], query: [String], path: [String], context: [String], variables: [String],
    dialect: String
  ) -> Int32 {
    let dialects: [String: TemplateDialect] = ["apigateway": .apiGateway, "velocity": .velocity]
    guard let rules = dialects[dialect] else { return NodeCommands.fail("\(dialect) is not a dialect; write apigateway or velocity") }
    guard let source = NodeCommands.read(file), let payload = body.map(NodeCommands.read) ?? [] else { return 1 }
    guard let headers = pairs(headers), let query = pairs(query), let path = pairs(path), let context = pairs(context),
      let variables = pairs(variables)
    else { return 1 }
    let scope = TypedScope(
      body: payload[...], groups: [.header: headers, .querystring: query, .path: path], contexts: context, variables: variables)
    do throws(TemplateError) {
      let template = try Template(source, dialect: rules)
      do throws(RenderError) {
        let rendered = try template.render(with: scope)
        Terminal.output.write(data: Array(rendered.bytes))
        for (name, value) in [("requestOverride", rendered.overrides.request), ("responseOverride", rendered.overrides.response)] {
          if let value { NodeCommands.complain("$context.\(name) = \(value.text())") }
        }
        return 0
      } catch { return NodeCommands.fail("\(file): \(error)") }
    } catch { return NodeCommands.fail("\(file): \(error)") }
  }

  private static func pairs(_ texts: [String]) -> [Pair]? {
    var pairs: [Pair] = []
    for text in texts {
      guard let equals = text.firstIndex(of: "="), equals > text.startIndex else {
        NodeCommands.complain("\"\(Shown.text(text))\" has no name; write name=value")
        return nil
      }
      pairs.append(Pair(name: Array(text[..<equals].utf8)[...], value: Array(text[text.index(after: equals)...].utf8)[...]))
    }
    return pairs
  }
}

private struct Pair {
  let name: ArraySlice<UInt8>
  let value: ArraySlice<UInt8>
}

/// What somebody has typed.
private struct TypedScope: TemplateScope {
  let body: ArraySlice<UInt8>
  let groups: [ParameterGroup: [Pair]]
  let contexts: [Pair]
  let variables: [Pair]

  func parameter(_ name: ArraySlice<UInt8>, in group: ParameterGroup) -> ArraySlice<UInt8>? {
    groups[group]?.last { $0.name == name }?.value
  }

  func parameterNames(in group: ParameterGroup) -> [ArraySlice<UInt8>] { groups[group]?.map(\.name) ?? [] }

  func context(_ key: ContextKey) -> ContextValue {
    contexts.last { $0.name.elementsEqual(key.rawValue.utf8) }.map { .text($0.value) } ?? .absent
  }

  func stageVariable(_ name: ArraySlice<UInt8>) -> ArraySlice<UInt8>? { variables.last { $0.name == name }?.value }

  var stageVariableNames: [ArraySlice<UInt8>] { variables.map(\.name) }
}
