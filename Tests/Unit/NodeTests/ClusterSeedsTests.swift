import CEpoll
import Glibc
import Proxy
import Runtime
import Testing

@testable import ClusterServices
@testable import Node

/// Seeds by name: asked of a name server that the test is.
@Suite(.serialized) struct ClusterSeedsTests {
  /// Hears questions on a loopback port, and answers them only when it is told to.
  private final class NameServer {
    let descriptor = socket(AF_INET, Int32(SOCK_DGRAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    let port: UInt16

    init() {
      var storage = sockaddr_storage()
      var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
      let bound = SocketAddress(ipv4: 0x7f00_0001, port: 0).withSockaddr { [descriptor] in bind(descriptor, $0, $1) }
      // SAFETY: sockaddr_storage is made to be viewed as any sockaddr.
      let named = withUnsafeMutablePointer(to: &storage) { [descriptor] pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(descriptor, $0, &length) }
      }
      precondition(bound == 0 && named == 0, "no loopback port")
      port = SocketAddress(storage)!.port
    }

    deinit { close(descriptor) }

    /// Answers what has come: questions for A with an address, others with nothing.
    func answer(_ address: [UInt8]) {
      var buffer = [UInt8](repeating: 0, count: 512)
      var from = sockaddr_storage()
      var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
      // SAFETY: sockaddr_storage is made to be viewed as any sockaddr.
      let count = withUnsafeMutablePointer(to: &from) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
          recvfrom(descriptor, &buffer, buffer.count, Int32(MSG_DONTWAIT), $0, &length)
        }
      }
      guard count > 12, let end = buffer[12..<count].firstIndex(of: 0) else { return }
      let isA = buffer[end + 2] == 1
      // RFC 1035 §4.1: an answer repeats the question; its record points back to the name.
      let record: [UInt8] = isA ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4] + address : []
      let reply = buffer[..<2] + [0x81, 0x80, 0, 1, 0, isA ? 1 : 0, 0, 0, 0, 0] + buffer[12..<(end + 5)] + record
      SocketAddress(from)?.withSockaddr { _ = sendto(descriptor, Array(reply), reply.count, 0, $0, $1) }
    }
  }

  private struct News: Equatable {
    var addresses: [String]
    var isComplete: Bool
  }

  /// Seeks on a worker of its own until `count` things were told.
  /// - Parameter answers: what the name server says before each of them.
  private func seek(_ texts: [String], of server: NameServer, count: Int, answers: [[UInt8]] = []) throws -> [News] {
    let worker = try Worker(WorkerOptions(index: 0, count: 1, seed: 1, cells: MetricCells(), metrics: EngineMetrics(MetricRegistry())))
    var news: [News] = []
    if !answers.isEmpty {
      worker.watch(server.descriptor, readable: true, writable: false) { _ in server.answer(answers[min(news.count, answers.count - 1)]) }
    }
    let servers = "127.0.0.1:\(server.port)"
    let seeds = ClusterSeeds(worker: worker, servers: servers) { addresses, isComplete in
      news.append(News(addresses: addresses.map(\.description), isComplete: isComplete))
      if news.count == count { worker.stop() }
    }
    seeds.seek(texts) { true }
    worker.run()
    seeds.stop()
    return news
  }

  @Test func seedsThatAreAddressesAreToldTogetherAndAtOnce() throws {
    let news = try seek(["10.0.0.1:7946", "[2001:db8::1]:7946"], of: NameServer(), count: 1)
    #expect(news == [News(addresses: ["10.0.0.1:7946", "[2001:db8::1]:7946"], isComplete: true)])
  }

  @Test func aNameServerThatIsSilentHoldsUpItsOwnNamesOnly() throws {
    let news = try seek(["dns:peers.test:7946", "10.0.0.1:7946"], of: NameServer(), count: 1)
    #expect(news == [News(addresses: ["10.0.0.1:7946"], isComplete: false)])
  }

  @Test func aNameIsAskedForAgainWhileTheNodeIsAlone() throws {
    let news = try seek(["dns:peers.test:7946"], of: NameServer(), count: 2, answers: [[10, 0, 0, 7], [10, 0, 0, 8]])
    #expect(news.map(\.addresses) == [["10.0.0.7:7946"], ["10.0.0.8:7946"]], "the node that was there has moved")
  }
}
