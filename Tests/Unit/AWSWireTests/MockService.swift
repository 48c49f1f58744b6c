// An HTTP server on a loopback port that stands in for AWS's services and credential sources.
import AWSWire
import Foundation
import Runtime

final class MockService: Sendable {
  struct Request: Sendable {
    var method: String
    var target: String
    var fields: [String: String]
    var body: String
    /// Counts accepted connections from 1.
    var connection: Int
    var socket: Int32

    /// Returns false once the client has closed the connection.
    @discardableResult
    func write(_ bytes: [UInt8]) -> Bool { send(socket, bytes, bytes.count, Int32(MSG_NOSIGNAL)) == bytes.count }

    func respond(_ status: Int = 200, _ fields: [String: String] = [:], _ body: String = "") { respond(status, fields, Array(body.utf8)) }

    func respond(_ status: Int, _ fields: [String: String], _ body: [UInt8]) {
      write(Array("HTTP/1.1 \(status) X\r\n\(fields.map { "\($0): \($1)\r\n" }.joined())Content-Length: \(body.count)\r\n\r\n".utf8) + body)
    }

    func hangUp() { Glibc.shutdown(socket, Int32(SHUT_RDWR)) }

    /// The key that signed the request for `service`, if the signature is right for the secret `secret-of-KEY`.
    func signer(for service: String, at now: WallTime = SystemTime().wall()) -> String? {
      let parts = target.split(separator: "?").map(String.init)
      let signed = SignedRequest(
        method: method, path: parts[0], query: parts.count > 1 ? parts[1] : "", fields: fields.map { ($0, $1) }, body: Array(body.utf8))
      return try? SignatureV4().verify(signed, for: service, at: now) { "secret-of-\($0)" }
    }
  }

  private final class Log: Sendable { let requests = Locked<[Request]>([]) }

  let url: String
  private let listener: Int32
  private let log = Log()

  var requests: [Request] { log.requests.withLock { $0 } }

  /// Keeps every look-up on this mock: the instance role is off unless a test points it here.
  var environment: [String: String] { ["AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL": url] }

  init(_ handle: @escaping @Sendable (Request) -> Void) {
    let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    precondition(SocketAddress(ipv4: 0x7F00_0001, port: 0).withSockaddr { bind(listener, $0, $1) } == 0 && listen(listener, 128) == 0)
    var storage = sockaddr_storage()
    var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
    withUnsafeMutablePointer(to: &storage) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { _ = getsockname(listener, $0, &length) }
    }
    self.listener = listener
    url = "http://127.0.0.1:\(SocketAddress(storage)!.port)"
    Thread.detachNewThread { [log] in
      for number in 1... {
        let client = accept(listener, nil, nil)
        if client < 0 { break }
        Thread.detachNewThread {
          while let request = MockService.read(client, number) {
            log.requests.withLock { $0.append(request) }
            handle(request)
          }
          close(client)
        }
      }
      close(listener)
    }
  }

  deinit { Glibc.shutdown(listener, Int32(SHUT_RDWR)) }

  private static func read(_ socket: Int32, _ connection: Int) -> Request? {
    var head: [UInt8] = []
    var byte: UInt8 = 0
    while head.suffix(4) != [13, 10, 13, 10] {
      guard recv(socket, &byte, 1, 0) == 1 else { return nil }
      head.append(byte)
    }
    let lines = String(decoding: head, as: UTF8.self).split(separator: "\r\n")
    var fields: [String: String] = [:]
    for pair in lines.dropFirst().map({ $0.split(separator: ":", maxSplits: 1) }) {
      fields[pair[0].lowercased()] = String(pair[1].dropFirst())
    }
    let count = Int(fields["content-length"] ?? "0")!
    var body = [UInt8](repeating: 0, count: count)
    guard count == 0 || recv(socket, &body, count, Int32(MSG_WAITALL)) == count else { return nil }
    let start = lines[0].split(separator: " ").map(String.init)
    return Request(
      method: start[0], target: start[1], fields: fields, body: String(decoding: body, as: UTF8.self), connection: connection,
      socket: socket)
  }
}

/// Values that another thread produces, taken in order with a deadline.
final class Inbox<Value: Sendable>: Sendable {
  private let values = Locked<[Value]>([])
  private let available = DispatchSemaphore(value: 0)

  var waiting: [Value] { values.withLock { $0 } }

  func put(_ value: Value) {
    values.withLock { $0.append(value) }
    available.signal()
  }

  func take(within seconds: Double = 30) -> Value? {
    available.wait(timeout: .now() + seconds) == .success ? values.withLock { $0.removeFirst() } : nil
  }
}
