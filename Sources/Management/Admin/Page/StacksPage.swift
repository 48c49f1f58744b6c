// The web page's views of stacks: the list of all, and one with its outputs, resources and events.
import APIModel
import Runtime

struct StacksPage {
  let address: PageAddress
  /// As `/stacks` has them. A file and CloudFormation can each have a stack of one name.
  let stacks: [JSONValue]
  /// The pages of functions and APIs, by their physical ids.
  let pages: [String: PageAddress]

  var markup: Markup {
    guard let name = address.item else { return PageFrame.section("stacks", "Stacks", list) }
    return "\(PageParts.trail([address.showing(.stacks).link("Stacks"), "\(name)"]))\(stacks.map(detail))"
  }

  private var list: Markup {
    let rows: [[Markup]] = stacks.map { stack in
      let name: String = stack[text: "name"] ?? ""
      return [address.showing(.stacks, name).link(name), status(stack), origin(stack), stack.time("updated")]
    }
    let empty: String = "There are none. Templates under `stacks` and deployments through CloudFormation appear here."
    return Table.titled("Stacks", ["~Stack", "~Status", "~Origin", "Updated (UTC)"], rows, empty: empty)
  }

  private func detail(_ stack: JSONValue) -> Markup {
    func section(_ title: String, _ headings: [String], _ row: (JSONValue) -> [Markup]) -> Markup {
      let table: Markup = Table.titled(title, headings, stack[at: title.lowercased()].elements.map(row), empty: "There are none.")
      return PageFrame.section("\(title.lowercased())-\(stack[text: "origin"] ?? "")", title, table)
    }
    let facts: Markup = PageParts.facts([("Status", status(stack)), ("Origin", origin(stack)), ("Updated (UTC)", stack.time("updated"))])
    let reason: Markup = stack[text: "reason"] == "" ? "" : "<p class=\"reason\">\(stack[shown: "reason"])</p>"
    let isDeployed: Bool = stack["template"] == nil
    return Markup([
      PageFrame.section("stack-\(stack[text: "origin"] ?? "")", "Stack", "\(reason)\(facts)"),
      section("Outputs", ["~Name", "~Value", "~Description"]) { [$0[shown: "name"], $0[shown: "value"], $0[shown: "description"]] },
      section("Resources", ["~Logical id", "~Type", "~Physical id"] + (isDeployed ? ["~Status"] : [])) { resource in
        let id: String = resource[text: "physical_id"] ?? ""
        return [resource[shown: "id"], resource[shown: "type"], pages[id]?.link(id) ?? "\(id)", status(resource)]
      },
      section("Events", ["~Resource", "~Status", "~Reason", "Time (UTC)"]) {
        [$0[shown: "id"], status($0), $0[shown: "reason"], $0.time()]
      },
    ])
  }

  private func origin(_ stack: JSONValue) -> Markup { stack["template"] == nil ? "CloudFormation" : "file \(stack[shown: "template"])" }

  private func status(_ item: JSONValue) -> Markup {
    let text: String = item[text: "status"] ?? ""
    let isBad: Bool = ["FAILED", "ROLLBACK", "REFUSED", "ERROR"].contains { text.contains($0) }
    return "<span class=\"\(isBad ? "bad" : text.hasSuffix("PROGRESS") || text == "WARNING" ? "warn" : "good")\">\(text)</span>"
  }
}
