// Finds the `Api` and `HttpApi` events of functions and state machines, and the API that each belongs to.
import Runtime

/// An event that adds a route to a SAM API.
struct SAMEvent {
  /// The function or state machine.
  let target: Resource
  let name: String
  let properties: Node
  let origin: Origin?
  /// The unresolved names that decide whether the event exists.
  let doubts: [String]

  var auth: Node { properties["Auth"] }

  func mistake(at node: Node = .null, _ message: String) -> String {
    target.expansion.mistake(at: node.origin ?? origin, "\(Shown.text(target.id)), event \(Shown.text(name)): \(message)")
  }
}

/// Collects the events of a stack.
enum SAMEvents {
  private struct Flavor {
    let event: String
    let idProperty: String
    let implicitID: String
    var type: String { "AWS::Serverless::" + event }
  }

  private static let flavors: [Flavor] = [
    Flavor(event: "Api", idProperty: "RestApiId", implicitID: "ServerlessRestApi"),
    Flavor(event: "HttpApi", idProperty: "ApiId", implicitID: "ServerlessHttpApi"),
  ]

  private static func hasEvents(_ resource: Resource) -> Bool {
    resource.type == "AWS::Serverless::Function" || resource.type == "AWS::Serverless::StateMachine"
  }

  /// Adds the APIs that events without an API id belong to. Ids are not evaluated, because nested stacks are not loaded yet.
  static func addImplicitAPIs(to template: Template) {
    let macros: MacroExpander = MacroExpander(evaluator: template.evaluator)
    for (_, resource) in template.resources.entries where hasEvents(resource) {
      let written: Node = macros.expand(resource.properties["Events"])
      let events: Node = Evaluator.call(in: written) == nil ? written : template.evaluator.evaluate(written)
      for (_, entry) in events.members {
        let isPlain: Bool = entry["Type"].string != nil && !entry["Properties"].members.contains { $0.name.hasPrefix("Fn::") }
        let event: Node = isPlain ? entry : template.evaluator.evaluate(entry)
        guard let flavor = flavors.first(where: { $0.event == event["Type"].string }) else { continue }
        let id: Node = event["Properties"][flavor.idProperty]
        if let name = id["Ref"].string, !flavors.contains(where: { $0.implicitID == name }) {
          addStandIn(name, flavor, to: template, at: id.origin)
        }
        guard id.isNull, template.resources[flavor.implicitID]?.type != flavor.type else { continue }
        template.resources[flavor.implicitID]?.warn(
          "SAM replaces this resource by its implicit API, which has the same logical id; rename it")
        var api: Node = ["Type": Node(flavor.type), "Implicit": Node(flag: true)]
        if flavor.event == "Api" { api["Properties"] = ["StageName": "Prod"] }
        api.origin = entry.origin
        template.add(flavor.implicitID, api)
      }
    }
  }

  /// Stands in for an API that the template refers to and does not define, so that its routes are listed. They are not served.
  private static func addStandIn(_ name: String, _ flavor: Flavor, to template: Template, at origin: Origin?) {
    guard template.resources[name] == nil, !template.declares(parameter: name) else { return }
    let id: String = template.prefix + name
    let declared: [String] = template.resources.entries.compactMap { name, resource in
      resource.type == flavor.type && resource.origin?.pointer.tokens.last == name ? name : nil
    }
    let correction: String = NearMiss.nearest(to: name, among: declared).map { "write \(Shown.text($0)) if that is meant, or " } ?? ""
    let step: String = "\(correction)add its \(flavor.type) to the template"
    let message: String = "the API \(Shown.text(id)) is not defined, so its routes are not served; \(step)"
    var api: Node = ["Type": Node(flavor.type), "Implicit": Node(flag: true), "Properties": ["StageName": "default"]]
    api.origin = origin
    api.doubts = [template.expansion.cause(id, .missing(name: id, line: nil), at: origin, message)]
    template.add(name, api)
  }

  /// The events by the id of their API. Other kinds of events are reported as skipped.
  static func byAPI(in stack: Stack, audit: PropertyAudit) -> [String: [SAMEvent]] {
    var events: [String: [SAMEvent]] = [:]
    for resource in stack.allResources where hasEvents(resource) && !resource.existence.isFalse {
      let all: Node = resource["Events"]
      if !all.isMap, !all.isNull, all.unresolved.isEmpty { resource.fail(at: all, "Events must be a map") }
      stack.expansion.demand(all.isMap ? all.doubts : all.unresolved)
      for (name, entry) in all.members {
        let properties: Node = entry["Properties"]
        var doubts: [String] = resource.doubts + all.doubts + entry.doubts + properties.doubts
        doubts += audit.check(event: entry, named: name)
        if !properties.isMap, !properties.isNull { doubts.append(resource.mistake(at: entry, "the Properties of an event must be a map")) }
        let event: SAMEvent = SAMEvent(target: resource, name: name, properties: properties, origin: entry.origin, doubts: doubts)
        guard let type = entry["Type"].knownText else {
          stack.expansion.demand(entry.unresolved.isEmpty ? [event.mistake("Type is missing; add one, such as Api")] : entry.unresolved)
          continue
        }
        guard let flavor = flavors.first(where: { $0.event == type }) else {
          if let meant = flavors.first(where: { $0.event.lowercased() == type.words().joined().lowercased() }) {
            stack.expansion.demand([
              event.mistake(at: entry["Type"], "there is no event type \(Shown.text(type)); did you mean \(meant.event)?")
            ])
            continue
          }
          if resource.isFunction, TriggerTargets.eventTypes.contains(type) { continue }
          if resource.isFunction, stack.expansion.inputs.copiesFunctions, SAMServiceEvents.types.contains(type) { continue }
          if SAMStateMachineEvents.expands(type, of: resource) { continue }
          let problem: String? = SAMStateMachineEvents(machine: resource).localProblem(ofRule: name)
          let topic: TemplateFinding.Topic? =
            SAMStateMachineEvents.topic(ofEvent: name, of: resource) ?? SAMServiceEvents.topic(ofEvent: name, of: resource)
          let advice: String =
            SAMStateMachineEvents.canExpand(type, of: resource)
            ? "only a deployer with `companion.roles` creates it" : "Tidegate has no such trigger; use `tidegate invoke`"
          resource.warn(
            at: entry,
            "the event \(Shown.text(name)) of type \(Shown.text(type)) is skipped; " + (problem.map { "\($0); outside `dev`, " } ?? "")
              + advice,
            topic: problem == nil ? topic : nil)
          continue
        }
        guard let api = api(of: event, flavor, in: stack) else { continue }
        events[api.id, default: []].append(event)
      }
    }
    return events
  }

  private static func api(of event: SAMEvent, _ flavor: Flavor, in stack: Stack) -> Resource? {
    let id: Node = event.properties[flavor.idProperty]
    let resources: OrderedMap<Resource> = event.target.template.resources
    let named: Resource? = resources[id.text ?? (id.isNull ? flavor.implicitID : "")]
    if let api = stack.resource(id, ofType: flavor.type) ?? named, api.type == flavor.type { return api }
    stack.expansion.charge(resources.entries.count * 8, at: event.origin)
    let other: Resource? = named ?? resources.entries.first { $0.value.physicalID == id.text }?.value
    if other?.existence.isFalse == true { return nil }
    if let other, other.type.hasPrefix("AWS::ApiGateway") {
      event.target.warn(
        at: id,
        "the event \(Shown.text(event.name)) adds no route, because \(Shown.text(other.id)) is not a SAM API; add a method to that API")
    } else {
      stack.expansion.demand([event.mistake(at: id, "\(flavor.idProperty) must refer to an \(flavor.type) of the same template")])
    }
    return nil
  }
}
