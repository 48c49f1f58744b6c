// Changes one member of a JSON object.
import Runtime

extension JSONValue {
  /// This object with one member replaced, added or, for `Optional.none`, removed.
  public func setting(_ name: String, _ value: JSONValue?) -> JSONValue {
    .object((objectValue ?? []).filter { $0.name != name } + (value.map { [JSONMember(name, $0)] } ?? []))
  }
}
