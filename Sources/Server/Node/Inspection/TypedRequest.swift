// A request as a user types it, for `tidegate explain` and the web page's forms.
import APIModel
import Config
import Foundation
import Gateway
import Proxy
import Runtime

public struct TypedRequest: Sendable {
  struct Parsed {
    let text: RequestText
    let host: String
    let target: String
    let port: UInt16
    let isSecure: Bool
    let fields: [(name: String, value: String)]
    /// The index of the listener that gets it.
    let listener: Int
  }

  let method: String
  /// `http://host/path`, or a path alone, which goes to the first listener.
  private let url: String
  /// `Name: value`
  private let headers: [String]
  public var body: [UInt8]?
  /// The IAM user or role that signs it.
  public var caller: String?
  /// The client's IP address.
  public var client: String = "127.0.0.1"
  /// Whether a canary gets it where the choice is random.
  public var choosesCanary: Bool = false

  public init(method: String, url: String, headers: [String]) { (self.method, self.url, self.headers) = (method, url, headers) }

  init(json: JSONValue) throws(Quantities.Refusal) {
    self.init(method: json[text: "method"] ?? "GET", url: json[text: "url"] ?? "", headers: json[at: "headers"].strings)
    (caller, client, choosesCanary) = (json[text: "caller"], json[text: "client"] ?? client, json.isTrue("canary"))
    body = json[text: "body"].map { Array($0.utf8) }
    guard let encoded = json[text: "body_base64"] else { return }
    guard body == nil, let decoded = Base64Text.decode(encoded) else { throw .init("`body_base64` must be Base64, and excludes `body`") }
    body = decoded
  }

  public var json: JSONValue {
    var json: JSONValue = [
      "method": .string(method), "url": .string(url), "headers": JSONValue(strings: headers), "client": .string(client),
    ]
    (json[text: "body_base64"], json[text: "caller"]) = (body.map { Base64Text.string($0) }, caller)
    return json.merging(["canary": .bool(choosesCanary)])
  }

  public var apiKey: String? {
    headers.first { $0.lowercased().hasPrefix("x-api-key:") }?.dropFirst("x-api-key:".count).trimmingCharacters(in: .whitespaces)
  }

  func parsed(for listeners: [ProbedListener]) throws(Quantities.Refusal) -> Parsed {
    if listeners.isEmpty { throw .init("there is no listener; only a running node has those of Gateways and Ingresses") }
    if let broken = ([method, url] + headers).first(where: { $0.utf8.contains { $0 == 0x0A || $0 == 0x0D } }) {
      throw .init("the gateway would reject this request: \"\(Shown.text(broken))\" has a line break")
    }
    let isSecure: Bool = url.hasPrefix("https://")
    var (host, target): (String, String) = (listeners.first?.address.description ?? "localhost", url)
    if !url.hasPrefix("/") {
      guard isSecure || url.hasPrefix("http://") else {
        throw .init("\"\(Shown.text(url))\" is not a URL; write http://host/path, or a path for the first listener")
      }
      let rest: Substring = url.dropFirst(isSecure ? 8 : 7)
      let end: String.Index = rest.firstIndex { "/?#".contains($0) } ?? rest.endIndex
      (host, target) = (String(rest[..<end]), (rest[end...].hasPrefix("/") ? "" : "/") + rest[end...])
    }
    let fields: [(name: String, value: String)] = try headers.map { header throws(Quantities.Refusal) in
      guard let colon = header.firstIndex(of: ":"), colon > header.startIndex else {
        throw .init("\"\(Shown.text(header))\" is not a header; write \"Name: value\"")
      }
      return (String(header[..<colon]), header[header.index(after: colon)...].trimmingCharacters(in: .whitespaces))
    }
    let all: [MessageField] = (fields + (body.map { [("Content-Length", String($0.count))] } ?? [])).map { MessageField($0.0, $0.1) }
    let port: UInt16 = (try? HostPort.parse(host))?.port ?? (isSecure ? 443 : 80)
    do throws(Fault) {
      return Parsed(
        text: try RequestText(method: method, target: target, host: host, fields: all), host: host, target: target, port: port,
        isSecure: isSecure, fields: fields, listener: (listeners.first(atPort: port) ?? listeners[0]).index)
    } catch { throw .init("the gateway would reject this request: \(error.status.code) \(error.status.reason)") }
  }
}
