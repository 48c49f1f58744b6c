// Kubeconfig files and the service account of a pod.
import Config
import Runtime
import Testing

@testable import Kubernetes

@Suite struct ClusterAccessTests {
  private func access(user: String, cluster: String = "", context: String? = nil) throws -> ClusterAccess {
    let text: String = """
      current-context: a
      contexts: [{ name: a, context: { cluster: c, user: u } }, { name: 2, context: { cluster: c, user: "", namespace: shop } }]
      clusters: [{ name: c, cluster: { server: "api.test/k8s/", \(cluster) } }]
      users: [{ name: u, user: { \(user) } }]
      """
    return try ClusterAccess(kubeconfig: YAMLValue.json(YAMLTree.compose(text.utf8)!), context: context) { "<\($0)>\n" }
  }

  @Test func readsWhatToolsWrite() throws {
    let exec: String = "exec: { apiVersion: v, command: aws, args: [eks, 1], env: null }"
    let cases: [(String?, String?)] = try [
      (access(user: "").server, "https://api.test/k8s"), (access(user: "token: 123").authorization, "Bearer 123"),
      (access(user: "token: old, tokenFile: t").authorization, "Bearer <t>"),
      (access(user: "username: a, password: b").authorization, "Basic YTpi"),
      (access(user: "client-certificate: c, client-key: k, client-key-data: a2V5").tls.key, "key"),
      (access(user: "", cluster: "certificate-authority: ca").tls.authorities, "<ca>\n"),
      (access(user: "token: t", context: "2").authorization, nil), (access(user: "", context: "2").namespace, "shop"),
      (access(user: "as: ann").impersonation["Impersonate-User"]?.first, "ann"), (access(user: exec).plugin?.arguments.last, "1"),
    ]
    let wrong = cases.filter { $0.0 != $0.1 }
    #expect(wrong.isEmpty)
  }

  @Test func refusesWhatItCannotUse() {
    let cases: [(String, String)] = [
      ("auth-provider: { name: gcp }", ""), ("client-key: k", ""), ("exec: { command: x }", ""), ("", "proxy-url: x"),
      ("", "certificate-authority-data: '?'"), ("exec: { apiVersion: v, command: x, interactiveMode: Always }", ""),
    ]
    let accepted = cases.filter { (try? access(user: $0.0, cluster: $0.1)) != nil }
    #expect(accepted.isEmpty)
  }

  @Test func aPodUsesItsServiceAccount() throws {
    let environment: [String: String] = ["KUBERNETES_SERVICE_HOST": "fd00::1", "KUBERNETES_SERVICE_PORT": "6443"]
    let pod = try ClusterAccess(podEnvironment: environment) { $0.split(separator: "/").last! + "\n" }
    let found: [String?] = [pod.server, pod.namespace, pod.authorization, pod.tls.authorities]
    #expect(found == ["https://[fd00::1]:6443", "namespace", "Bearer token", "ca.crt\n"])
  }
}
