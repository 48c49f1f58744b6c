// Owns the compilation of integrations: addresses, mappings, templates, responses; and of gateway responses.
import APIModel
import Runtime
import VTL

extension StageCompiler {
  mutating func integration(
    _ integration: APIDefinition.Integration, operationName: String? = nil, at pointer: DocumentPointer
  ) -> IntegrationPlan? {
    let before = faults.count
    let kind: IntegrationKind
    switch integration.kind {
    case .http: kind = .http
    case .httpProxy: kind = .httpProxy
    case .mock: kind = .mock
    case .aws: kind = .service
    case .awsProxy: kind = .serviceProxy
    }
    let service = integration.callsService ? service(integration, at: pointer) : nil
    let function = kind.isService && !integration.callsService ? function(integration, operationName: operationName, at: pointer) : nil
    let uri = integration.uri.map { IntegrationURI($0) }
    let serviceTarget = service.map { IntegrationPlan.Target(backend: place(.server($0.server)), authority: $0.authority, originCount: 0) }
    let target = kind == .mock || kind.isService ? serviceTarget : target(integration, uri, at: pointer)
    let isMapped =
      definition.kind == .http && !kind.isProxy
      && (service != nil || !(integration.requestTemplates.isEmpty && integration.responses.isEmpty))
    let mapsAsREST = definition.kind == .rest || isMapped
    // The parameters of a subtype belong to its service.
    let mappings = integration.subtype == nil ? integration.requestParameters : [:]
    let parameters = parameterMap(
      mapsAsREST ? mappings : [:], .integrationRequest(kind), at: pointer.appending("requestParameters"))
    let changes = changeMap(mapsAsREST ? [:] : mappings, .request, at: pointer.appending("requestParameters"))
    let templates = self.templates(integration.requestTemplates, at: pointer.appending("requestTemplates"))
    let responses = self.responses(integration, at: pointer.appending("responses"))
    var responseChanges: [(status: Int, changes: ChangeMap)] = []
    for entry in integration.responseParameters {
      let place = pointer.appending("responseParameters").appending(entry.name)
      if let status = Int(entry.name), let map = changeMap(entry.value, .response, at: place) { responseChanges.append((status, map)) }
    }
    guard faults.count == before, let parameters, let changes, let templates, let responses else { return nil }
    let milliseconds = integration.timeoutMilliseconds ?? APIDefinition.defaultTimeoutMilliseconds(definition.kind)
    return IntegrationPlan(
      kind: kind, isMapped: isMapped, method: integration.httpMethod.flatMap { $0.uppercased() == "ANY" ? nil : $0.uppercased() },
      uri: isAddress(integration.uri) ? uri : nil, target: target, function: function, timeout: UInt64(milliseconds) * 1_000_000,
      isStreamed: integration.transferMode == .stream, parameters: parameters,
      changes: changes, templates: templates.table, rendered: templates.compiled,
      passthrough: integration.passthrough, contentHandling: integration.contentHandling,
      selector: responses.selector, responses: responses.plans, responseChanges: responseChanges, service: service)
  }

  // MARK: addresses

  /// An HTTP API's private integration may name a listener or a service of AWS instead of an address.
  private func isAddress(_ uri: String?) -> Bool { uri.map { !$0.hasPrefix("arn:") } ?? false }

  /// Where requests go. What stage variables make unusable fails requests and not the deployment, as at the service.
  private mutating func target(
    _ integration: APIDefinition.Integration, _ uri: IntegrationURI?, at pointer: DocumentPointer
  ) -> IntegrationPlan.Target? {
    var pool: String?
    if case .vpcLink(let text) = integration.connection {
      let name = String(decoding: IntegrationURI(text).render(path: []) { variables[$0].map { Array($0.utf8)[...] } }, as: UTF8.self)
      if let pools, !pools.contains(name) {
        let near = NearMiss.nearest(to: name, among: pools.sorted()).map { "; did you mean \"\($0)\"?" } ?? ""
        fail(pointer.appending("connectionId"), "there is no upstream \"\(Shown.text(name))\" for this private integration\(near)")
        return nil
      }
      pool = name
      checkTLS(integration, uri, pool: name, at: pointer)
      if !isAddress(integration.uri) {
        return IntegrationPlan.Target(backend: place(backend(pool: name)), authority: Array(name.utf8), originCount: 0)
      }
    }
    guard let text = integration.uri, let uri else {
      fail(pointer, "an integration of type \(integration.kind.rawValue) needs a uri")
      return nil
    }
    let rendered = uri.render(path: []) { variables[$0].map { Array($0.utf8)[...] } }
    guard let address = BackendAddress(rendered[...]) else {
      if !text.contains("${stageVariables.") {
        fail(pointer.appending("uri"), "\"\(Shown.text(text))\" is not an address; write http:// or https://, a host and a path")
      }
      return nil
    }
    if address.authority.contains(UInt8(ascii: "{")) {
      fail(pointer.appending("uri"), "a path parameter cannot choose the host of a backend")
      return nil
    }
    if let pool { return .init(backend: place(backend(pool: pool)), authority: address.authority, originCount: address.originCount) }
    var server = address.server
    server.isRestricted = environment.restrictedPorts.contains(server.port) && SocketAddress(host: server.host, port: 0) == nil
    server.skipsVerification = integration.tls?.skipsVerification ?? false
    server.serverName = integration.tls?.serverNameToVerify
    if server.isSecure { server.clientCertificate = stage.clientCertificate }
    return .init(backend: place(.server(server)), authority: address.authority, originCount: address.originCount)
  }

  private func backend(pool: String) -> Backend {
    guard let certificate = stage.clientCertificate, environment.securePools?[pool] != nil else { return .pool(pool) }
    var server = Backend.Server(isSecure: true, host: pool, port: 443)
    server.pool = pool
    server.clientCertificate = certificate
    return .server(server)
  }

  /// An upstream's connections are made by its own settings: what a document wants encrypted, or verified by a name, must be so there.
  private mutating func checkTLS(
    _ integration: APIDefinition.Integration, _ uri: IntegrationURI?, pool: String, at pointer: DocumentPointer
  ) {
    guard let secure = environment.securePools else { return }
    let address = uri.flatMap { BackendAddress($0.render(path: []) { variables[$0].map { Array($0.utf8)[...] } }[...]) }
    if let name = integration.tls?.serverNameToVerify, secure[pool] != .verified(name: name.lowercased()) {
      let setting = "`tls: { server_name: \(Shown.text(name)), verify: true }`"
      fail(pointer.appending("tlsConfig"), "the upstream \"\(pool)\" does not verify this name; give it \(setting)")
    } else if address?.server.isSecure ?? false, secure[pool] == nil {
      fail(pointer.appending("uri"), "the upstream \"\(pool)\" speaks no TLS; give it `tls: {}`, or write http://")
    } else if integration.tls?.skipsVerification ?? false, integration.tls?.serverNameToVerify == nil, case .verified = secure[pool] {
      let remedy = "give it `tls: { verify: false }`, or take insecureSkipVerification out"
      fail(pointer.appending("tlsConfig"), "the upstream \"\(pool)\" verifies certificates; \(remedy)")
    }
  }

  // MARK: mappings and templates

  private mutating func parameterMap(_ mapping: NamedValues<String>, _ side: ParameterSide, at pointer: DocumentPointer) -> ParameterMap? {
    do throws(MappingFaults) {
      return try ParameterMap(mapping.map { ($0.name, $0.value) }, side, selectors: BodyPaths())
    } catch {
      for fault in error.faults { fail(pointer.appending(fault.key), fault.message) }
      return nil
    }
  }

  private mutating func changeMap(_ mapping: NamedValues<String>, _ side: ChangeMap.Side, at pointer: DocumentPointer) -> ChangeMap? {
    do throws(MappingFaults) {
      return try ChangeMap(mapping.map { ($0.name, $0.value) }, side, selectors: BodyPaths())
    } catch {
      for fault in error.faults { fail(pointer.appending(fault.key), fault.message) }
      return nil
    }
  }

  private mutating func templates(
    _ templates: NamedValues<String>, at pointer: DocumentPointer
  ) -> (table: TemplateTable, compiled: [Template])? {
    var compiled: [Template] = []
    for entry in templates {
      do throws(TemplateError) { compiled.append(try Template(entry.value)) } catch {
        fail(pointer.appending(entry.name), "the template does not compile: \(error)")
      }
    }
    guard compiled.count == templates.count else { return nil }
    return (TemplateTable(templates.map { ($0.name, $0.value) }), compiled)
  }

  private mutating func responses(
    _ integration: APIDefinition.Integration, at pointer: DocumentPointer
  ) -> (selector: ResponseSelector?, plans: [IntegrationResponsePlan])? {
    var plans: [IntegrationResponsePlan] = []
    for response in integration.responses {
      let place = pointer.appending(response.selectionPattern ?? "default")
      let parameters = parameterMap(response.parameters, .methodResponse, at: place.appending("responseParameters"))
      let templates = self.templates(response.templates, at: place.appending("responseTemplates"))
      guard let parameters, let templates else { continue }
      guard let status = Int(response.statusCode), (200...599).contains(status) else {
        fail(place.appending("statusCode"), "\"\(Shown.text(response.statusCode))\" is not a status; write a number from 200 to 599")
        continue
      }
      plans.append(
        IntegrationResponsePlan(
          status: status, parameters: parameters, templates: templates.table, mediaTypes: response.templates.map { Array($0.name.utf8) },
          rendered: templates.compiled, contentHandling: response.contentHandling))
    }
    guard plans.count == integration.responses.count else { return nil }
    var failed: (pattern: String, reason: String)?
    let selector = try? ResponseSelector(integration.responses.map(\.selectionPattern)) { pattern throws(JavaPatternError) in
      do throws(JavaPatternError) { return SelectionPattern(pattern: try JavaPattern(pattern)) } catch {
        failed = (pattern, error.reason)
        throw error
      }
    }
    if let failed { fail(pointer.appending(failed.pattern), "the pattern is not a regular expression: \(failed.reason)") }
    return selector.map { ($0, plans) }
  }

  mutating func gatewayResponses() -> GatewayResponses? {
    let pointer = DocumentPointer(["x-amazon-apigateway-gateway-responses"])
    var declared: [GatewayResponseDefinition] = []
    for entry in definition.gatewayResponses {
      guard let type = GatewayResponseType(rawValue: entry.name) else { continue }
      declared.append(
        GatewayResponseDefinition(
          type, status: entry.value.statusCode, parameters: entry.value.parameters.map { ($0.name, $0.value) },
          templates: entry.value.templates.map { ($0.name, $0.value) }))
    }
    do throws(MappingFaults) { return try GatewayResponses(declared) } catch {
      for fault in error.faults {
        // A fault's key is the type and what stands under it.
        let parts = fault.key.split(separator: " ", maxSplits: 1).map(String.init)
        let isParameter = parts.last?.hasPrefix("gatewayresponse.") ?? false
        let way = parts.count == 2 ? [parts[0], isParameter ? "responseParameters" : "responseTemplates", parts[1]] : parts
        fail(DocumentPointer(pointer.tokens + way), fault.message)
      }
      return nil
    }
  }
}

private struct SelectionPattern: PatternMatcher {
  let pattern: JavaPattern

  func matchesWhole(_ text: ArraySlice<UInt8>) -> Bool { pattern.matches(text) }
}

/// The origin of an integration's URI (RFC 3986 section 3.2).
struct BackendAddress {
  let server: Backend.Server
  /// As written, for `Host`.
  let authority: [UInt8]
  /// The bytes before the path.
  let originCount: Int

  /// - Returns: nil for anything but an http or https URI with a host, without user information, and with a port that is none.
  init?(_ uri: ArraySlice<UInt8>) {
    let text = String(decoding: uri, as: UTF8.self)
    let isSecure = text.lowercased().hasPrefix("https://")
    guard isSecure || text.lowercased().hasPrefix("http://") else { return nil }
    let start = uri.startIndex + (isSecure ? 8 : 7)
    let end = uri[start...].firstIndex { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "?") || $0 == UInt8(ascii: "#") } ?? uri.endIndex
    authority = Array(uri[start..<end])
    originCount = end - uri.startIndex
    if authority.contains(where: { $0 <= 0x20 || $0 >= 0x7F || $0 == UInt8(ascii: "@") }) { return nil }
    var host = authority[...]
    var port: UInt16 = isSecure ? 443 : 80
    let colon = host.lastIndex(of: UInt8(ascii: ":"))
    if let colon, !host[colon...].contains(UInt8(ascii: "]")) {
      guard let number = ASCII.integer(host[(colon + 1)...]), let given = UInt16(exactly: number), given > 0 else { return nil }
      port = given
      host = host[..<colon]
    }
    if host.first == UInt8(ascii: "["), host.last == UInt8(ascii: "]") { host = host.dropFirst().dropLast() }
    if host.isEmpty { return nil }
    server = Backend.Server(isSecure: isSecure, host: String(decoding: host, as: UTF8.self).lowercased(), port: port)
  }
}
