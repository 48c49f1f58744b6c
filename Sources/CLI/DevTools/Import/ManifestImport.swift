// `tidegate import` for a file of Kubernetes manifests: what would become of each Ingress.
import APIModel
import CloudFormation
import Config
import Kubernetes
import Runtime

struct ManifestImport {
  private static let limits: YAMLLimits = YAMLLimits(bytesMax: 64 << 20, depthMax: 128, nodesMax: 8 << 20)

  /// The fields of an Ingress, by the name of their parent. A misplaced `annotations` or `tls` would otherwise go unchecked.
  private static let fields: [String: [String]] = [
    "": ["apiVersion", "kind", "metadata", "spec", "status"], "spec": ["ingressClassName", "defaultBackend", "tls", "rules"],
    "tls": ["hosts", "secretName"], "rules": ["host", "http"], "http": ["paths"], "paths": ["path", "pathType", "backend"],
    "backend": ["service", "resource"], "defaultBackend": ["service", "resource"], "service": ["name", "port"],
    "metadata": [
      "name", "generateName", "namespace", "selfLink", "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
      "deletionGracePeriodSeconds", "labels", "annotations", "ownerReferences", "finalizers", "managedFields",
    ],
  ]

  private let file: String
  private let documents: [(node: YAMLNode, json: JSONValue)]

  /// Nil if the file holds something else.
  init?(file: String) throws(DefinitionFileFault) {
    guard let bytes = try? SourceText.utf8(NamedFile.read(file, bytesMax: Self.limits.bytesMax).get()), Self.mayBeManifests(bytes) else {
      return nil
    }
    var documents: [(node: YAMLNode, json: JSONValue)] = []
    do throws(YAMLFault) {
      for node in try YAMLTree.composeAll(bytes, limits: Self.limits) { documents.append((node, try YAMLValue.json(node))) }
    } catch {
      guard bytes.split(separator: UInt8(ascii: "\n")).contains(where: { $0.starts(with: "apiVersion:".utf8) }) else { return nil }
      let position: DocumentPosition? = error.mark == .none ? nil : DocumentPosition(line: error.mark.line, column: error.mark.column)
      throw DefinitionFileFault(file: file, position: position, reason: error.reason)
    }
    guard documents.contains(where: { $0.json[text: "apiVersion"] != nil && $0.json[text: "kind"] != nil }) else { return nil }
    (self.file, self.documents) = (file, documents)
  }

  /// Saves parsing most other files twice.
  private static func mayBeManifests(_ bytes: [UInt8]) -> Bool {
    bytes.indices.contains { bytes[$0] == UInt8(ascii: "V") && $0 >= 3 && bytes[($0 - 3)...].starts(with: "apiVersion".utf8) }
  }

  func inspect(_ report: inout ImportReport) {
    for (node, json) in documents where !json.isNull {
      var findings: [(kind: TemplateFinding.Kind, tokens: [String], message: String)] = []
      // The items of an IngressList have no kind of their own.
      func visit(_ object: JSONValue, at tokens: [String], implied: String?) {
        guard let kind = object[text: "kind"] ?? implied else { return findings.append((.error, tokens, "this object has no `kind`")) }
        if kind.hasSuffix("List") {
          for (index, item) in object[at: "items"].elements.enumerated() {
            visit(item, at: tokens + ["items", String(index)], implied: kind == "List" ? nil : String(kind.dropLast(4)))
          }
        } else if kind == "Ingress" {
          for place in Self.unknownFields(in: object, named: "") {
            let name: String = Shown.text(place.joined(separator: "."))
            findings.append((.error, tokens + place, "an Ingress has no field `\(name)`; check its spelling and indentation"))
          }
          findings += Self.inspect(KubernetesObject(.ingress, object), &report).map { ($0.kind, tokens + $0.tokens, $0.message) }
        } else if kind.lowercased().filter(\.isLetter) == "ingress" {
          findings.append((.error, tokens + ["kind"], "`kind` must be `Ingress`, not `\(Shown.text(kind))`"))
        } else if kind == "Config", object["clusters"] != nil {
          findings.append((.warning, tokens, "this is a kubeconfig; name it in `kubernetes.kubeconfig`, and run `tidegate validate`"))
        } else if ObjectKind(rawValue: kind)?.isCustom == true {
          findings.append((.warning, tokens, "this \(kind) was not checked; apply it and read its status"))
        }
      }
      visit(json, at: [], implied: nil)
      let positions: [DocumentPosition?] = YAMLValue.positions(of: findings.map { DocumentPointer($0.tokens) }, in: node)
      report.add(zip(findings, positions).map { TemplateFinding($0.kind, file: file, position: $1, message: $0.message) })
    }
    if report.apis.isEmpty && report.findings.isEmpty {
      report.add([TemplateFinding(.warning, file: file, position: nil, message: "the manifests have no Ingress")])
    }
  }

  private static func inspect(
    _ object: KubernetesObject, _ report: inout ImportReport
  ) -> [(kind: TemplateFinding.Kind, tokens: [String], message: String)] {
    if let version = object.json[text: "apiVersion"], version != "networking.k8s.io/v1" {
      return [(.error, ["apiVersion"], "\(object.key) has apiVersion `\(Shown.text(version))`; convert it to networking.k8s.io/v1")]
    }
    let (ingress, annotations): (Ingress, [String: String]) = (Ingress(object), object.annotations)
    let routes: [ImportReport.Route] = ingress.isRefused ? [] : ingress.paths.map { route(for: $0, of: ingress) }
    report.apis.append(ImportReport.API(name: object.key.qualifiedName, logicalID: nil, kind: "INGRESS", routes: routes))
    return ingress.findings.map { finding in
      let tokens: [String] = annotations[finding.subject] == nil ? [] : ["metadata", "annotations", finding.subject]
      return switch finding.kind {
      case .ignored: (.warning, tokens, "\(object.key): \(finding.message)")
      case .unsupported: (.unsupported, tokens, "\(object.key) is refused: \(finding.message)")
      case .invalid: (.error, tokens, "\(object.key) is refused: \(finding.message)")
      }
    }
  }

  private static func unknownFields(in value: JSONValue, named name: String) -> [[String]] {
    // An older version has other fields, and is reported as such.
    guard let known = fields[name], value[text: "apiVersion"]?.hasSuffix("/v1") != false else { return [] }
    var places: [[String]] = []
    for (index, item) in value.elements.enumerated() {
      for place in unknownFields(in: item, named: name) { places.append([String(index)] + place) }
    }
    for member in value.members {
      let inner: [[String]] = known.contains(member.name) ? unknownFields(in: member.value, named: member.name) : [[]]
      for place in inner { places.append([member.name] + place) }
    }
    return places
  }

  private static func route(for path: IngressPath, of ingress: Ingress) -> ImportReport.Route {
    var operation = APIDefinition.Operation()
    operation.integration = APIDefinition.Integration(kind: ingress.redirects || path.backend == nil ? .mock : .httpProxy)
    if let backend = path.backend, !ingress.redirects { operation.integration?.uri = "\(backend.service.name):\(backend.port)" }
    if ingress.hasAuthentication { (operation.authorization.kind, operation.authorization.authorizer) = (.custom, "auth-url") }
    let place: String = path.kind == .defaultBackend ? "$default" : path.text
    return ImportReport.Route(method: RouteMethod.any.text, path: place, operation: operation, host: path.host)
  }
}
