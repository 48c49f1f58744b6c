// The function of `tidegate demo`. This binary is its custom runtime, so the demo needs neither Node.js nor Python.
import APIModel
import AWSWire
import Commands
import Foundation
import Runtime

public enum DemoFunction {
  private static let prices: [String: Int] = ["tea": 4, "cake": 3]

  /// Writes the function's code folder.
  static func write(to folder: String, binary: String) throws {
    let quoted: String = "'" + binary.replacingOccurrences(of: "'", with: "'\\''") + "'"
    try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false)
    try "#!/bin/sh\nexec \(quoted) demo --as-function\n".write(toFile: folder + "/bootstrap", atomically: false, encoding: .utf8)
    chmod(folder + "/bootstrap", 0o755)
  }

  /// Takes calls from Lambda's Runtime API until the node ends the process.
  public static func run() -> Int32 {
    guard let address = ProcessInfo.processInfo.environment["AWS_LAMBDA_RUNTIME_API"] else {
      return NodeCommands.fail("`demo --as-function` is started by the demo's nodes, not by hand")
    }
    let base: String = "http://\(address)/2018-06-01/runtime/invocation"
    let next = HTTPClient.Request(url: base + "/next", timeout: .seconds(86_400), bodyBytesMax: 8 << 20)
    let client: HTTPClient = HTTPClient()
    defer { client.shutdown() }
    while let call = try? client.sendAndWait(next), let id = call.field("lambda-runtime-aws-request-id") {
      let event: JSONValue = (try? JSONValue.parse(call.body)) ?? .null
      let result = lookUp(event[at: "pathParameters"][text: "item"] ?? "tea")
      _ = try? client.sendAndWait(HTTPClient.Request(method: "POST", url: "\(base)/\(id)/\(result.path)", body: result.body.serialized()))
    }
    return 1
  }

  /// An unknown item is an unhandled error, so that the page has one to show.
  private static func lookUp(_ item: String) -> (path: String, body: JSONValue) {
    Terminal.output.write("looking up the price of \(item)\n")
    guard let price = prices[item] else {
      return ("error", ["errorType": "UnknownItem", "errorMessage": .string("there is no price for \(item)")])
    }
    return ("response", ["item": .string(item), "price": JSONValue(price)])
  }
}
