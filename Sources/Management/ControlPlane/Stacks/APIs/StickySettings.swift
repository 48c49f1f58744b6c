// The settings of a REST API that an import leaves as they are unless its document states them.
import Runtime

/// If only one of a stack's two documents states such a setting, the other gets a value for it too.
struct StickySettings {
  private typealias Setting = (inDocument: ArraySlice<String>, inRecord: ArraySlice<String>, initial: JSONValue)

  /// It is not reset, so that a deleted line cannot make a private API public.
  private static let types: Setting = ([UploadedDocument.endpointExtension, "types"], ["endpointConfiguration", "types"], .null)
  private static let all: [Setting] = [
    types, (["x-amazon-apigateway-api-key-source"], ["apiKeySource"], "HEADER"),
    ([UploadedDocument.endpointExtension, "disableExecuteApiEndpoint"], ["disableExecuteApiEndpoint"], false),
    (["x-amazon-apigateway-security-policy"], ["securityPolicy"], "TLS_1_2"),
    (["x-amazon-apigateway-endpoint-access-mode"], ["endpointAccessMode"], "BASIC"),
  ]

  let old: JSONValue?
  let new: JSONValue
  /// The API's record before the update.
  let stored: JSONValue

  var forUpdate: JSONValue { old.map { filled(new, whereStatedBy: $0) { $0.initial } } ?? new }
  var forRollback: JSONValue? { old.map { filled($0, whereStatedBy: new) { stored[path: $0.inRecord].or($0.initial) } } }

  var staysPrivate: Bool {
    let types: Setting = StickySettings.types
    return old?[path: types.inDocument].strings.contains("PRIVATE") == true && new[path: types.inDocument].isNull
  }

  private func filled(_ document: JSONValue, whereStatedBy other: JSONValue, with value: (Setting) -> JSONValue) -> JSONValue {
    var result: JSONValue = document
    for setting in StickySettings.all where document[path: setting.inDocument].isNull && !other[path: setting.inDocument].isNull {
      if !value(setting).isNull { result[path: setting.inDocument] = value(setting) }
    }
    return result
  }
}
