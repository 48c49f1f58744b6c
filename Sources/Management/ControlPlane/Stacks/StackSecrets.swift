// The values of `NoEcho` parameters, which views must hide wherever a template has substituted them.
import Runtime

public enum StackSecrets {
  /// Of the records that `values(ofRecord:in:parse:)` reads.
  public static let recordPrefixes: [String] = [StackRecord.prefix, StackRecord.templatePrefix]
  /// The member of a stack's record with the values of its latest operation. The template's record is written only after a success.
  static let member: String = "secrets"

  /// - Parameter given: the parameters that replace the template's defaults.
  public static func values(of template: JSONValue, given: [String: String]) -> [String] {
    template[at: "Parameters"].members.flatMap { parameter -> [String] in
      guard parameter.value[at: "NoEcho"].scalarText?.lowercased() == "true",
        let value = given[parameter.name] ?? parameter.value[at: "Default"].scalarText
      else { return [] }
      guard parameter.value[text: "Type"]?.contains("List") == true else { return [value] }
      return value.split(separator: ",").map { String($0.drop { $0 == " " }) }
    }
  }

  public static func values(ofRecord key: String, in store: RecordStore, parse: ([UInt8]) throws -> JSONValue) throws -> [String] {
    guard let record = try store.read(key) else { return [] }
    guard key.hasPrefix(StackRecord.templatePrefix) else { return record[at: member].strings }
    let request = StackRequest(json: record)
    guard request.template.contains("NoEcho") else { return [] }
    return values(of: try parse(Array(request.template.utf8)), given: request.parameters)
  }
}
