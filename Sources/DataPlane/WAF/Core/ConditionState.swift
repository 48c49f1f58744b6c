// Tests conditions against one request, and holds the labels that its rules have added.
import APIModel
import Proxy
import Runtime

struct ConditionState {
  private enum KeyValue {
    case address(SocketAddress)
    case number(UInt32)
    case text(ByteView)
  }

  private static let forwardedAddressesMax: Int = 10
  private static let loggedBytesMax: Int = 256

  var parts: RequestParts = RequestParts()
  private(set) var labels: [(text: ByteView, truth: Truth)] = []
  private var detected: (test: Condition.TextTest, text: ByteView)?
  private let workspace: PatternWorkspace = PatternWorkspace()

  mutating func begin(_ request: WAFRequest, _ program: WebACLProgram) {
    parts.begin(request, sources: UnsafeBufferPointer(program.sources), bodyBytesMax: program.bodyBytesNeeded - 1)
    if !labels.isEmpty { labels.removeAll(keepingCapacity: true) }
  }

  mutating func add(label: ByteView, _ truth: Truth) {
    if !labels.contains(where: { $0.truth == truth && $0.text.isEqual(to: label) }) { labels.append((label, truth)) }
  }

  /// What a detector of the last rule has found.
  var matchDetail: (condition: String, location: String, data: String)? {
    guard let detected, let report = detected.test.report else { return nil }
    return (report.condition, report.location, detected.text.upTo(ConditionState.loggedBytesMax).text)
  }

  /// - Returns: nil if the rule has to wait for the body or for a counter.
  @inline(__always)
  mutating func test(rule condition: Condition?, _ secret: KeyedHash.Key, _ count: WAFEvaluator.RateCounter) -> Truth? {
    guard let condition else { return .yes }
    if detected != nil { detected = nil }
    let truth: Truth = test(condition)
    if parts.needsBody { return nil }
    guard truth != .no, case .rate(let rate) = condition else { return truth }
    var hash: KeyedHash = KeyedHash(secret)
    hash.add(rate.seed)
    let hasKey: Bool = read(rate.keys) { value in
      switch value {
      case .address(let address):
        hash.add(address.high)
        hash.add(address.low)
      case .number(let number): hash.add(UInt64(number))
      case .text(let text): hash.add(text.start, text.count)
      }
    }
    return hasKey ? count(rate.index, hash.value()).map(Truth.init) : .no
  }

  /// For a rate-based statement, this is whether the request is in its scope.
  private mutating func test(_ condition: Condition) -> Truth {
    switch condition {
    case .text(let text): return test(text)
    case .all(let conditions): return Truth.all(conditions) { test($0) }
    case .any(let conditions): return Truth.any(conditions) { test($0) }
    case .not(let inner): return test(inner).negated
    case .label(let key): return Truth.any(labels) { key.matches($0.text) ? $0.truth : .no }
    case .rate(let rate): return rate.scopeDown.map { test($0) } ?? .yes
    case .address(let check, nil): return Truth(test(check, parts.request.client, origin: "awswaf:clientip"))
    case .address(let check, let header?):
      return Truth.any(addresses(in: header)) { Truth($0.map { test(check, $0, origin: "awswaf:forwardedip") } ?? header.fallbackMatches) }
    }
  }

  private mutating func test(_ test: Condition.TextTest) -> Truth {
    let extract: RequestParts.Extract = parts.extract(test.source)
    if let forced = extract.forced { return Truth(forced) }
    for index in extract.range {
      let value: ValueList.Value = parts.list.values[index]
      if test.traits != 0 && value.traits & test.traits == 0 { continue }
      let truth: Truth = test.matcher.test(value, workspace)
      if truth == .no { continue }
      if test.report != nil { detected = (test, value.text) }
      return truth
    }
    return .no
  }

  private mutating func test(_ check: Condition.AddressTest, _ address: SocketAddress, origin: StaticString) -> Bool {
    switch check {
    case .set(let set): return set.contains(address)
    case .systems(let numbers, let database): return numbers.contains(database.autonomousSystem(of: address))
    case .countries(let codes, let database):
      let (country, region) = database.location(of: address)
      // A geo statement labels every request that it inspects.
      for hasRegion in [false, true] {
        let label: ByteView = parts.list.arena.text(bytesMax: 64 + country.count + region.count) { out in
          out.put(ByteView(literal: origin))
          out.put(ByteView(literal: hasRegion ? ":geo:region:" : ":geo:country:"))
          out.put(country)
          guard hasRegion else { return }
          out.put(UInt8(ascii: "-"))
          out.put(region)
        }
        add(label: label, .yes)
      }
      return codes.contains { $0.isEqual(to: country) }
    }
  }

  /// The addresses at the header's position, with nil for an invalid one. Empty without the header.
  private mutating func addresses(in header: Condition.Forwarded) -> [SocketAddress?] {
    let lines: Range<Int> = parts.extract(header.source).range
    let items: [ByteView] = lines.flatMap { parts.list.values[$0].text.parts(",") }
    if items.isEmpty { return lines.isEmpty ? [] : [nil] }
    let chosen: ArraySlice<ByteView> =
      header.position == .first ? items.prefix(1) : items.suffix(header.position == .last ? 1 : ConditionState.forwardedAddressesMax)
    return chosen.map { $0.cut(at: "%").after == nil ? SocketAddress(host: Array($0.trimmed.buffer), port: 0)?.unmapped : nil }
  }

  /// The values that a rate-based rule counts the request by. Empty for other rules.
  mutating func rateKey(of condition: Condition?) -> [String] {
    guard case .rate(let rate) = condition else { return [] }
    var texts: [String] = []
    _ = read(rate.keys) { value in
      switch value {
      case .address(let address): texts.append(address.hostText)
      case .number(let number): texts.append(String(number))
      case .text(let text): texts.append(text.upTo(ConditionState.loggedBytesMax).text)
      }
    }
    return texts
  }

  /// Requests for which a fallback of MATCH applies share one value.
  /// - Returns: false if the request lacks a part of the key, so that the rule does not count it.
  @inline(__always)
  private mutating func read(_ keys: [Condition.Rate.Key], _ visit: (KeyValue) -> Void) -> Bool {
    let invalid: KeyValue = .text(ByteView(literal: "INVALID"))
    for key in keys {
      switch key {
      case .address(let header), .system(let header, _):
        var address: SocketAddress? = parts.request.client
        if let header {
          guard let first = addresses(in: header).first, first != nil || header.fallbackMatches else { return false }
          address = first
        }
        if case .system(_, let database) = key, let address {
          visit(.number(database.autonomousSystem(of: address)))
        } else {
          visit(address.map(KeyValue.address) ?? invalid)
        }
      case .text(let source):
        let extract: RequestParts.Extract = parts.extract(source)
        guard extract.forced ?? !extract.range.isEmpty else { return false }
        // Repeated values share a count too, or a client could vary the one that its backend ignores.
        visit(extract.range.count == 1 ? .text(parts.list.values[extract.range.lowerBound].text) : invalid)
      case .labels(let namespace):
        let found: [String] = labels.filter { namespace.matches($0.text) }.map(\.text.text)
        if found.isEmpty { return false }
        visit(.text(parts.list.arena.copy(found.sorted().joined(separator: ",").utf8)))
      }
    }
    return true
  }
}
