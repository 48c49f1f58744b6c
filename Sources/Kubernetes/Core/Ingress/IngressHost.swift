// What all Ingresses of one host share. It is a task of its own, so a new Ingress does not translate the host's other Ingresses again.
import APIModel

struct IngressHost: Equatable {
  var usesRegex: Bool = false
  var hasTLS: Bool = false

  static func named(_ host: String, in context: TranslationContext) -> IngressHost {
    let key = ObjectKey(.ingress, name: host)
    context.require(.step(.resolve, key))
    return context.value(IngressHost.self, of: key) ?? IngressHost()
  }

  /// Also publishes the host's certificate: that of the oldest Ingress that has a valid one.
  static func resolve(_ key: ObjectKey, in context: TranslationContext) {
    var host = IngressHost(usesRegex: context.members(.regexIngresses(of: key.name)).contains { context.ownIngress($0) != nil })
    for member in context.members(.tlsIngresses(of: key.name)) {
      guard let name = context.ownIngress(member)?.secrets[key.name] else { continue }
      host.hasTLS = true
      let secret = ObjectKey(.secret, namespace: member.namespace, name: name)
      guard !name.isEmpty, let certificate = try? context.certificate(secret) else { continue }
      context.publish(certificate, of: key)
      context.count(key, under: .ingressCertificates)
      break
    }
    if host != IngressHost() { context.publish(host, of: key) }
  }
}
