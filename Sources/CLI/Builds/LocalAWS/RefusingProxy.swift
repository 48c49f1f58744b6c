// The `HTTPS_PROXY` of programs that load no redirect hook. It connects to every host but AWS's.
import APIModel
import CEpoll
import Config
import Foundation
import Glibc
import Runtime

final class RefusingProxy: Sendable {
  private static let tunnelsMax: Int = 256

  let listener: LoopbackSocket
  private let tunnels: DispatchSemaphore = DispatchSemaphore(value: RefusingProxy.tunnelsMax)
  private let report: @Sendable (String) -> Void
  /// The local server's HTTPS port, which takes the place of AWS's hosts. Without it, they are refused.
  private let localPort: UInt16?

  init(localPort: UInt16? = nil, avoiding isReserved: (UInt16) -> Bool, report: @escaping @Sendable (String) -> Void) throws {
    self.localPort = localPort
    (listener, self.report) = (try LoopbackSocket(avoiding: isReserved), report)
    Thread.detachNewThread { [self] in
      while !LoopbackSocket.readable([listener.descriptor]).isEmpty {
        guard let (connection, client) = listener.accept() else { continue }
        tunnels.wait()
        Thread.detachNewThread { [self] in
          if let client, ConnectionOwner.isThisUser(client: client, serverPort: listener.port) { serve(connection) }
          close(connection)
          tunnels.signal()
        }
      }
    }
  }

  /// RFC 9110 §9.3.6.
  private func serve(_ client: Int32) {
    let words: [Substring] = LoopbackSocket.head(from: client).split(separator: " ", maxSplits: 2)
    guard words.count == 3, words[0] == "CONNECT", var target = try? HostPort.parse(String(words[1])) else {
      return LoopbackSocket.refuse(client, "this proxy accepts only CONNECT")
    }
    if let localPort, target.port == 443, AWSTarget.isAtAWS(target.host) { target = HostPort(host: "127.0.0.1", port: localPort) }
    guard !AWSTarget.isAtAWS(target.host) else {
      let reason: String =
        "a call to \(Shown.text(target.host)) was refused; make the client use AWS_ENDPOINT_URL, or pass --aws to call AWS"
      report("warning: " + reason)
      return LoopbackSocket.refuse(client, reason)
    }
    guard let server = RefusingProxy.connection(to: target) else {
      LoopbackSocket.send(Array("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n".utf8), to: client)
      return
    }
    defer { close(server) }
    LoopbackSocket.send(Array("HTTP/1.1 200 OK\r\n\r\n".utf8), to: client)
    let uploaded: DispatchSemaphore = DispatchSemaphore(value: 0)
    Thread.detachNewThread {
      RefusingProxy.copy(from: client, to: server)
      uploaded.signal()
    }
    RefusingProxy.copy(from: server, to: client)
    uploaded.wait()
  }

  private static func copy(from source: Int32, to sink: Int32) {
    while case let bytes = LoopbackSocket.receive(from: source, milliseconds: -1), !bytes.isEmpty, LoopbackSocket.send(bytes, to: sink) {}
    shutdown(sink, Int32(SHUT_WR))
  }

  // SAFETY: the list of addresses is read only before it is freed.
  private static func connection(to target: HostPort) -> Int32? {
    var (hints, list): (addrinfo, UnsafeMutablePointer<addrinfo>?) = (addrinfo(), nil)
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    guard getaddrinfo(target.host, String(target.port), &hints, &list) == 0, let first = list else { return nil }
    defer { freeaddrinfo(first) }
    for entry in sequence(first: first.pointee, next: { $0.ai_next?.pointee }) {
      let descriptor: Int32 = socket(entry.ai_family, entry.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
      if connect(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 { return descriptor }
      close(descriptor)
    }
    return nil
  }
}
