// The rules between the keys for IAM, private APIs and mutual TLS.
import AWSWire
import Auth
import Runtime

extension ConfigurationRules {
  public func access(_ checker: inout ConfigurationChecker) {
    principals(&checker)
    permissions(&checker)
    let listeners: [ConfigurationSection] = root.sections("listeners")
    for listener in listeners where listener["private"]?.flag == false {
      for value in ["vpc_endpoint", "vpc"].compactMap({ listener[$0] }) {
        checker.fault(value.mark, value.path, "applies only to a private listener; add `private: true`")
      }
    }
    for api in root.sections("apis") where !api.isDeployedAPI {
      guard let flag = api["private"], flag.flag == true else { continue }
      if api["policy"] == nil { checker.fault(flag.mark, flag.path, "a private API needs a resource policy; add `policy`") }
      if !listeners.contains(where: { $0["private"]?.flag == true }) {
        checker.warn(flag.mark, flag.path, "no listener is private, so every request gets 403; add `private: true` to a listener")
      }
    }
    for domain in root.sections("domains") { privateDomain(domain, &checker) }
    let stores: [String] = (root["trust_stores"]?.map ?? []).map(\.key)
    for value in (root.sections("apis") + root.sections("domains")).compactMap({ $0["mutual_tls"] }) {
      require(value, among: stores, in: "trust_stores", &checker)
    }
  }

  private func privateDomain(_ domain: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    guard let flag = domain["private"], flag.flag == true else {
      for value in ["vpc_endpoints", "policy"].compactMap({ domain[$0] }) {
        checker.fault(value.mark, value.path, "applies only to a private domain; add `private: true`")
      }
      return
    }
    guard let policy = domain["policy"] else { return checker.fault(flag.mark, flag.path, "a private domain needs a `policy`") }
    // It is still a path if files are not read.
    guard let text = policy.text, text.hasPrefix("{"), let host = domain["name"]?.text else { return }
    do { _ = try PolicyDocument.ofDomain(host, text: text) } catch { checker.fault(policy.mark, policy.path, error.description) }
  }

  private func principals(_ checker: inout ConfigurationChecker) {
    guard let iam = root.section("iam") else { return }
    let policies: [String] = (iam["policies"]?.map ?? []).map(\.key) + PolicyDocument.managed.keys.sorted()
    let (users, roles): ([CheckedValue.Member], [CheckedValue.Member]) = (iam["users"]?.map ?? [], iam["roles"]?.map ?? [])
    let known: Set<String> = Set(policies)
    for name in (users + roles).flatMap({ $0.value.section?["policies"]?.list ?? [] }) where !known.contains(name.text ?? "") {
      require(name, among: policies, in: "iam.policies", &checker)
    }
    var owners: [String: String] = [:]
    for key in users.flatMap({ $0.value.section?.sections("access_keys") ?? [] }) {
      if let id = key["id"], let text = id.text, let other = owners.updateValue(key.path, forKey: text) {
        checker.fault(id.mark, id.path, "`\(other)` has the same id; give each key its own")
      }
      if let time = key["expires"], let text = time.text, WallTime(iso8601: text) == nil {
        checker.fault(time.mark, time.path, "is not a time; write it as `2030-01-31T12:00:00Z`")
      }
    }
    for role in (root["functions"]?.map ?? []).compactMap({ $0.value.section?["role"] }) {
      require(role, among: roles.map(\.key), in: "iam.roles", &checker)
    }
  }

  private func require(_ value: CheckedValue, among names: [String], in section: String, _ checker: inout ConfigurationChecker) {
    guard let name = value.text, !names.contains(name) else { return }
    checker.fault(
      value.mark, value.path, "`\(Shown.text(name))` is not in `\(section)`", suggestion: NearMiss.nearest(to: name, among: names))
  }
}
