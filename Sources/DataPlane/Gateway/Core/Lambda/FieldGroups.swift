// Groups headers or query parameters by name, in linear time and without changing their order.
import Runtime

/// A list of fields in which each links to the next one of the same name.
struct FieldGroups {
  private struct Link {
    var next: Int32 = -1
    var isFirst: Bool = true
  }

  /// Up to this many fields, comparing every pair is cheaper than hashing.
  private static let pairwiseMax: Int = 32

  let fields: [MessageField]
  /// Empty if no name repeats.
  private var links: [Link] = []

  init(_ fields: [MessageField], ignoringCase: Bool = false) {
    self.fields = fields
    guard fields.count > FieldGroups.pairwiseMax else {
      for index in fields.indices {
        let name = fields[index].name
        let previous = (0..<index).last { ignoringCase ? fields[$0].isNamed(name) : fields[$0].name == name }
        if let previous { link(previous, to: index) }
      }
      return
    }
    var latest: [ArraySlice<UInt8>: Int] = [:]
    for (index, field) in fields.enumerated() {
      let key = ignoringCase ? field.name.map(ASCII.lowercased)[...] : field.name
      if let previous = latest.updateValue(index, forKey: key) { link(previous, to: index) }
    }
  }

  private mutating func link(_ previous: Int, to index: Int) {
    if links.isEmpty { links = [Link](repeating: Link(), count: fields.count) }
    links[previous].next = Int32(index)
    links[index].isFirst = false
  }

  var isEmpty: Bool { fields.isEmpty }

  func isFirst(_ index: Int) -> Bool { links.isEmpty || links[index].isFirst }

  func next(after index: Int) -> Int? { links.isEmpty || links[index].next < 0 ? nil : Int(links[index].next) }

  /// The value at an index and all later values of the same name.
  func values(from index: Int) -> [ArraySlice<UInt8>] { sequence(first: index) { next(after: $0) }.map { fields[$0].value } }
}
