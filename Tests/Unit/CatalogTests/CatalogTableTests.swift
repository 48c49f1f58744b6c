// Precedence between origins, and what a change reports.
import Catalog
import Testing

@Suite struct CatalogTableTests {
  @Test func theClaimWithPrecedenceIsServedWhateverTheOrderOfArrival() {
    var table = CatalogTable<String>()
    for origin in [ResourceOrigin.awsAPI, .file, .adminAPI, .stack("b"), .stack("a")] { table.set(origin.label, id: "x", from: origin) }
    for origin in [ResourceOrigin.file, .stack("a"), .stack("b"), .awsAPI, .adminAPI] {
      #expect(table.entries == [CatalogEntry(id: "x", origin: origin, value: origin.label)])
      table.set(nil, id: "x", from: origin)
    }
    #expect(table["x"] == nil)
  }

  @Test func replacingAnOriginReportsOnlyWhatChangedAndLeavesOtherOrigins() {
    var table = CatalogTable<Int>()
    for id in ["same", "changed", "gone"] { table.set(1, id: id, from: .file) }
    table.set(7, id: "gone", from: .adminAPI)
    let next = [("same", 1), ("changed", 2), ("new", 1)].map { CatalogEntry(id: $0, origin: .file, value: $1) }
    #expect(table.replace(from: \.isConfigured, with: next) == ["changed", "gone", "new"])
    #expect(table["gone"]?.value == 7)
    let version = table.version
    #expect(table.replace(from: \.isConfigured, with: next).isEmpty)
    #expect(table.version == version)
  }
}
