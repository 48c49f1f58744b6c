// The log record of one request in AWS's format (AWS WAF developer guide, "Log fields for web ACL traffic").
import APIModel
import Gateway
import Proxy
import Runtime
import WAF

struct FirewallLogRecord {
  let verdict: WAFVerdict
  let redaction: Redaction

  private var rules: [RuleInfo] { verdict.program.rules }

  /// What logging filters compare: the final action, and then those of the rules that have only counted.
  var actions: [String] {
    [verdict.isBlocked ? "BLOCK" : "ALLOW"]
      + verdict.matches.filter { $0.action == .count }.map { rules[$0.rule].isExcluded ? "EXCLUDED_AS_COUNT" : "COUNT" }
  }

  func json(_ routed: RoutedRequest) -> JSONValue {
    let request: ObservedRequest = ObservedRequest(routed, verdict, hiding: redaction, valueBytesMax: 1_024)
    let identity: StageIdentity = routed.invocation.stage.identity
    let last: Int? = verdict.terminatingRule.map { rules[$0].parent ?? $0 }
    let counted: [WAFMatch] = verdict.matches.filter { $0.action == .count && (rules[$0.rule].parent == nil || $0.ruleAction != .count) }
    let groups: [Int] = rules.indices.filter { rules[$0].parent == nil && rules[$0].groupID != nil && $0 <= last ?? .max }
    var record: JSONValue = [
      "timestamp": JSONValue(request.time.nanoseconds / 1_000_000), "formatVersion": 1, "webaclId": .string(verdict.program.acl.arn),
      "terminatingRuleId": .string(last.map { rules[$0].name } ?? WebACLActivity.defaultRule),
      "terminatingRuleType": .string(last.map { rules[$0].type } ?? "REGULAR"), "action": .string(actions[0]),
      "terminatingRuleMatchDetails": details(last == nil ? nil : verdict.matches.last), "httpSourceName": "APIGW",
      "httpSourceId": .string("\(identity.accountID):\(identity.apiID):\(identity.stage)"), "ruleGroupList": .array(groups.map(group)),
      "rateBasedRuleList": .array(verdict.matches.compactMap(rate)),
      "nonTerminatingMatchingRules": .array(counted.map { entry($0, as: rules[$0.rule].parent ?? $0.rule, $0.action) }),
      "requestHeadersInserted": headers(request.insertedHeaders).unlessEmpty,
      "responseCodeSent": request.responseCode.map { JSONValue($0) } ?? JSONValue.null,
    ]
    record[at: "httpRequest"] = [
      "clientIp": .string(request.client), "country": .string(request.country), "headers": headers(request.headers),
      "uri": .string(request.path), "args": .string(request.query), "httpVersion": .string(request.version),
      "httpMethod": .string(request.method), "requestId": .string(routed.view.exchange.clientRequestID),
    ]
    record[at: "labels"] = JSONValue.array(request.labels.map { ["name": .string($0)] }).unlessEmpty
    record[at: "oversizeFields"] = JSONValue(strings: verdict.oversizeFields).unlessEmpty
    (record[text: "ja3Fingerprint"], record[text: "ja4Fingerprint"]) = (verdict.ja3, verdict.ja4)
    return record
  }

  private func headers(_ all: [WAFAction.Header]) -> JSONValue {
    .array(all.map { ["name": .string($0.name), "value": .string($0.value)] })
  }

  private func details(_ match: WAFMatch?) -> JSONValue {
    guard let detail = match?.detail else { return [] }
    let data: JSONValue = .string(redaction.hidesMatch(at: detail.location) ? Redaction.text : detail.data)
    return [["conditionType": .string(detail.condition), "location": .string(detail.location), "matchedData": [data]]]
  }

  private func entry(_ match: WAFMatch, as index: Int, _ action: WAFMatch.Action) -> JSONValue {
    var result: JSONValue = [
      "ruleId": .string(rules[index].name), "action": .string(action.rawValue.uppercased()), "ruleMatchDetails": details(match),
    ]
    result[text: "overriddenAction"] =
      (rules[index].overriddenAction?.rawValue ?? (action == match.ruleAction ? nil : match.ruleAction.rawValue))?.uppercased()
    return result
  }

  private func group(_ index: Int) -> JSONValue {
    let matches: [WAFMatch] = verdict.matches.filter { rules[$0.rule].parent == index }
    let counted: [WAFMatch] = matches.filter { $0.ruleAction == .count && !rules[$0.rule].isExcluded }
    let excluded: [JSONValue] = matches.filter { rules[$0.rule].isExcluded }.map {
      ["exclusionType": "EXCLUDED_AS_COUNT", "ruleId": .string(rules[$0.rule].name)]
    }
    return [
      "ruleGroupId": .string(rules[index].groupID ?? ""),
      "terminatingRule": matches.first { $0.ruleAction != .count }.map { entry($0, as: $0.rule, $0.ruleAction) } ?? JSONValue.null,
      "nonTerminatingMatchingRules": .array(counted.map { entry($0, as: $0.rule, .count) }),
      "excludedRules": JSONValue.array(excluded).unlessEmpty,
    ]
  }

  private func rate(_ match: WAFMatch) -> JSONValue? {
    guard let rate = rules[match.rule].rate else { return .none }
    let type: String =
      rate.keys == [.ip] ? "IP" : rate.keys == [.forwardedIP] ? "FORWARDED_IP" : rate.keys.isEmpty ? "CONSTANT" : "CUSTOMKEYS"
    var result: JSONValue = [
      "rateBasedRuleId": .string("\(verdict.program.acl.arn)_\(verdict.program.path(ofRule: match.rule))"),
      "rateBasedRuleName": .string(rules[match.rule].name), "limitKey": .string(type), "maxRateAllowed": JSONValue(rate.limit),
      "evaluationWindowSec": JSONValue(rate.windowSeconds),
    ]
    if type == "CUSTOMKEYS" {
      result[at: "customValues"] = .array(zip(rate.keys, match.rateKey).map(customValue))
    } else {
      result[text: "limitValue"] = match.rateKey.first
    }
    return result
  }

  private func customValue(_ key: WAFStatement.RateKey, _ value: String) -> JSONValue {
    let redaction: Redaction = redaction.forRateKeys
    let (kind, name, shown): (String, String?, String) =
      switch key {
      case .ip: ("IP", nil, value)
      case .forwardedIP: ("FORWARDED_IP", nil, value)
      case .asn: ("ASN", nil, value)
      case .method: ("HTTP_METHOD", nil, redaction.value(value, of: .method))
      case .header(let name, _): ("HEADER", name, redaction.header(name, value))
      case .cookie(let name, _): ("COOKIE", name, redaction.cookie(name, value))
      case .queryArgument(let name, _): ("QUERY_ARGUMENT", name, redaction.argument(name, value))
      case .queryString: ("QUERY_STRING", nil, redaction.query(value))
      case .uriPath: ("URI_PATH", nil, redaction.value(value, of: .uriPath))
      case .labelNamespace(let name): ("LABEL_NAMESPACE", name, value)
      case .ja3: ("JA3_FINGERPRINT", nil, value)
      case .ja4: ("JA4_FINGERPRINT", nil, value)
      }
    return ["key": .string(kind), "name": name.map(JSONValue.string) ?? JSONValue.null, "value": .string(String(shown.prefix(32)))]
  }
}
