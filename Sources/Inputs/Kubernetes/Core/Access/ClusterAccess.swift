// Where the API server is and how the node authenticates to it, from a kubeconfig or from a pod's service account.
import APIModel
import Runtime

/// The description never contains a credential.
public struct KubernetesError: Error, Equatable, CustomStringConvertible {
  public let description: String

  init(_ description: String) { self.description = description }
}

struct ClusterAccess: Equatable, Sendable {
  /// Returns the text of a file. Paths are as the kubeconfig has them.
  typealias FileReader = (String) throws(KubernetesError) -> String

  /// The authorities, the certificate and the key are PEM text.
  struct TLS: Equatable, Sendable {
    var verifies: Bool = true
    var serverName: String?
    var authorities: String?
    var certificate: String?
    var key: String?
  }

  static let serviceAccountFolder: String = "/var/run/secrets/kubernetes.io/serviceaccount"

  /// Without a final slash. It may have a path.
  var server: String
  var namespace: String
  var tls: TLS = TLS()
  /// The value of `Authorization`.
  var authorization: String?
  /// `Impersonate-*` headers, by name.
  var impersonation: [String: [String]] = [:]
  var plugin: ExecPlugin?

  init(podEnvironment environment: [String: String], read: FileReader) throws(KubernetesError) {
    guard let host = environment["KUBERNETES_SERVICE_HOST"], !host.isEmpty else {
      throw KubernetesError("KUBERNETES_SERVICE_HOST is not set, so the node does not run in a pod; set `kubernetes.kubeconfig`")
    }
    server = "https://\(host.contains(":") ? "[\(host)]" : host):\(environment["KUBERNETES_SERVICE_PORT"] ?? "443")"
    namespace = (try? read(Self.serviceAccountFolder + "/namespace"))?.filter { !$0.isWhitespace } ?? "default"
    authorization = Self.bearer(try read(Self.serviceAccountFolder + "/token"))
    tls.authorities = try read(Self.serviceAccountFolder + "/ca.crt")
  }

  init(kubeconfig: JSONValue, context chosen: String?, read: FileReader) throws(KubernetesError) {
    let contexts: [JSONValue] = kubeconfig[at: "contexts"].elements
    guard let name = chosen ?? kubeconfig.scalar("current-context") ?? (contexts.count == 1 ? contexts[0].scalar("name") : nil) else {
      throw KubernetesError("there is no `current-context`; set it, or set `kubernetes.context`")
    }
    let context: JSONValue = try Self.entry("context", named: name, in: kubeconfig)
    let cluster: JSONValue = try Self.entry("cluster", named: context.scalar("cluster") ?? "", in: kubeconfig)
    guard let url = cluster.scalar("server") else { throw KubernetesError("the cluster of context `\(Shown.text(name))` has no `server`") }
    if cluster.scalar("proxy-url") != nil { throw KubernetesError("`proxy-url` is not supported; connect to the API server directly") }
    server = url.contains("://") ? url : "https://" + url
    while server.hasSuffix("/") { server.removeLast() }
    namespace = context.scalar("namespace") ?? "default"
    (tls.verifies, tls.serverName) = (!cluster.isTrue("insecure-skip-tls-verify"), cluster.scalar("tls-server-name"))
    tls.authorities = try Self.pem("certificate-authority", of: cluster, read)
    if let user = context.scalar("user") { try authenticate(as: try Self.entry("user", named: user, in: kubeconfig), to: cluster, read) }
  }

  static func bearer(_ token: String) -> String { "Bearer " + token.filter { !$0.isWhitespace } }

  private mutating func authenticate(as user: JSONValue, to cluster: JSONValue, _ read: FileReader) throws(KubernetesError) {
    guard user[at: "auth-provider"].isNull else { throw KubernetesError("`auth-provider` is not supported; use an `exec` plugin") }
    (tls.certificate, tls.key) = (try Self.pem("client-certificate", of: user, read), try Self.pem("client-key", of: user, read))
    guard (tls.certificate == nil) == (tls.key == nil) else { throw KubernetesError("set both `client-certificate` and `client-key`") }
    if let file = user.scalar("tokenFile") {
      authorization = Self.bearer(try read(file))
    } else if let token = user.scalar("token") {
      authorization = Self.bearer(token)
    } else if let name = user.scalar("username") {
      authorization = "Basic " + Base64Text.string("\(name):\(user.scalar("password") ?? "")".utf8)
    } else if !user[at: "exec"].isNull {
      plugin = try ExecPlugin(user[at: "exec"], cluster: cluster, authorities: tls.authorities)
    }
    impersonation["Impersonate-User"] = user.scalar("as").map { [$0] }
    impersonation["Impersonate-Uid"] = user.scalar("as-uid").map { [$0] }
    impersonation["Impersonate-Group"] = user["as-groups"]?.strings
    for extra in user[at: "as-user-extra"].members {
      impersonation["Impersonate-Extra-" + PercentEncoding.encoded(extra.name.utf8)] = extra.value.strings
    }
  }

  private static func entry(_ kind: String, named name: String, in kubeconfig: JSONValue) throws(KubernetesError) -> JSONValue {
    guard let entry = kubeconfig[at: kind + "s"].elements.first(where: { $0.scalar("name") == name }) else {
      throw KubernetesError("`\(kind)s` has no entry named `\(Shown.text(name))`")
    }
    return entry[at: kind]
  }

  private static func pem(_ key: String, of entry: JSONValue, _ read: FileReader) throws(KubernetesError) -> String? {
    guard let data = entry.scalar(key + "-data") else { return try entry.scalar(key).map(read) }
    guard let bytes = Base64Text.decode(data.filter { !$0.isWhitespace }) else { throw KubernetesError("`\(key)-data` is not base64") }
    return String(decoding: bytes, as: UTF8.self)
  }
}

extension JSONValue {
  /// A member as text. Tools write unset fields as null or as an empty string, and YAML reads some names as numbers.
  fileprivate func scalar(_ name: String) -> String? { self[at: name].unlessEmpty.stringValue ?? self[at: name].numberText }
}
