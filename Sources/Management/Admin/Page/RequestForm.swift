// A request that the web page offers to send: as a form, and as a curl command.
import APIModel
import Runtime

struct RequestForm {
  /// The sender writes these itself.
  private static let omittedHeaders: Set<String> = [
    "host", "content-length", "transfer-encoding", "connection", "expect", "te", "keep-alive",
  ]

  var method: String
  var url: String
  var headers: [String] = []
  var body: [UInt8] = []
  /// Whether the original request had a body that was not recorded whole.
  var lacksBody: Bool = false
  /// What the script needs to add a test token under `tidegate dev`: `authorizer`, `scopes`, and its `place` and `name`.
  var token: JSONValue?

  /// Nil for a body that a text area or a command line would change.
  private var plainBody: String? { body.contains { $0 < 0x20 && $0 != 0x0A && $0 != 0x09 } ? nil : String(validating: body, as: UTF8.self) }

  var markup: Markup {
    let label: String = plainBody == nil ? "Body (the recorded bytes are sent unless you edit it)" : "Body"
    let box: Markup? = token.map {
      "<label class=\"check\"><input type=\"checkbox\" data-token=\"\($0.text())\" checked>Send a test token</label>"
    }
    let fields: Markup = """
      <div class="line">\(PageParts.field("Method", name: "method", value: method))\(PageParts.field("URL", name: "url", value: url))</div>
      \(PageParts.area("Headers, one on each line", name: "headers", value: headers.joined(separator: "\n")))
      \(PageParts.area(label, name: "body", value: String(decoding: body, as: UTF8.self)))\(box ?? "")
      """
    return PageParts.action(
      .sendRequest, fields, button: "Send", fixed: plainBody == nil ? ["body_base64": .string(Base64Text.string(body))] : [:])
  }

  /// For a POSIX shell.
  var curlCommand: String {
    func quoted(_ text: String) -> String {
      "'" + String(decoding: text.utf8.flatMap { $0 == UInt8(ascii: "'") ? Array("'\\''".utf8) : [$0] }, as: UTF8.self) + "'"
    }
    var parts: [String] = ["curl -ig --path-as-is \(method == "HEAD" ? "--head" : "-X " + quoted(method)) \(quoted(url))"]
    parts += headers.map { "-H " + quoted($0.hasSuffix(": ") ? $0.dropLast(2) + ";" : $0) }
    if !body.isEmpty {
      if !headers.contains(where: { $0.lowercased().hasPrefix("content-type:") }) { parts.append("-H 'Content-Type:'") }
      parts.append(plainBody.map { "--data-raw " + quoted($0) } ?? "--data-binary @-")
    }
    return (plainBody == nil ? "printf %s \(Base64Text.string(body)) | base64 -d | " : "") + parts.joined(separator: " \\\n  ")
  }
}

extension RequestForm {
  /// Nil for a function call and for the events of a WebSocket API.
  init?(record: JSONValue) {
    let fields: [[String]] = record[at: "request"][at: "headers"].elements.map(\.strings)
    guard let method = record[text: "method"], !record[at: "request"].isNull, !["MESSAGE", "DISCONNECT"].contains(method),
      !fields.contains(where: { $0.first?.lowercased() == "upgrade" })
    else { return nil }
    self.init(method: method, url: record[text: "url"] ?? "")
    headers = fields.filter { !RequestForm.omittedHeaders.contains($0.first?.lowercased() ?? "") }.map { $0.joined(separator: ": ") }
    let recorded: JSONValue = record[at: "request"][at: "body"]
    let declared: Int64? = fields.first { $0.first?.lowercased() == "content-length" }?.last.flatMap { Int64($0) }
    let size: Int64 = recorded[at: "bytes"].intValue ?? 0
    if !recorded.isTrue("truncated") && declared ?? size == size {
      body = recorded[text: "text"].map { Array($0.utf8) } ?? recorded[text: "base64"].flatMap { Base64Text.decode($0) } ?? []
    }
    lacksBody = body.isEmpty && declared ?? size > 0
  }
}
