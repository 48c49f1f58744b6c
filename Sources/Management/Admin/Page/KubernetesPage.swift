// The web page's view of what this node serves from Kubernetes.
import APIModel
import Runtime

struct KubernetesPage {
  /// As `/kubernetes` has it.
  let listing: JSONValue

  var markup: Markup {
    guard listing.isTrue("enabled") else {
      return PageFrame.section("kubernetes", "Kubernetes", "<p class=\"dim\">The configuration has no section named kubernetes.</p>")
    }
    let facts: Markup = PageParts.facts([
      ("Controller", listing[shown: "controller"]), ("Objects", listing.isTrue("synchronized") ? "listed" : "not listed yet"),
    ])
    return Markup([
      PageFrame.section("kubernetes", "Kubernetes", facts),
      section("Errors", ["~Subject", "~Error"]) { [[$0[shown: "subject"], $0[shown: "error"]]] },
      section("Listeners", ["~Owner", "*Port", "*Bound port", "Scheme", "~Hosts", "State"]) { listener in
        let state: Markup = listener.isTrue("open") ? "<span class=\"good\">open</span>" : "<span class=\"bad\">closed</span>"
        let ports: [Markup] = ["port", "bound_port"].map { "\(listener[at: $0].text())" }
        return [[listener[shown: "owner"]] + ports + [listener.isTrue("tls") ? "https" : "http", lines(listener, "hosts"), state]]
      },
      section("Routes", ["~Route", "~Hosts", "~Matches", "~Targets", "~Policies"]) { route in
        route[at: "rules"].elements.map {
          [route[shown: "name"], lines(route, "hosts"), lines($0, "matches"), lines($0, "targets"), lines($0, "policies")]
        }
      },
      section("Backends", ["~Backend", "Protocol", "TLS", "~Endpoints"]) {
        [[$0[shown: "name"], $0[shown: "protocol"], $0.isTrue("tls") ? "yes" : "no", lines($0, "endpoints")]]
      },
    ])
  }

  private func section(_ title: String, _ headings: [String], rows: (JSONValue) -> [[Markup]]) -> Markup {
    let table: Markup = Table.titled(title, headings, listing[at: title.lowercased()].elements.flatMap(rows), empty: "There are none.")
    return PageFrame.section("kubernetes-\(title.lowercased())", title, table)
  }

  private func lines(_ item: JSONValue, _ name: String) -> Markup { Markup(item[at: name].strings.map { "<div>\($0)</div>" }) }
}
