// Owns: the fast check of arrays and objects.
import Runtime

extension SchemaWalker {
  mutating func checkArray(_ rule: SchemaRule, _ value: some SchemaValue, _ marks: EvaluatedMarks?) -> Bool {
    switch rule {
    case .minItems(let size): return value.count >= size
    case .maxItems(let size): return value.count <= size
    case .uniqueItems: return value.count < 2 || areUnique(value.built.arrayValue ?? [])
    case .items(let table): return checkItems(schema.program.items[Int(table)], value, marks)
    case .contains(let table): return checkContains(schema.program.contains[Int(table)], value, marks)
    case .unevaluatedItems(let node):
      guard let marks else { return true }
      var (elements, place) = (value.elements, 0)
      while let element = elements.next() {
        if !marks[place], !check(node, element, nil) { return false }
        place += 1
      }
      marks.markAll()
      return true
    default: return true
    }
  }

  private mutating func checkItems(_ items: SchemaItems, _ value: some SchemaValue, _ marks: EvaluatedMarks?) -> Bool {
    let listed = min(Int(items.count), value.count)
    if items.rest < 0 && listed == 0 { return true }
    var (elements, place) = (value.elements, 0)
    while place < listed || items.rest >= 0, let element = elements.next() {
      let node = place < listed ? schema.program.lists[Int(items.list) + place] : items.rest
      if !checkInner(node, element) { return false }
      if place < listed { marks?.mark(place) }
      place += 1
    }
    if items.rest >= 0 { marks?.markAll() }
    return true
  }

  private mutating func checkContains(_ contains: SchemaContains, _ value: some SchemaValue, _ marks: EvaluatedMarks?) -> Bool {
    let marks = contains.evaluates ? marks : nil
    var found = 0
    if contains.min == 0, contains.max == Int.max, marks == nil { return true }
    var (elements, place) = (value.elements, 0)
    while let element = elements.next() {
      defer { place += 1 }
      guard check(contains.node, element, nil) else { continue }
      found += 1
      marks?.mark(place)
      if found > contains.max { return false }
      if found >= contains.min, contains.max == Int.max, marks == nil { return true }
    }
    return found >= contains.min
  }

  /// By hash, in time that is linear in the array's whole size.
  private mutating func areUnique(_ elements: [JSONValue]) -> Bool {
    guard elements.count > 1 else { return true }
    if elements.count <= 8, let unique = Self.areUniqueTexts(elements) { return unique }
    var seen: Set<JSONIdentity> = []
    seen.reserveCapacity(elements.count)
    for element in elements {
      let identity = JSONIdentity(element, budget: &steps)
      if isSpent { return false }
      if !seen.insert(identity).inserted { return false }
    }
    return true
  }

  /// The common short list of texts, without a heap; nil for any other.
  private static func areUniqueTexts(_ elements: [JSONValue]) -> Bool? {
    for place in elements.indices {
      guard case .string(let text) = elements[place] else { return nil }
      for other in 0..<place {
        if case .string(let earlier) = elements[other], earlier.utf8.count == text.utf8.count, earlier.utf8.elementsEqual(text.utf8) {
          return false
        }
      }
    }
    return true
  }

  mutating func checkObject(_ rule: SchemaRule, _ value: some SchemaValue, _ marks: EvaluatedMarks?) -> Bool {
    // Each of the rules goes over the names.
    spend(value.count / 4)
    switch rule {
    case .minProperties(let size): return value.count >= size && (size <= 1 || Self.distinct(value.built.objectValue ?? []) >= size)
    case .maxProperties(let size): return value.count <= size || Self.distinct(value.built.objectValue ?? []) <= size
    case .required(let table, let isCovered): return isCovered || hasAll(Int(table), value)
    case .members(let table): return checkMembers(Int(table), value, marks)
    case .propertyNames(let node): return checkNames(node, value)
    case .dependencies(let table): return checkDependencies(Int(table), value, marks)
    case .unevaluatedProperties(let node):
      guard let marks else { return true }
      var (members, place) = (value.members, 0)
      while let member = members.next() {
        if !marks[place], !check(node, member.value, nil) { return refuse(member.name, of: value) }
        place += 1
      }
      marks.markAll()
      return true
    default: return true
    }
  }

  private mutating func checkNames<Value: SchemaValue>(_ node: Int32, _ value: Value) -> Bool {
    var members = value.members
    while let member = members.next() {
      if !check(node, Value.string(named: member.name), nil) { return false }
    }
    return true
  }

  /// How many names there are.
  static func distinct(_ members: [JSONMember]) -> Int {
    var seen: Set<ExactText> = []
    for member in members { seen.insert(ExactText(member.name)) }
    return seen.count
  }

  private mutating func checkMembers(_ table: Int, _ value: some SchemaValue, _ marks: EvaluatedMarks?) -> Bool {
    let rest = schema.program.members[table].rest
    let hasPatterns = !schema.program.members[table].patterns.isEmpty
    var seen = RequiredSeen(count: schema.program.members[table].requiredCount)
    var (members, place) = (value.members, 0)
    while let member = members.next() {
      let name = member.name.index(in: schema.program.members[table].names)
      var isKnown = false
      if name >= 0 {
        seen.note(schema.program.members[table].requiredPlaces[name])
        let node = schema.program.members[table].nodes[name]
        if node >= 0 {
          isKnown = true
          if !checkInner(node, member.value) { return refuse(member.name, of: value) }
        }
      }
      if hasPatterns {
        let text = member.name.text
        for entry in schema.program.members[table].patterns where matches(entry.pattern, text) {
          isKnown = true
          if !check(entry.node, member.value, nil) { return refuse(member.name, of: value) }
        }
      }
      if !isKnown, rest >= 0 {
        isKnown = true
        if !check(rest, member.value, nil) { return refuse(member.name, of: value) }
      }
      if isKnown { marks?.mark(place) }
      place += 1
    }
    return seen.isComplete
  }

  /// Whether all names of a list are there.
  private mutating func hasAll(_ table: Int, _ value: some SchemaValue) -> Bool {
    spend(value.count / 4)
    var seen = RequiredSeen(count: schema.program.required[table].names.count)
    var members = value.members
    while let member = members.next() { seen.note(Int32(member.name.index(in: schema.program.required[table].table))) }
    return seen.isComplete
  }

  private mutating func checkDependencies(_ table: Int, _ value: some SchemaValue, _ marks: EvaluatedMarks?) -> Bool {
    var members = value.members
    while let member = members.next() {
      let name = member.name.index(in: schema.program.dependencies[table].table)
      if name < 0 { continue }
      for dependency in schema.program.dependencies[table].dependencies[name] {
        spend(1)
        if dependency.required >= 0, !hasAll(Int(dependency.required), value) { return false }
        if dependency.node >= 0, !check(dependency.node, value, marks) { return false }
        if isSpent { return false }
      }
    }
    return true
  }
}

/// Which of the names that an object must have were seen; without a heap where there are at most 64.
struct RequiredSeen {
  private var few: UInt64 = 0
  private var many: [Bool]
  private var missing: Int

  init(count: Int) {
    missing = count
    many = count > 64 ? Array(repeating: false, count: count) : []
  }

  var isComplete: Bool { missing == 0 }

  /// - Parameter place: less than 0: a name that nobody requires.
  @inline(__always)
  mutating func note(_ place: Int32) {
    guard place >= 0 else { return }
    if many.isEmpty {
      let bit = UInt64(1) &<< UInt64(truncatingIfNeeded: place)
      if few & bit == 0 { missing -= 1 }
      few |= bit
    } else {
      note(amongMany: Int(place))
    }
  }

  /// Inlined, the array would be made unique before every loop that may come here.
  @inline(never)
  private mutating func note(amongMany place: Int) {
    guard many.indices.contains(place), !many[place] else { return }
    many[place] = true
    missing -= 1
  }
}
