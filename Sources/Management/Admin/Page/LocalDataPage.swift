// The web page's views of the tables, queues and buckets of `tidegate dev`: the list of all, and the items of one.
import APIModel
import Runtime

struct LocalDataPage {
  enum Kind: String, CaseIterable, Decodable {
    case table, queue, bucket

    var words: (heading: String, items: String) {
      switch self {
      case .table: ("Tables", "Items")
      case .queue: ("Queues", "Messages")
      case .bucket: ("Buckets", "Objects")
      }
    }
  }

  struct Resource: Decodable {
    let kind: Kind
    let name: String
    let note: String
  }

  struct Item: Decodable {
    let id: String
    let note: String
    let text: String?
    let truncated: Bool?
  }

  /// The response to `/local-data`.
  struct Contents: Decodable {
    let resources: [Resource]?
    let items: [Item]?
    let next: String?
  }

  let address: PageAddress
  let contents: Contents

  var markup: Markup {
    guard let kind = Kind(rawValue: address.filters["kind"] ?? ""), let name = address.filters["name"] else {
      return Markup(Kind.allCases.map { list($0) })
    }
    let trail: Markup = PageParts.trail([address.showing(.data).link(address.view.title), page(kind, name).link(name)])
    let items: [Item] = contents.items ?? []
    if address.filters["key"] != nil {
      return Markup([trail, PageFrame.section("items", "Object", Markup(items.map { entry($0, link: nil) }))])
    }
    let entries: [Markup] = items.map { entry($0, link: kind == .bucket ? page(kind, name, ["key": $0.id]) : nil) }
    let listed: Markup = items.isEmpty ? "<p class=\"dim\">There are none.</p>" : Markup(entries)
    let next: Markup? = contents.next.map { "<p class=\"actions\">\(page(kind, name, ["after": $0]).link("Next page"))</p>" }
    let section: Markup = PageFrame.section("items", kind.words.items, "<h2>\(kind.words.items)</h2>\(listed)\(next ?? Markup([]))")
    return Markup([trail, kind == .queue ? sendForm(name) : Markup([]), section, purgeForm(kind, name)])
  }

  private func page(_ kind: Kind, _ name: String, _ more: [String: String] = [:]) -> PageAddress {
    var target: PageAddress = address.showing(.data)
    target.filters = more.merging(["kind": kind.rawValue, "name": name]) { $1 }
    return target
  }

  private func list(_ kind: Kind) -> Markup {
    let resources: [Resource] = (contents.resources ?? []).filter { $0.kind == kind }
    let rows: [[Markup]] = resources.map { [page(kind, $0.name).link($0.name), Markup(text: $0.note)] }
    let table: Markup = Table.titled(kind.words.heading, ["~Name", "~Contents"], rows, empty: "There are none.")
    return PageFrame.section("local-\(kind.rawValue)s", kind.words.heading, table)
  }

  private func entry(_ item: Item, link: PageAddress?) -> Markup {
    let title: Markup = link?.link(item.id) ?? Markup(text: item.id)
    let text: Markup = item.text.map { PageParts.code($0) } ?? ""
    let cut: Markup = item.truncated == true ? "<p class=\"warn\">Only the beginning is shown.</p>" : ""
    return "<h3>\(title) <span class=\"dim\">\(item.note)</span></h3>\(text)\(cut)"
  }

  private func sendForm(_ queue: String) -> Markup {
    var fields: [Markup] = [PageParts.area("Body", name: "message", value: "")]
    if queue.hasSuffix(".fifo") { fields.append(PageParts.field("Message group", name: "group", value: "default")) }
    let form: Markup = PageParts.action(.sendLocalMessage, Markup(fields), button: "Send", fixed: ["name": .string(queue)])
    return PageParts.section("Send a message", "<h2>Send a message</h2>\(form)")
  }

  /// It is folded, so that a single click deletes nothing.
  private func purgeForm(_ kind: Kind, _ name: String) -> Markup {
    let warning: Markup = "<p>This cannot be undone.\(kind == .queue ? "" : " Triggers run for each deletion.")</p>"
    let target: JSONValue = ["kind": .string(kind.rawValue), "name": .string(name)]
    let form: Markup = PageParts.action(.purgeLocalData, warning, button: "Delete all \(kind.words.items.lowercased())", fixed: target)
    return PageParts.section("Purge", PageParts.disclosure("Purge this \(kind.rawValue)", form))
  }
}
