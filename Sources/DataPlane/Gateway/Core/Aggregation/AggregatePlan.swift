// An aggregate, compiled: its parts, and the order in which they can run.
import APIModel
import AWSWire
import Runtime
import VTL

public final class AggregatePlan: Sendable {
  let definition: AggregateDefinition
  let parts: [PartPlan]
  let template: Template?
  /// By part: 1 for those that start at once, and one more than the latest dependency for the others.
  let rounds: [Int]
  /// One bit for each part whose result a placeholder reads.
  let readParts: UInt64
  /// What the parts' requests take from the client's request.
  let requestSources: [PlaceholderText.Source]
  /// Whether a placeholder reads the request's body as JSON.
  let parsesBody: Bool

  /// The servers of the AWS services that parts call.
  public var servers: [Backend.Server] { parts.compactMap { $0.service?.server } }

  public init(
    _ definition: AggregateDefinition, route: RouteKey, functions: FunctionResolver, services: ServiceDirectory
  ) throws(AggregateError) {
    guard (1...AggregateDefinition.partsMax).contains(definition.parts.count) else {
      throw AggregateError("needs between 1 and \(AggregateDefinition.partsMax) parts", at: ["parts"])
    }
    let parameters: [String] = route.segments.compactMap { segment in
      switch segment {
      case .parameter(let name), .greedy(let name): name
      case .literal: nil
      }
    }
    let names: [String] = definition.parts.map(\.name)
    let parts: [PartPlan] = try definition.parts.map { part throws(AggregateError) in
      do throws(AggregateError) {
        let plan: PartPlan = try PartPlan(part, parameters: parameters, parts: names, functions: functions, services: services)
        try AggregatePlan.check(plan, in: definition, parameters: parameters)
        return plan
      } catch { throw AggregateError(error.message, at: ["parts", part.name] + error.place) }
    }
    do throws(TemplateError) { template = try definition.template.map { text throws(TemplateError) in try Template(text) } } catch {
      throw AggregateError("does not compile: \(error)", at: ["template"])
    }
    (self.definition, self.parts, rounds) = (definition, parts, try AggregatePlan.rounds(of: parts))
    let sources: [PlaceholderText.Source] = parts.flatMap(\.sources)
    readParts = sources.reduce(0) { bits, source in if case .part(let index, _) = source { bits | 1 << index } else { bits } }
    requestSources = sources.filter { if case .part = $0 { false } else { true } }
    parsesBody = sources.contains { if case .body = $0 { true } else { false } }
  }

  func timeout(of part: PartPlan) -> UInt64 { min(part.definition.timeoutNanoseconds ?? .max, definition.timeoutNanoseconds) }

  private static func check(_ plan: PartPlan, in definition: AggregateDefinition, parameters: [String]) throws(AggregateError) {
    let part: AggregateDefinition.Part = plan.definition
    guard part.name.utf8.allSatisfy({ PercentEncoding.isUnreserved($0) && $0 != UInt8(ascii: ".") }) else {
      throw AggregateError("a part's name may contain letters, digits, `-` and `_`")
    }
    if (PlaceholderText.reservedNames + parameters + [AggregateProgress.errorsMember]).contains(part.name) {
      throw AggregateError("`\(part.name)` has another meaning in placeholders or in the response; rename the part")
    }
    for (index, other) in definition.parts.enumerated() where plan.dependencies & 1 << index != 0 && other.isOptional && !part.isOptional {
      throw AggregateError("needs `\(other.name)`, which is optional; make both optional or both required")
    }
    if plan.sendsEvent, part.cacheNanoseconds > 0 || definition.cacheNanoseconds > 0 {
      throw AggregateError("gets the whole request as its event, so its result cannot be cached; give it a `body` or remove `cache`")
    }
    if part.body != nil, part.method == "GET" { throw AggregateError("a GET cannot have a `body`", at: ["method"]) }
  }

  private static func rounds(of parts: [PartPlan]) throws(AggregateError) -> [Int] {
    var rounds: [Int] = parts.map { _ in 0 }
    var done: UInt64 = 0
    for round in 1...parts.count {
      let ready: [Int] = parts.indices.filter { rounds[$0] == 0 && parts[$0].dependencies & ~done == 0 }
      for index in ready { (rounds[index], done) = (round, done | 1 << index) }
    }
    let stuck: [String] = parts.indices.filter { rounds[$0] == 0 }.map { parts[$0].definition.name }
    guard let first = stuck.first else { return rounds }
    throw AggregateError(
      "can never start, because parts wait for each other in a cycle: \(stuck.joined(separator: ", "))", at: ["parts", first])
  }
}
