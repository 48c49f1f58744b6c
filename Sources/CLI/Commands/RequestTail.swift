// `tidegate tail`: follows the recorded requests of all nodes.
import APIModel
import Admin
import Foundation
import Gateway
import Runtime
import Synchronization

private let isInterrupted: Atomic<Bool> = Atomic(false)

public struct RequestTail {
  public enum Form { case line, detail, json }

  private static let pollMicroseconds: UInt32 = 300_000
  private static let listedMax: Int = 1_000

  /// The body of `/requests/capture`.
  private var capture: JSONValue
  private let listing: String
  private let seconds: Int?
  private let count: Int?
  private let form: Form

  public init(filters: [String: String], seconds: Int?, count: Int?, bodies: Bool, form: Form) {
    (self.seconds, self.count, self.form) = (seconds, count, form)
    capture = .object(filters.map { JSONMember($0.key, .string($0.value)) } + [JSONMember("bodies", .bool(bodies))])
    capture[at: "seconds"] = seconds.map { JSONValue($0) } ?? .null
    capture[at: "count"] = count.map { JSONValue($0) } ?? .null
    listing =
      "/requests?scope=cluster&limit=\(RequestTail.listedMax)"
      + filters.map { "&\($0.key)=\(PercentEncoding.encoded($0.value.utf8))" }.joined()
  }

  /// Why the options are wrong.
  public var fault: String? {
    do { _ = try Capture(capture) } catch { return error.reason }
    return nil
  }

  public func run(configuration path: String, replaces: Bool) -> Int32 {
    guard let (configuration, _) = NodeCommands.load(path) else { return 1 }
    let client: AdminClient = AdminClient(configuration)
    for number in [SIGINT, SIGTERM, SIGHUP, SIGPIPE] { signal(number) { _ in isInterrupted.store(true, ordering: .relaxed) } }
    do throws(AdminClient.Failure) {
      let nodes: [JSONValue] = try client.json(listing)[at: "nodes"].members.map(\.value)
      let running: JSONValue? = nodes.map { $0[at: "recording"] }.first {
        $0[text: "mode"] == "all" || $0[text: "mode"] == "capture" && !replaces
      }
      var own: JSONValue?
      if let other = running?["capture"], !other.isNull {
        let wanted: JSONValue = capture.picking(Capture.filterNames)
        let isNarrower: Bool =
          !wanted.members.isEmpty && other.picking(Capture.filterNames).members.contains { wanted[$0.name] != $0.value }
        let hasEndedSomewhere: Bool = nodes.contains { $0[at: "recording"][text: "mode"] == "off" }
        if isNarrower || hasEndedSomewhere || capture.isTrue("bodies") && !other.isTrue("bodies") {
          return NodeCommands.fail("the running capture \(other.text()) does not record all of that; pass --replace")
        }
        NodeCommands.complain("Following the capture that is running, within its own limits: \(other.text())")
      } else if running == nil {
        own = try start(client)
      } else {
        NodeCommands.complain("Waiting for requests. Press Ctrl-C to stop.")
      }
      defer {
        if let own, (try? client.json("/requests?limit=1"))?[at: "recording"]["capture"] == own {
          _ = try? client.json(AdminPath.stopCapture.rawValue, posting: [:])
        }
      }
      try follow(client, after: Set(nodes.flatMap { $0[at: "requests"].elements }.compactMap { $0[text: "id"] }))
      return 0
    } catch { return NodeCommands.fail(error.description) }
  }

  /// - Returns: the capture as the node has it.
  private func start(_ client: AdminClient) throws(AdminClient.Failure) -> JSONValue {
    let started: JSONValue = try client.json(AdminPath.startCapture.rawValue, posting: capture)
    let limits: JSONValue = started[at: "recording"][at: "capture"]
    for node in started[at: "unreached"].strings { NodeCommands.complain("warning: \(node) did not confirm the capture") }
    NodeCommands.complain(
      "Capturing up to \(limits[at: "count"].text()) requests for \(limits[at: "seconds"].text()) s on "
        + started[at: "applied"].strings.joined(separator: ", ") + ". Press Ctrl-C to stop.")
    return limits
  }

  private func follow(_ client: AdminClient, after earlier: Set<String>) throws(AdminClient.Failure) {
    let end: MonotonicTime? = seconds.map { SystemTime().monotonic().advanced(byNanoseconds: UInt64($0) * 1_000_000_000) }
    var (seen, silent, printed): ([String: Set<String>], Set<String>, Int) = ([:], [], 0)
    while !isInterrupted.load(ordering: .relaxed) {
      let nodes: [JSONMember] = try client.json(listing)[at: "nodes"].members
      var fresh: [JSONValue] = []
      for node in nodes {
        guard let requests = node.value["requests"]?.arrayValue else {
          if silent.insert(node.name).inserted { NodeCommands.complain("warning: \(node.name) does not respond; its requests are missing") }
          continue
        }
        let unseen: [JSONValue] = requests.filter { !(seen[node.name] ?? earlier).contains($0[text: "id"] ?? "") }
        if unseen.count == RequestTail.listedMax { NodeCommands.complain("warning: \(node.name) may have more requests than are shown") }
        fresh += unseen.reversed().map { $0.merging(["node": .string(node.name)]) }
        seen[node.name] = Set(requests.compactMap { $0[text: "id"] })
      }
      for request in fresh.sorted(by: { $0[text: "time"] ?? "" < $1[text: "time"] ?? "" }) where !isInterrupted.load(ordering: .relaxed) {
        print(try text(of: request, client, namesNode: nodes.count > 1))
        fflush(nil)
        printed += 1
        if printed == count { return }
      }
      if let end, SystemTime().monotonic() >= end { return }
      if nodes.allSatisfy({ $0.value[at: "recording"][text: "mode"] ?? "off" == "off" }) {
        return NodeCommands.complain("The capture has ended.")
      }
      usleep(RequestTail.pollMicroseconds)
    }
  }

  private func text(of summary: JSONValue, _ client: AdminClient, namesNode: Bool) throws(AdminClient.Failure) -> String {
    if form == .line { return RecordText.line(summary, namesNode: namesNode) }
    let found: JSONValue = try client.json("/requests?scope=cluster&id=\(summary[text: "id"] ?? "")")
    let record: JSONValue = summary.merging(found[at: "nodes"][at: summary[text: "node"] ?? ""][at: "requests"].elements.first ?? .null)
    if form == .json { return record.text() }
    return ([RecordText.line(record, namesNode: namesNode)] + RecordText.details(record, bodies: capture.isTrue("bodies"))).joined(
      separator: "\n")
  }
}
