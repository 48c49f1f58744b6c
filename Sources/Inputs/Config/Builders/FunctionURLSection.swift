// The `url` of a function in the configuration: its keys, and the API that serves it.
import APIModel
import Runtime

struct FunctionURLSection {
  static let table: SectionTable = SectionTable(
    name: "url", doc: "A function URL: every request to its hosts goes to the function. It is an API named `FUNCTION-url`.",
    keys: [
      .required("auth", .choice(["iam", "none"]), "With `iam`, callers sign their requests and need `lambda:InvokeFunctionUrl`."),
      .init("stream", .flag, "false", "Send the response while the function writes it."),
      .optional("cors", .section(ConfigurationTable.cors), "CORS for the URL."),
      .optional("id", .text(.name), "The first label of its host name. By default, ten characters derived from the function's name."),
      .optional("hosts", .list(.text(.hostPattern), atLeast: 1), "Hosts that serve the URL, besides `ID.execute-api.localhost`."),
    ])

  let function: String
  let section: ConfigurationSection

  static func all(in root: ConfigurationSection) -> [FunctionURLSection] {
    (root["functions"]?.map ?? []).compactMap { member in
      member.value.section?.section("url").map { FunctionURLSection(function: member.key, section: $0) }
    }
  }

  func api(in file: String) -> APISettings {
    var api: APISettings = APISettings(name: FunctionURL.apiName(of: function))
    (api.flavour, api.hosts) = (.http, section.texts("hosts").map { $0.lowercased() })
    var portable: JSONValue = ["protocol": "http", "openapi": "0"]
    if !api.hosts.isEmpty { portable = portable.setting("hosts", .array(api.hosts.map { .string($0) })) }
    if let id = section.text("id") { portable = portable.setting("id", .string(id)) }
    var document: APISettings.Document = APISettings.Document(path: "\(file)#\(section.path)")
    (document.id, document.portable) = (section.text("id"), portable.configurationText)
    let everybody: JSONValue = ["Effect": "Allow", "Principal": "*", "Action": .string(FunctionURL.action)]
    document.generated = FunctionURL.document(function: function, settings: settings, statements: isPublic ? [everybody] : [])
    api.document = document
    return api
  }

  private var isPublic: Bool { section.needText("auth") == "none" }

  private var settings: JSONValue {
    let settings: JSONValue = [
      "AuthType": isPublic ? "NONE" : "AWS_IAM", "InvokeMode": section.needFlag("stream") ? "RESPONSE_STREAM" : "BUFFERED",
    ]
    guard let given = section.section("cors") else { return settings }
    func list(_ key: String) -> JSONValue { .array(given.texts(key).map { .string($0) }) }
    var cors: JSONValue = [
      "AllowOrigins": list("allow_origins"), "AllowMethods": list("allow_methods"), "AllowHeaders": list("allow_headers"),
      "ExposeHeaders": list("expose_headers"), "AllowCredentials": .bool(given.needFlag("allow_credentials")),
    ]
    if let seconds = given["max_age"]?.integer { cors = cors.setting("MaxAge", JSONValue(max(seconds, 0))) }
    return settings.setting("Cors", cors)
  }
}
