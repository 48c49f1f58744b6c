// A file that the search has found, and how it relates to the project's other templates.
import Builds
import CloudFormation
import Foundation
import Node

struct ProjectCandidate {
  private static let strayPath: String =
    #"(?i)(^|/)_?(tests?|e2e|fixtures|te?mp|old|archived|deprecated)/|((^|/)(test|te?mp|old)|[-_. ](backup|bak|old|copy|orig))\d*\.\w+$"#

  let file: String
  /// 2 with an API, 1 with functions only, otherwise 0.
  let rank: Int
  /// Nil if only running the project's code would tell what it declares.
  private(set) var stack: ProjectStack?
  private(set) var needs: Set<String> = []
  private(set) var offers: StackOffers = StackOffers(StackInventory(), stack: "")

  var hasErrors: Bool { stack?.definition.findings.contains(where: \.stopsDevelopment) == true }
  var included: [String] { (stack?.definition.files ?? []).map { BuildFiles.absolute($0) }.filter { $0 != BuildFiles.absolute(file) } }
  var functionNames: [String]? { stack?.functionNames }
  private var recipes: [BuildRecipe] { stack?.definition.recipes ?? [] }
  private var isStray: Bool { ProjectCandidate.isStray(file) }
  private var isConventional: Bool { ProjectOptions.conventionalFiles.contains(BuildFiles.name(file)) }

  init?(_ file: String, options: ProjectOptions) {
    self.file = file
    let framework: FrameworkProject? = FrameworkProject(marker: file, options: options)
    if ProjectOptions.composeFiles.contains(BuildFiles.name(file)) || TemplateFile.isProgram(file) || framework != nil {
      rank = framework?.lacksAPI == true ? 1 : 2
      return
    }
    var lenient: ProjectOptions = options
    lenient.values.merge(options.parameters) { $1 }
    (lenient.parameters, lenient.code, lenient.commands) = ([:], [:], [:])
    guard var stack = try? ProjectStack(file, options: lenient) else { return nil }
    _ = try? stack.findRemoteDocuments()
    self.stack = stack
    rank = stack.definition.apis.isEmpty ? (stack.isServed ? 1 : 0) : 2
    offers = stack.offers
    needs = Set((stack.needs.values + stack.blankLinks).compactMap(stack.offerName) + stack.outsideFunctions.map { "function:" + $0 })
    needs.formUnion(recipes.flatMap(\.remoteLayers).map(StackInventory.layerKey))
  }

  /// Whether the path is that of a backup or a test.
  static func isStray(_ file: String) -> Bool { file.range(of: strayPath, options: .regularExpression) != nil }

  /// Without backups and tests, and with only one variant of each application.
  static func distinct(_ all: [ProjectCandidate]) -> [ProjectCandidate] {
    let hasProper: Bool = all.contains { !$0.isStray }
    var chosen: [ProjectCandidate] = []
    for each in all.sorted(by: { $0.order.lexicographicallyPrecedes($1.order) }) where !hasProper || !each.isStray {
      if each.isConsoleExport, all.contains(where: each.isExcerpt) { continue }
      if !chosen.contains(where: each.isVariant) { chosen.append(each) }
    }
    return all.filter { each in chosen.contains { $0.file == each.file } }
  }

  /// The Lambda console exports one function at a time, with this description. Templates that grew from an export often keep it.
  private var isConsoleExport: Bool { recipes.count == 1 && BuildFiles.text(file)?.contains("template describing your function") == true }

  /// Whether a fuller template has this export's function. The console makes the logical id from the function's name.
  private func isExcerpt(of other: ProjectCandidate) -> Bool {
    let isFuller: Bool = other.recipes.count > 1 || other.isConventional && !other.isConsoleExport
    guard isFuller, !other.isStray, !other.hasErrors else { return false }
    let names: [String] = other.recipes.map(\.logicalID) + (other.functionNames ?? [])
    return names.contains { name in name.filter { $0.isLetter || $0.isNumber } == recipes.first?.logicalID }
  }

  /// Of variants, the least is served.
  private var order: [Int] {
    // As in the current folder, `template.yaml` comes before `template.yml`.
    let length: Int = file.count + (BuildFiles.name(file) == "template.yml" ? 2 : 0)
    return [isConventional ? 0 : 1, hasErrors ? 1 : 0, -recipes.count, length]
  }

  /// Whether most functions have the same code, or the same ids in files such as `api.yaml` and `api-simple.yaml`.
  private func isVariant(of other: ProjectCandidate) -> Bool {
    func mostlyShares(_ key: (BuildRecipe) -> String?) -> Bool {
      let own: Set<String> = Set(recipes.compactMap(key))
      return own.intersection(other.recipes.compactMap(key)).count * 2 > own.count
    }
    let paths: [String] = [file, other.file].map { BuildFiles.absolute($0) }
    let firstWords: Set<Substring> = Set(paths.map { BuildFiles.name($0).prefix(while: \.isLetter) })
    let isAlike: Bool = Set(paths.map(BuildFiles.parent)).count == 1 && (other.isConventional || firstWords.count == 1)
    let sharesID: Bool = !Set(recipes.map(\.logicalID)).isDisjoint(with: other.recipes.map(\.logicalID))
    if isAlike, sharesID, isConventional || other.isConventional, firstWords.count == 1 { return true }
    return isAlike && mostlyShares(\.logicalID) || mostlyShares { each in each.code.map { BuildFiles.absolute($0.path) + each.handler } }
  }
}
