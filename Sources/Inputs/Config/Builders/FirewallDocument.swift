// A WAF resource in the configuration, written in place or in a file, and the way from an error's path to its line.
import APIModel
import Runtime

struct FirewallDocument {
  let value: CheckedValue
  private var file: DefinitionDocument?
  /// The member in which the AWS CLI prints the resource, if the document has it.
  private let wrapper: [String]
  /// The member that the document stands for, if it is a bare list.
  private let listMember: String?
  private let content: JSONValue

  /// Nil after an error, or if it is in a file and files are not read.
  init?(_ value: CheckedValue, _ kind: WAFResource.Kind, _ checker: inout ConfigurationChecker) {
    self.value = value
    if let name = value.text {
      let path: String = NamedFile.resolve(name, besides: checker.file)
      guard checker.mayRead(path) else { return nil }
      do throws(DefinitionFileFault) { file = try DefinitionFile.document(try DefinitionFile.bytes(of: path), file: path) } catch {
        checker.fault(value.mark, value.path, error.description)
        return nil
      }
    }
    guard let root = file?.root ?? FirewallDocument.json(value) else { return nil }
    wrapper = root[kind.rawValue] == nil ? [] : [kind.rawValue]
    listMember = root.arrayValue == nil ? nil : [.ipSet: "Addresses", .patternSet: "RegularExpressionList"][kind]
    content = listMember.map { .object([JSONMember($0, root)]) } ?? root[kind.rawValue] ?? root
  }

  /// The AWS CLI prints search strings in Base64. AWS's console exports plain text, which can also be valid Base64, such as `/api`.
  var spelling: WAFSchema {
    guard wrapper.isEmpty else { return .api }
    let texts: [String] = ambiguousSearchStrings
    return !texts.isEmpty && texts.allSatisfy(FirewallDocument.isEncodedText) ? .api : .configuration
  }

  /// Names the chosen spelling if the other one is possible too.
  var warnings: [String] {
    let texts: [String] = ambiguousSearchStrings
    guard !texts.isEmpty, texts.allSatisfy({ $0.utf8.count % 4 == 0 && Base64Text.decode($0) != nil }) else { return [] }
    return [
      "each SearchString is read as \(spelling == .api ? "Base64" : "plain text"); to be explicit, remove the outer ARN for plain text, "
        + "or use the AWS CLI's whole output for Base64"
    ]
  }

  /// An export without a wrapper can come from the console, or from the CLI with `--query`.
  private var ambiguousSearchStrings: [String] {
    var (pending, found): ([JSONValue], [String]) = (wrapper.isEmpty && content["ARN"] != nil ? [content] : [], [])
    while let next = pending.popLast() {
      if let text = next[text: "SearchString"] { found.append(text) }
      pending += next.arrayValue ?? next.members.map(\.value)
    }
    return found
  }

  private static func isEncodedText(_ text: String) -> Bool {
    guard let bytes = Base64Text.decode(text), Base64Text.string(bytes) == text else { return false }
    return text.hasSuffix("==") || bytes.allSatisfy { $0 >= 0x20 } && String(validating: bytes, as: UTF8.self) != nil
  }

  func json(over defaults: JSONValue) -> JSONValue {
    content.objectValue.map { .object($0 + defaults.members.filter { content[$0.name] == nil }) } ?? content
  }

  func report(_ error: WAFError, _ checker: inout ConfigurationChecker) {
    let path: [String] = wrapper + error.path.dropFirst(listMember == nil ? 0 : 1)
    if let file {
      let found: [DocumentPosition?] = file.positions((0...path.count).map { DocumentPointer(Array(path.prefix($0))) })
      let position: String = found.compactMap(\.self).last.map { ":\($0.line):\($0.column)" } ?? ""
      return checker.fault(value.mark, value.path, "\(file.file)\(position): \(error)")
    }
    var (current, mark): (CheckedValue, YAMLMark) = (value, value.mark)
    for step in path {
      if let member = current.map?.first(where: { $0.key == step }) {
        (current, mark) = (member.value, member.mark)
      } else if let index = Int(step), let items = current.list, items.indices.contains(index) {
        (current, mark) = (items[index], items[index].mark)
      } else {
        return checker.fault(mark, current.path, "\(Shown.text(step)): \(error.reason)")
      }
    }
    checker.fault(mark, current.path, error.reason)
  }

  /// Nil if the checker has reported an error in it.
  private static func json(_ value: CheckedValue) -> JSONValue? {
    guard let children = value.list ?? value.map?.map(\.value) else { return value.text.map(JSONValue.string) }
    let parts: [JSONValue] = children.compactMap(json)
    guard parts.count == children.count else { return .none }
    return value.map.map { .object(zip($0, parts).map { JSONMember($0.key, $1) }) } ?? .array(parts)
  }
}
