// The `requestParameters` of an HTTP API's integration subtype, compiled.
import APIModel
import AWSWire
import Runtime

struct SubtypeMapping: Sendable {
  private struct Entry: Sendable {
    let parameter: IntegrationSubtype.Parameter
    let value: ChangeValue
    /// Whether the mapping is JSON text with variables in it.
    let isJSON: Bool
  }

  let subtype: IntegrationSubtype
  private let entries: [Entry]
  private let region: ChangeValue?
  private let selector: (any BodySelector)?

  init(_ subtype: IntegrationSubtype, _ mapping: NamedValues<String>) throws(MappingFaults) {
    var (entries, paths, faults): ([Entry], [String], [MappingFault]) = ([], [], [])
    var region: ChangeValue?
    for item in mapping {
      do throws(SourceRefusal) {
        let value: ChangeValue = try ChangeValue(item.value, root: "request.", paths: &paths)
        if item.name == "Region" {
          region = value
          continue
        }
        guard let parameter = subtype.parameters.first(where: { $0.name == item.name }) else {
          throw SourceRefusal(
            "\(subtype.name) has no such parameter; it has \(subtype.parameters.map(\.name).joined(separator: ", ")) and Region")
        }
        let first: Character? = item.value.first { !$0.isWhitespace }
        entries.append(Entry(parameter: parameter, value: value, isJSON: parameter.format != .text && (first == "{" || first == "[")))
      } catch { faults.append(MappingFault(key: item.name, message: error.message)) }
    }
    for parameter in subtype.parameters where parameter.isRequired && mapping[parameter.name] == nil {
      faults.append(MappingFault(key: parameter.name, message: "\(subtype.name) requires the parameter \(parameter.name)"))
    }
    var selector: (any BodySelector)?
    do throws(BodyPathFault) { selector = paths.isEmpty ? nil : try BodyPaths().compile(paths) } catch {
      faults.append(MappingFault(key: "", message: error.message))
    }
    guard faults.isEmpty else { throw MappingFaults(faults: faults) }
    (self.subtype, self.entries, self.region, self.selector) = (subtype, entries, region, selector)
  }

  /// - Parameter compiledRegion: the region whose endpoint the route calls. A request cannot choose another.
  func call(_ scope: some MappingScope, compiledRegion: String) throws(ServiceRequestError) -> IntegrationSubtype.Call {
    let body: SelectedBody = selector.flatMap { try? SelectedBody(scope.body, $0) } ?? SelectedBody()
    if let asked = region?.text(scope, body), !asked.isEmpty, !asked.elementsEqual(compiledRegion.utf8) {
      throw ServiceRequestError("the mapped Region is not \(compiledRegion), which is the only region that this route calls")
    }
    var arguments: [IntegrationSubtype.Argument] = []
    for entry in entries {
      if let value = entry.isJSON ? SubtypeMapping.json(entry.value, scope, body) : entry.value.text(scope, body), !value.isEmpty {
        arguments.append((entry.parameter, value))
      } else if entry.parameter.isRequired {
        throw ServiceRequestError("the request has no value for the required parameter \(entry.parameter.name)")
      }
    }
    do throws(AWSFailure) { return try subtype.call(arguments) } catch { throw ServiceRequestError(error.description) }
  }

  /// A variable within a string is escaped. Elsewhere it is inserted if it is a JSON value, and otherwise becomes a string.
  private static func json(_ value: ChangeValue, _ scope: some MappingScope, _ body: SelectedBody) -> [UInt8] {
    var (text, literal): ([UInt8], [UInt8]) = ([], [])
    for piece in value.pieces {
      if case .text(let bytes) = piece {
        text += bytes
        literal += bytes
        continue
      }
      let found: ArraySlice<UInt8>? = ChangeValue.value(piece, scope, body)
      if ValueEscaping.endsInString(literal) {
        for byte in found ?? [] { ValueEscaping.append(byte, inString: &text) }
      } else if let found {
        let isValue: Bool = (try? JSONValue.parse(Array(found))) != .none
        text += isValue ? Array(found) : JSONValue.string(String(decoding: found, as: UTF8.self)).serialized()
      } else {
        text += "null".utf8
      }
    }
    return text
  }
}
