// Explains an aggregate as its call graph: the parts in the order in which they can start, each with what it waits for.
import APIModel
import Runtime

extension RequestExplanation {
  mutating func add(_ plan: AggregatePlan) {
    func seconds(_ nanoseconds: UInt64) -> JSONValue { RequestExplanation.number(Double(nanoseconds / 1_000_000) / 1000) }
    let definition: AggregateDefinition = plan.definition
    let whole: JSONValue = [
      "timeout": seconds(definition.timeoutNanoseconds), "cache": seconds(definition.cacheNanoseconds),
      "template": .bool(definition.template != nil),
    ]
    let merging: String = definition.template == nil ? "merged by name" : "merged by a template"
    let caching: String = definition.cacheNanoseconds == 0 ? "" : ", cached for \(seconds(definition.cacheNanoseconds).text()) s"
    add("aggregate", whole, "\(merging), \(seconds(definition.timeoutNanoseconds).text()) s at most\(caching)")
    for (round, part) in zip(plan.rounds, plan.parts).sorted(by: { $0.0 < $1.0 }) {
      let own: AggregateDefinition.Part = part.definition
      let after: [String] = plan.parts.enumerated().filter { part.dependencies & 1 << $0.offset != 0 }.map(\.element.definition.name)
      let value: JSONValue = [
        "round": JSONValue(round), "call": .string(part.summary), "after": .array(after.map { .string($0) }),
        "optional": .bool(own.isOptional),
        "timeout": seconds(plan.timeout(of: part)), "cache": seconds(own.cacheNanoseconds),
      ]
      let notes: [String?] = [
        own.isOptional ? "optional" : nil, own.timeoutNanoseconds.map { _ in "\(seconds(plan.timeout(of: part)).text()) s at most" },
        own.cacheNanoseconds == 0 ? nil : "cached for \(seconds(own.cacheNanoseconds).text()) s",
      ]
      let start: String = after.isEmpty ? "at once" : "after " + after.joined(separator: " and ")
      add("part \(own.name)", value, (["\(start): \(part.summary)"] + notes.compactMap { $0 }).joined(separator: ", "))
    }
  }
}

extension PartPlan {
  fileprivate var summary: String {
    switch definition.backend {
    case .upstream(let name): "\(String(decoding: method, as: UTF8.self)) \(definition.path ?? "/") at upstream \(name)"
    case .function(let name): "function \(name)"
    case .service(let uri, _): "\(uri) at \(service?.endpoint.url ?? "")"
    }
  }
}
