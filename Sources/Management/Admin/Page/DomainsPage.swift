// The web page's view of where clients arrive: listeners, domains and certificates.
import APIModel
import Runtime

struct DomainsPage {
  let address: PageAddress
  /// The response to `/stages`.
  let stages: JSONValue
  /// Each node's response to `/overview`.
  let nodes: [(name: String, view: JSONValue?)]

  var markup: Markup {
    Markup([
      PageFrame.section("listeners", "Listeners", listeners), PageFrame.section("domains", "Domains", domains),
      PageFrame.section("certificates", "Certificates", certificates),
    ])
  }

  private var listeners: Markup {
    let rows: [[Markup]] = stages[at: "listeners"].elements.map { listener in
      let bound: String? = listener[text: "api"].map { ServedStageView.all(stages, api: $0).first?.apiName ?? $0 }
      let options: [String?] = [
        listener.isTrue("private") ? "private" : nil, listener.isTrue("proxy_protocol") ? "PROXY protocol" : nil,
        listener[text: "client_certificates"].flatMap { $0 == "off" ? nil : "client certificates \($0)" },
      ]
      return [
        listener[shown: "address"], listener.isTrue("tls") ? "HTTPS" : "HTTP",
        "\(listener.isTrue("redirects_to_https") ? "redirects to HTTPS" : bound.map { "the API \($0)" } ?? "all APIs, by host")",
        "\(options.compactMap(\.self).joined(separator: ", "))",
      ]
    }
    return Table.titled("Listeners of this node", ["~Address", "Protocol", "~Serves", "~Options"], rows)
  }

  private var domains: Markup {
    let rows: [[Markup]] = stages[at: "domains"].elements.map { domain in
      var targets: [Markup] = domain[at: "mappings"].elements.map { "<div>/\($0[shown: "path"]) → \($0[shown: "to"])</div>" }
      if domain[at: "rules"] != 0 { targets.append("<div>routing rules: \(domain[shown: "rules"])</div>") }
      return [
        domain[shown: "name"], domain.isTrue("served") ? "<span class=\"good\">served</span>" : "<span class=\"warn\">not served</span>",
        PageParts.origin(domain[text: "origin"] ?? "", address), domain.isTrue("mutual_tls") ? "required" : "no",
        targets.isEmpty ? "none" : Markup(targets),
      ]
    }
    return Table.titled("Domains", ["~Domain", "State", "Origin", "Mutual TLS", "~Mappings"], rows, empty: "There are no custom domains.")
  }

  private var certificates: Markup {
    let all: [(node: String, json: JSONValue)] = nodes.flatMap { name, view in (view?[at: "certificates"].elements ?? []).map { (name, $0) }
    }
    let groups: [[(node: String, json: JSONValue)]] = Dictionary(grouping: all) {
      "\($0.json[text: "not_after"] ?? "") \($0.json[text: "fingerprint"] ?? "")"
    }.sorted { $0.key < $1.key }.map(\.value)
    let rows: [[Markup]] = groups.map { group in
      let certificate: JSONValue = group[0].json
      return [
        "\(certificate[at: "names"].strings.joined(separator: ", "))", DomainsPage.daysLeft(of: certificate), certificate.time("not_after"),
        certificate["acme"] == nil ? "file" : "ACME", certificate[shown: "issuer"],
        "\(Set(group.map(\.node)).sorted().joined(separator: ", "))",
      ]
    }
    return Table.titled(
      "Certificates", ["~Names", "State", "Expires (UTC)", "Source", "~Issuer", "~Nodes"], rows, empty: "No listener uses TLS.")
  }

  static func daysLeft(of certificate: JSONValue) -> Markup {
    let days: Int = Int(certificate[at: "days_left"].intValue ?? 0)
    return "<span class=\"\(days < 7 ? "bad" : days < 30 ? "warn" : "good")\">\(days) days left</span>"
  }
}
