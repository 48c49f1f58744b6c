// A translator with stand-ins for the source and the node, and a summary of its results as lines of text.
import APIModel
import Config
import Foundation
import Runtime

@testable import Kubernetes

final class TranslatedCluster {
  let translator: Translator
  private(set) var objects: [ObjectKey: KubernetesObject] = [:]
  private(set) var served = ServingDelta()
  private(set) var statuses: [ObjectKey: JSONValue] = [:]
  private(set) var services: [ObjectKey: DesiredService] = [:]
  private(set) var watched: Set<ObjectKey> = []

  init(ports: ClosedRange<UInt16> = 20_000...29_999, busy: Set<UInt16> = []) {
    var settings = KubernetesSettings()
    (settings.ports, settings.namespace) = (ports, "default")
    translator = Translator(settings: settings, canBind: { !busy.contains($0) })
  }

  /// Reads the short form of Tests/Vectors/kubernetes/translation.yaml.
  static func objects(_ table: JSONValue) -> [KubernetesObject] {
    table.members.map { member in
      let words = member.name.split(separator: " ").map(String.init)
      let (kind, path) = (ObjectKind(rawValue: words[0])!, words[1].split(separator: "/").map(String.init))
      var json: JSONValue =
        kind.isCustom || kind == .service && member.value["spec"] == nil ? ["spec": member.value] : member.value
      json[at: "metadata"][text: "name"] = path.last
      json[at: "metadata"][text: "namespace"] = path.count == 2 ? path[0] : nil
      json[at: "metadata"][text: "creationTimestamp"] = "\(words.count > 2 ? words[2] : "2026")-01-01T00:00:00Z"
      for entry in json[at: "data"].members {
        let text: String = entry.value == "PEM" ? pem : entry.value.stringValue!
        json[at: "data"][text: entry.name] = kind == .secret ? Base64Text.string(text.utf8) : text
      }
      return KubernetesObject(kind, json)
    }
  }

  static func json(_ yaml: String) throws -> JSONValue { try YAMLValue.json(YAMLTree.compose(yaml.utf8)!) }

  /// A self-signed certificate with its key.
  private static let pem: String = {
    let (process, pipe) = (Process(), Pipe())
    process.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    process.arguments = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout -".split(separator: " ").map(String.init)
    (process.standardOutput, process.standardError) = (pipe, FileHandle.nullDevice)
    try! process.run()
    return String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
  }()

  @discardableResult func apply(_ yaml: String) throws -> ServingDelta {
    apply(Self.objects(try Self.json(yaml)).map(ObjectChange.init))
  }

  /// Translates until all named objects are fetched and all desired Services are stored.
  @discardableResult func apply(_ changes: [ObjectChange]) -> ServingDelta {
    var changes = changes
    repeat {
      for change in changes { objects[change.key] = change.object }
      translator.update(changes.filter { !$0.key.kind.isReadOnDemand || watched.contains($0.key) })
      let requests = translator.translate()
      watched = watched.subtracting(requests.released).union(requests.named)
      changes = requests.named.compactMap { objects[$0] }.map(ObjectChange.init)
      for case .status(let key, let status) in requests.writes { statuses[key] = status.isNull ? Optional.none : status }
      for case .service(let key, let service) in requests.writes {
        services[key] = service
        let stored = service.map { Self.stored($0, key) }
        if stored?.json != objects[key]?.json { changes.append(stored.map(ObjectChange.init) ?? ObjectChange(removing: key)) }
      }
    } while !changes.isEmpty
    statuses = statuses.filter { objects[$0.key] != nil }
    let delta = translator.takeDelta()
    served.merge(delta)
    return delta
  }

  static func stored(_ service: DesiredService, _ key: ObjectKey) -> KubernetesObject {
    var metadata: JSONValue = ["name": .string(key.name), "namespace": .string(key.namespace)]
    metadata[at: "annotations"][text: DesiredService.controllerAnnotation] = KubernetesSettings.defaultControllerName
    let ports: [JSONValue] = service.ports.map { ["port": JSONValue($0.port), "targetPort": JSONValue($0.targetPort)] }
    return KubernetesObject(.service, ["metadata": metadata, "spec": ["ports": .array(ports), "clusterIP": "10.96.0.1"]])
  }

  /// Everything that is served and written. The status of a Gateway that this controller has given up stays as it was, so it is left out.
  func state(statusesOf other: TranslatedCluster) -> [AnyHashable] {
    let current = statuses.filter { other.statuses[$0.key] != nil || ![.gatewayClass, .gateway, .listenerSet].contains($0.key.kind) }
    return [
      served.listeners.compactMapValues { $0 }, served.routes.compactMapValues { $0 }, served.upstreams.compactMapValues { $0 },
      served.authorizers.compactMapValues { $0 }, served.keySets.compactMapValues { $0 }, current, services.mapValues(\.ports), watched,
    ]
  }

  var summary: [String] {
    var lines: [String] = watched.map { "watch \($0)" }
    for (key, status) in statuses { lines += Self.lines(key.description, status) }
    for (key, service) in services { lines += service.ports.map { "\(key): \($0.port) to \($0.targetPort)" } }
    for case (let port, let listener?) in served.listeners {
      lines += listener.routing.listeners.map { "port \(port): \($0.id) for \($0.hostname)" }
      lines += (listener.tls?.hosts ?? []).map { "port \(port): certificate for \($0.hostname)" }
    }
    for case (let name, let upstream?) in served.upstreams {
      lines.append("upstream \(name): \(upstream.endpoints.map(\.address)) \(upstream.tls?.serverName ?? "plain")")
    }
    for case (let name, let authorizer?) in served.authorizers { lines.append("authorizer \(name): \(authorizer)") }
    for case (let name, let keys?) in served.keySets { lines.append("keys \(name): \(keys.keys.keys.sorted())") }
    for case (let name, let group?) in served.routes {
      for rule in group.rules {
        let head = "\(name) \(rule.matches.map(Self.text).joined(separator: " or "))"
        lines += rule.hosts.map { "\(head) on \($0.listener) for \($0.name)" } + rule.backends.map { "\(head): \(Self.text($0))" }
      }
    }
    return lines.sorted()
  }

  private static func lines(_ subject: String, _ status: JSONValue) -> [String] {
    var lines: [String] = status[at: "conditions"].elements.map { condition in
      "\(subject): " + ["type", "status", "reason", "message"].map { condition[text: $0]! }.joined(separator: " ")
    }
    for count in status.picking(["attachedRoutes", "attachedListenerSets"]).members {
      lines.append("\(subject): \(count.name) \(count.value.text())")
    }
    for entry in ["listeners", "parents", "ancestors"].flatMap({ status[at: $0].elements }) {
      lines += Self.lines("\(subject) at \(entry[at: "parentRef"].or(entry[at: "ancestorRef"]).or(entry)[text: "name"]!)", entry)
    }
    return lines
  }

  private static func text(_ match: RequestMatch) -> String {
    let path: String =
      switch match.path {
      case .exact(let path): "=\(path)"
      case .prefix(let path): path
      case .pattern(let pattern): "~\(pattern.text)"
      case .fallback: "fallback"
      }
    return [match.method, path, match.condition?.summary].compactMap { $0 }.joined(separator: " ")
  }

  private static func text(_ backend: RouteGroup.Backend) -> String {
    let route = backend.route
    var parts: [String] = []
    if case .upstream(let name) = route.target { parts.append(name) }
    if case .relocation(let to) = route.target { parts.append("\(to.status)") }
    if case .unavailable = route.target { parts.append("500") }
    if backend.weight != 1 { parts.append("weight \(backend.weight)") }
    if let authorizer = route.authorizer { parts.append("authorizer \(authorizer.name)") }
    if let scope = route.keyScope, route.needsKey == true { parts.append("keys \(scope)") }
    parts += route.limits.map { "limit \($0.units)" } + route.options.mirrors.map { "mirror \($0.upstream) \($0.percent)" }
    if let ttl = route.cache?.defaultTTL { parts.append("cache \(ttl)") }
    if let timeout = route.timeout { parts.append("timeout \(timeout)") }
    if let host = route.host { parts.append("host \(host)") }
    if let affinity = route.options.forwarding.affinity { parts += [affinity.cookie] + affinity.attributes }
    parts += route.options.requestHeaders.set.map { "set \($0.name)=\($0.value.text)" }
    parts += route.options.requestHeaders.remove.map { "remove \($0)" }
    return parts.joined(separator: ", ") + "."
  }
}
