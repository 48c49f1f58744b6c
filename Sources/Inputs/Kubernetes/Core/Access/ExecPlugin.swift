// The input and output of a kubeconfig's credential plugin (client.authentication.k8s.io).
import APIModel
import AWSWire
import Runtime

struct ExecPlugin: Equatable, Sendable {
  struct Credential: Equatable, Sendable {
    let token: String?
    let certificate: String?
    let key: String?
    let expiry: WallTime?

    init(output: [UInt8]) throws(KubernetesError) {
      let status: JSONValue = ((try? JSONValue.parse(output)) ?? JSONValue.null)[at: "status"]
      func text(_ name: String) -> String? { status[at: name].unlessEmpty.stringValue }
      (token, certificate, key) = (text("token"), text("clientCertificateData"), text("clientKeyData"))
      expiry = text("expirationTimestamp").flatMap { WallTime(iso8601: $0) }
      guard token != nil || (certificate != nil && key != nil) else {
        throw KubernetesError("the exec plugin did not print an ExecCredential with a token or a client certificate")
      }
    }
  }

  let command: String
  let arguments: [String]
  /// Added to the node's environment.
  private(set) var environment: [String: String] = [:]

  init(_ exec: JSONValue, cluster: JSONValue, authorities: String?) throws(KubernetesError) {
    guard let command = exec[text: "command"], let version = exec[text: "apiVersion"] else {
      throw KubernetesError("`exec` needs `command` and `apiVersion`")
    }
    if exec[text: "interactiveMode"] == "Always" { throw KubernetesError("`exec.interactiveMode` is `Always`, but a node has no terminal") }
    (self.command, arguments) = (command, exec[at: "args"].elements.map { $0.stringValue ?? $0.text() })
    for variable in exec[at: "env"].elements {
      if let name = variable[text: "name"] { environment[name] = variable[text: "value"] ?? variable[at: "value"].text() }
    }
    var spec: JSONValue = ["interactive": false]
    if exec.isTrue("provideClusterInfo") {
      var info: JSONValue = cluster.picking(["server", "tls-server-name", "insecure-skip-tls-verify"])
      info[text: "certificate-authority-data"] = authorities.map { Base64Text.string($0.utf8) }
      for entry in cluster[at: "extensions"].elements where entry[text: "name"] == "client.authentication.k8s.io/exec" {
        info[at: "config"] = entry[at: "extension"]
      }
      spec[at: "cluster"] = info
    }
    let request: JSONValue = ["apiVersion": .string(version), "kind": "ExecCredential", "spec": spec]
    environment["KUBERNETES_EXEC_INFO"] = request.text()
  }
}
