// The first requests of `tidegate demo`, which give every view of the web page something to show.
import AWSWire

enum DemoTraffic {
  /// One request of each kind: those that succeed, then a function's error, a backend's error, a missing key and a blocked path.
  static func requests(to port: UInt16) -> [HTTPClient.Request] {
    func get(_ path: String, _ fields: [(name: String, value: String)] = []) -> HTTPClient.Request {
      HTTPClient.Request(url: "http://127.0.0.1:\(port)\(path)", fields: fields, timeout: .seconds(30))
    }
    return [
      get("/hello"), get("/anything/42"), get("/orders", [("x-api-key", DemoConfiguration.apiKey)]),
      get("/prices/tea", [("Host", DemoConfiguration.domain)]), get("/prices/coffee", [("Host", DemoConfiguration.domain)]),
      get("/status/503"), get("/orders"), get("/.env"),
    ]
  }
}
