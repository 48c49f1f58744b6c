// The annotations that decide how the Services of an Ingress are reached: protocol, TLS and balancing.
import APIModel
import Config

struct IngressBackendOptions {
  private let owner: ObjectKey
  private let protocolName: String?
  private var tls: UpstreamDefinition.TLS?
  private var secret: ObjectKey?
  private var balance: UpstreamDefinition.Balance?

  init(_ annotations: inout IngressAnnotations, of key: ObjectKey) {
    owner = key
    protocolName = annotations.choice("backend-protocol", ["HTTP", "HTTPS", "GRPC", "GRPCS"])
    if protocolName?.hasSuffix("S") == true { readTLS(&annotations) }
    balance = annotations.choice("load-balance", ["round_robin", "ewma"]).map { $0 == "ewma" ? .peakEWMA : .roundRobin }
    guard let subject = annotations.text("upstream-hash-by") else { return }
    if let hashKey = Self.hashKey(subject) {
      balance = .hash(on: hashKey, loadBound: 100)
    } else {
      annotations.report(.ignored, "upstream-hash-by", "has no effect unless it is $request_uri, $remote_addr, $http_NAME or $cookie_NAME")
    }
  }

  /// - Parameter canary: the options of the canary that the backend belongs to, which has its own balancing.
  /// - Returns: the name of the upstream.
  func upstream(for backend: IngressBackend, canary: Self? = nil, in context: TranslationContext) throws(Problem) -> String {
    let port = try ServicePort(backend.service, number: backend.number, name: backend.portName, in: context)
    var request = UpstreamRequest(port: port, isHTTP2: protocolName?.hasPrefix("GRPC") ?? (port.appProtocol == "kubernetes.io/h2c"))
    var tls: UpstreamDefinition.TLS? = self.tls
    if tls?.verify == true && tls?.serverName == nil {
      tls?.serverName = port.externalName ?? "\(backend.service.name).\(backend.service.namespace).svc"
    }
    if let secret {
      if try context.entries(secret, reason: "InvalidSecret")["tls.crt"] != nil { tls?.clientPEM = try context.certificate(secret) }
      if tls?.verify == true { tls?.trustPEM = try context.authorities(secret) }
    }
    let balance: UpstreamDefinition.Balance? = canary?.balance ?? self.balance
    if tls != nil || balance != nil {
      request.variant = .named("ingress/" + owner.qualifiedName + (canary.map { "/" + $0.owner.name } ?? ""), tls: tls, balance: balance)
    }
    return request.use(in: context)
  }

  private mutating func readTLS(_ annotations: inout IngressAnnotations) {
    secret = annotations.reference("proxy-ssl-secret", .secret, namespace: owner.namespace)
    let name: String? = annotations.value("proxy-ssl-name", expecting: "a host name") {
      TextForm.hostName.refusal(of: $0) == nil ? $0 : nil
    }
    let verifies: Bool = annotations.flag("proxy-ssl-verify") == true
    let sendsName: Bool? = annotations.flag("proxy-ssl-server-name")
    if sendsName == false && verifies { annotations.report(.ignored, "proxy-ssl-server-name", "has no effect: a verified name is sent") }
    tls = UpstreamDefinition.TLS(verify: verifies, serverName: verifies || sendsName != false ? name : nil)
    if annotations.text("proxy-ssl-protocols")?.split(separator: " ").contains("TLSv1.2") == false {
      annotations.report(.unsupported, "proxy-ssl-protocols", "must include TLSv1.2, because backends are offered TLS 1.2 and 1.3")
    }
  }

  private static func hashKey(_ text: String) -> UpstreamDefinition.HashKey? {
    if ["$request_uri", "$uri"].contains(text) { return .path }
    if ["$remote_addr", "$binary_remote_addr"].contains(text) { return .client }
    guard !text.dropFirst().contains("$"), IngressAnnotations.token(text) != nil else { return nil }
    if text.hasPrefix("$http_") { return .header(text.dropFirst(6).lowercased().replacing("_", with: "-")) }
    return text.hasPrefix("$cookie_") ? .cookie(String(text.dropFirst(8))) : nil
  }
}
