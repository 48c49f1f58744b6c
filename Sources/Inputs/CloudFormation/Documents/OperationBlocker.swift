// Turns the doubts in a document into markers in its integrations, so that no route is served while a protection may be absent.
import APIModel

/// Marks every operation that an unresolved part of the document may affect.
enum OperationBlocker {
  /// A doubt within a path affects that path or operation. Any other doubt, and an unresolved policy, affects all operations.
  static func apply(to root: Node) -> Node {
    let paths: Node = root["paths"]
    var shared: [String] = root.doubts + paths.doubts + root["x-amazon-apigateway-policy"].unresolved + root["security"].unresolved
    for (name, value) in root.members where name != "paths" { shared += value.allDoubts }
    shared = Array(shared.distinct.prefix(namesMax))
    guard paths.isMap else { return root }
    var result: Node = root
    result["paths"] = paths.mapChildren { path, written in
      let doubts: [String] = shared + MissingValue.names(in: path ?? "") + written.doubts + written["parameters"].allDoubts
      guard !doubts.isEmpty || !written.unresolved.isEmpty else { return written }
      var item: Node = target(of: written, in: root) ?? written
      // A path whose operations are not known refers to a marker. The importer reserves it, so that no wider route takes its requests.
      let isUnknown: Bool = item["$ref"].isNull ? item.isMap && item.members.isEmpty : item["$ref"].unresolved.isEmpty
      if isUnknown, !doubts.isEmpty { item["$ref"] = .markers(doubts, at: item.origin) }
      return item.mapChildren { member, operation in
        guard APIDocument.member(forMethod: member ?? "") != nil else { return operation }
        let beside: [String] = operation.members.filter { $0.name.lowercased() != APIDocument.integration }.flatMap(\.value.unresolved)
        return block(APIDocument.withLowercaseExtensions(operation), (doubts + operation.allDoubts + beside).distinct, root: root)
      }
    }
    return result
  }

  /// The most names that one operation carries. All are reported in any case.
  private static let namesMax: Int = 8

  private static func target(of node: Node, in root: Node) -> Node? {
    guard let pointer = node["$ref"].string.flatMap(DocumentPointer.init(fragment:)) else { return nil }
    let target: Node = pointer.tokens.reduce(root) { $0[$1] }
    return target.isMap && target["$ref"].isNull ? target : nil
  }

  private static func block(_ operation: Node, _ names: [String], root: Node) -> Node {
    guard !names.isEmpty, operation.isMap else { return operation }
    let written: Node = operation[APIDocument.integration]
    var integration: Node = written["$ref"].isNull ? written : target(of: written, in: root) ?? .null
    let markers: Node = .markers(Array(names.prefix(namesMax)), at: operation.origin)
    if integration["type"].knownText == nil {
      integration = ["type": "http_proxy", "httpMethod": "ANY", "uri": markers]
    } else if let uri = integration["uri"].string, integration["type"].text?.lowercased() != "mock" {
      integration["uri"] = Node(uri + (markers.text ?? ""), at: integration["uri"].origin)
    } else {
      integration[integration["type"].text?.lowercased() == "mock" ? "requestTemplates" : "uri"] =
        integration["type"].text?.lowercased() == "mock" ? ["application/json": markers] : markers
    }
    var result: Node = operation
    result[APIDocument.integration] = integration
    return result
  }
}
