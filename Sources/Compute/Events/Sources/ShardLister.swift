// Lists the shards of a stream again and again, page by page, within the service's rate limit.
import Records
import Runtime

// SAFETY: one chain of callbacks uses the variables. Other threads call only `refresh`.
final class ShardLister: @unchecked Sendable {
  private static let shardsMax: Int = 50_000
  private static let pagesMax: Int = 5_000
  /// DynamoDB allows ten calls a second, which all nodes share.
  private static let pageInterval: Duration = .milliseconds(150)

  private let source: RunningSource
  private let client: StreamClient
  private let isRefreshWanted: Locked<Bool> = Locked(false)
  private var shards: [StreamShard] = []
  private var token: String?
  private var pages: Int = 0
  private var failures: Int = 0

  init(_ source: RunningSource, client: StreamClient) {
    self.source = source
    self.client = client
  }

  /// Asks for the next listing ahead of its time.
  func refresh() { isRefreshWanted.withLock { $0 = true } }

  /// Goes on until the source is stopped.
  /// - Parameter publish: gets only whole listings, because a parent that is missing counts as expired.
  func list(_ publish: @escaping @Sendable ([StreamShard]) -> Void) {
    guard !source.signal.isStopped else { return }
    client.shards(after: token) { [self] result in
      let interval: Duration = ShardLister.pageInterval * (source.host.membership.peers.count + 1)
      do { try add(result.get()) } catch {
        source.report(error, in: "listing")
        if !StreamClient.isTransient(error) { reset() }
        failures += 1
        return source.signal.after(SourceClient.delay(after: failures, endingWith: error)) { self.list(publish) }
      }
      // A first page is no progress if the listing has had to start over.
      if token == nil || pages > 1 {
        failures = 0
        source.status.withLock { $0.clear("listing") }
      }
      guard token == nil else { return source.signal.after(interval) { self.list(publish) } }
      publish(shards)
      let rest: Duration = interval * pages
      reset()
      source.signal.after(rest) { self.wait(seconds: self.client.transport.isAWS ? 30 : 5, publish) }
    }
  }

  private func add(_ page: StreamClient.ListingPage) throws {
    shards += page.shards
    token = page.nextToken
    pages += 1
    guard shards.count <= ShardLister.shardsMax, pages <= ShardLister.pagesMax else {
      throw SourceError("the stream's listing has more than \(ShardLister.shardsMax) shards or \(ShardLister.pagesMax) pages")
    }
  }

  private func reset() {
    shards = []
    token = nil
    pages = 0
  }

  private func wait(seconds: Int, _ publish: @escaping @Sendable ([StreamShard]) -> Void) {
    if isRefreshWanted.withLock({ exchange(&$0, with: false) }) || seconds == 0 { return list(publish) }
    source.signal.after(.seconds(1)) { self.wait(seconds: seconds - 1, publish) }
  }
}
