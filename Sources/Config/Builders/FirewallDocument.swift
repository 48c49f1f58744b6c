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
      guard checker.checkFiles else { return nil }
      let path: String = NamedFile.resolve(name, besides: checker.file)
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

  /// What AWS has printed has an ARN, and its search strings in Base64.
  var spelling: WAFSchema { wrapper.isEmpty && content["ARN"] == nil ? .configuration : .api }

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
