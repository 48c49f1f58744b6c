// A copy of a request for a web ACL's sample or log record, without the parts that must be hidden.
import APIModel
import Gateway
import Proxy
import Runtime
import WAF

public struct ObservedRequest: Sendable {
  public let time: WallTime = SystemTime().wall()
  public let client: String
  public let country: String
  public let method: String
  public let path: String
  public let query: String
  public let version: String
  public let headers: [WAFAction.Header]
  public let insertedHeaders: [WAFAction.Header]
  public let labels: [String]
  public let responseCode: Int?

  /// - Parameter valueBytesMax: for each header. The path and the query may have four times as much, and all headers eight times.
  init(_ request: RoutedRequest, _ verdict: WAFVerdict, hiding redaction: Redaction, valueBytesMax: Int) {
    func text(_ view: ByteView, _ limit: Int) -> String { ByteView(view.start, min(view.count, limit)).text }
    let view: RequestView = request.view
    (client, country, version) = (view.exchange.clientAddress.unmapped.hostText, verdict.country ?? "-", view.exchange.protocolName)
    method = redaction.value(text(view.method, valueBytesMax), of: .method)
    path = redaction.value(text(view.path, 4 * valueBytesMax), of: .uriPath)
    query = redaction.query(String(text(view.query, 4 * valueBytesMax).unicodeScalars.dropFirst()))
    var (fields, bytesLeft): ([WAFAction.Header], Int) = ([], 8 * valueBytesMax)
    view.forEachField { name, value in
      guard bytesLeft > 0 else { return }
      bytesLeft -= name.count + min(value.count, valueBytesMax) + 16
      let shown: String = text(name, valueBytesMax)
      fields.append(WAFAction.Header(name: shown, value: redaction.header(shown.lowercased(), text(value, valueBytesMax))))
    }
    (headers, insertedHeaders, labels, responseCode) = (fields, verdict.insertedHeaders, verdict.labels, verdict.responseCode)
  }
}
