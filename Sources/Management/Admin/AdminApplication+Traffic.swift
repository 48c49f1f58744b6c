// The admin listener's endpoints for traffic history: CloudWatch's API, `/apis` and `/overview`.
import Dispatch
import Gateway
import Proxy
import Runtime
import Telemetry

extension AdminApplication {
  /// Minutes since 1970.
  var thisMinute: UInt32 { UInt32(truncatingIfNeeded: time.wall().nanoseconds / 60_000_000_000) }

  private static func newRequestID() -> String {
    var system = SystemRandomNumberGenerator()
    return String(system.next(), radix: 16) + String(system.next(), radix: 16)
  }

  private static func form(ofCall request: LocalRequest) -> AWSCall.Form {
    request.path != "/" ? .cbor : request.field("x-amz-target") != nil ? .json : .query
  }

  /// The response to a call of CloudWatch's API that the gate has refused.
  func cloudWatchRefusal(_ refusal: AWSFault, of request: LocalRequest) -> LocalResponse {
    if ["InvalidClientTokenId", "SignatureDoesNotMatch"].contains(refusal.code) { source.noteWrongSecret(request.clientAddress) }
    return AWSCall.response(refusal, AdminApplication.form(ofCall: request), requestID: AdminApplication.newRequestID())
  }

  /// A call of CloudWatch's API.
  func cloudWatch(_ request: LocalRequest) -> Answer {
    if let refusal = gate.refusalToClient(request, now: time.wall()) { return .now(cloudWatchRefusal(refusal, of: request)) }
    let (id, form): (String, AWSCall.Form) = (AdminApplication.newRequestID(), AdminApplication.form(ofCall: request))
    do throws(AWSFault) {
      let call = try AWSCall(request, of: CloudWatchQuestion.service)
      let question = try CloudWatchQuestion(call)
      let minute = thisMinute
      return .later { [source] tell in
        if case .list(let list) = question {
          // CloudWatch knows a metric for two weeks (ListMetrics).
          return source.trafficSeries { series in
            let recent = series.filter { UInt64($0.lastMinute) + 14 * 24 * 60 >= UInt64(minute) }
            tell(call.response(list.answer(recent, minute: minute), requestID: id))
          }
        }
        let answer: @Sendable (CloudWatchQuestion, [MetricSearch: [FoundMetric]]) -> Void = { question, searched in
          let queries = question.queries + searched.values.flatMap { $0.map(\.query) }
          let series = Set(queries.flatMap(\.seriesNumbers))
          source.findTraffic(
            Array(series), from: question.firstMinute(of: queries), through: max(1, queries.map(\.end).max() ?? 1) - 1,
            periods: MetricQuery.periods(of: queries), isLocal: false
          ) { found in
            // Not on the recorder's queue, which has requests to count.
            DispatchQueue.global().async {
              do throws(AWSFault) {
                tell(call.response(try question.answer(found, searched: searched), requestID: id))
              } catch { tell(AWSCall.response(error, form, requestID: id)) }
            }
          }
        }
        guard case .data(let data) = question, !data.searches.isEmpty else { return answer(question, [:]) }
        source.trafficSeries { series in
          DispatchQueue.global().async {
            var data = data
            let searched = data.search(among: series.filter { $0.lastMinute >= data.whole.lowerBound }.map(\.series))
            answer(.data(data), searched)
          }
        }
      }
    } catch { return .now(AWSCall.response(error, form, requestID: id)) }
  }

  func apis(_ format: AdminFormat, _ request: LocalRequest) -> Answer {
    let text = AdminPath.value(of: "minutes", in: request.query) ?? "5"
    guard let minutes = UInt32(text), (1...TrafficViews.minutesMax).contains(minutes) else {
      return .now(.message(400, "/apis accepts minutes=1 to minutes=\(TrafficViews.minutesMax)."))
    }
    let now = thisMinute
    let from = now - min(now, minutes - 1)
    let isLocal = AdminPath.value(of: "scope", in: request.query) == "node"
    return .later { [source] tell in
      source.trafficSeries { series in
        let recent = series.filter { UInt64($0.lastMinute) + UInt64(minutes) > UInt64(now) }.map(\.series)
        source.findTraffic(recent.map(\.number), from: from, through: now, periods: nil, isLocal: isLocal) { found in
          tell(AdminViews.response(TrafficViews.apis(recent, found, from: from, through: now), format))
        }
      }
    }
  }

  // MARK: at a glance

  var certificates: JSONValue {
    let now = Int64(time.wall().nanoseconds / 1_000_000_000)
    func date(_ seconds: Int64) -> JSONValue { .string(WallTime(secondsSinceEpoch: UInt64(max(0, seconds))).rfc3339) }
    let automatic: [String: JSONValue] = source.automaticCertificateStatus()
    return .array(
      source.certificates().map { listener, certificate in
        .object(
          [
            JSONMember("listener", .string(listener)), JSONMember("names", .array(certificate.names.map { .string($0) })),
            JSONMember("subject", .string(certificate.subject)), JSONMember("issuer", .string(certificate.issuer)),
            JSONMember("not_before", date(certificate.notBefore)), JSONMember("not_after", date(certificate.notAfter)),
            JSONMember("days_left", JSONValue((certificate.notAfter - now) / 86_400)), JSONMember("serial", .string(certificate.serial)),
            JSONMember("fingerprint", .string(certificate.fingerprint)),
          ] + (certificate.names.first.flatMap { automatic[$0] }.map { [JSONMember("acme", $0)] } ?? []))
      })
  }

  func overview(_ uptime: UInt64, _ reports: [WorkerReport]) -> JSONValue {
    .object([
      JSONMember("stats", AdminViews.statistics(identity, uptime, statistics.traffic(), WorkerReport.merged(reports))),
      JSONMember("cache", CacheViews.cache(source.cache(), hot: source.hotKeys())),
      JSONMember("limits", LimitViews.limits(source.limits())),
      JSONMember("certificates", certificates),
      JSONMember("changes", .array(source.recentChanges().map(AdminViews.change))),
      JSONMember("problems", ChangeViews.problems(source.problems())),
      JSONMember("warnings", ChangeViews.list((source.maintenance?.warnings ?? []) + (controlPlane?.warnings ?? []))),
    ])
  }
}
