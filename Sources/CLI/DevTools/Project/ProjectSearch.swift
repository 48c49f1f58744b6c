// Finds the files of the application in the current folder.
import Builds
import CloudFormation
import Commands
import Config
import Foundation
import Functions
import Node
import Runtime

struct ProjectSearch {
  private typealias Candidate = ProjectCandidate

  private static let applicationsMax: Int = 8

  let options: ProjectOptions
  /// What the user types before a file's name, for the advice in errors.
  let command: String
  var servesSeveral: Bool = false
  /// Whether the user has chosen all applications with `--all`.
  var choosesAll: Bool = false
  /// The functions, values and stage variables that options supply. An OpenAPI document that refers to one is meant to be served.
  var givenNames: [String] = []
  /// Whether the result may be the absent settings of a framework, if nothing but their sample or their application is found.
  var takesSample: Bool = false
  /// Whether programs such as `serverless.ts` are served beside the only other application.
  var addsPrograms: Bool = false

  /// The template or document to serve, followed by the templates that exports or SSM parameters join to it.
  /// - Parameter named: the user's choice.
  func files(named: String?) throws(FunctionError) -> [String] {
    if choosesAll {
      let folder: String = named ?? "."
      guard BuildFiles.isFolder(folder) else { throw FunctionError("--all searches a folder, and \(Shown.text(folder)) is not one") }
      if !ProjectTree.templates(below: folder).files.isEmpty { return addingSharedData(to: try choose(in: folder)) }
    }
    if let named, let marker = SampleFiles.marker(ofSample: named) {
      let copy: String = BuildFiles.exists(marker) ? "" : "run `\(ExternalCommand(["cp", named, marker]))`, fill in its values, and "
      throw FunctionError("\(Shown.text(named)) is a sample of the settings; \(copy)name \(ExternalCommand([marker])) instead")
    }
    var chosen: String? = named ?? ProjectOptions.conventionalFile
    if named == nil, ["openapi.", "swagger."].contains(where: { chosen?.hasPrefix($0) == true }) {
      chosen = TerraformModule.roots(among: [""]).first ?? chosen
    }
    if named == nil, let file = chosen, servesNothing(file), !alternatives(to: [file]).isEmpty {
      NodeCommands.complain("warning: \(file) has no function and no integration, so it is skipped")
      chosen = nil
    }
    if named == nil, let file = chosen, isPartOfTemplate(file), !alternatives(to: [file]).isEmpty {
      NodeCommands.complain("warning: \(file) refers to a template's resources, so it is not served alone")
      chosen = nil
    }
    if named == nil, let file = chosen, hasOnlyInfrastructure(file), alternatives(to: [file]).contains(where: TemplateFile.isProgram) {
      chosen = nil
    }
    let foundPackage: Bool = named == nil && chosen?.hasPrefix(".serverless/") == true
    if foundPackage {
      let source: String? = ProjectOptions.serviceFiles.first(where: ProjectOptions.isProjectFile)
      let step: String = source.map { "`\(command) \($0)` uses the source" } ?? "to use the source, name its service file"
      NodeCommands.complain("warning: .serverless is used, and lacks any edit since it was packaged; \(step)")
    }
    guard let chosen, !BuildFiles.isFolder(chosen) || named == nil || (try? TemplateFile.all(at: chosen)) != nil else {
      return addingSharedData(to: try choose(in: chosen ?? "."))
    }
    guard let file = try? TemplateFile.locate(chosen), let main = candidate(file), !main.needs.isEmpty else { return [chosen] }
    let others: [String] = BuildFiles.isFolder(chosen) ? (try? TemplateFile.all(at: chosen)) ?? [] : []
    let all: [Candidate] = candidates([file] + (others.count > 1 ? others : ProjectTree.templates(below: ".").files))
    return [chosen] + addingSharedData(to: providers(of: main, among: all)).dropFirst()
  }

  /// The other files below the current folder that have an API.
  func alternatives(to files: [String]) -> [String] {
    let served: [String] = files.map { BuildFiles.absolute($0) }
    return candidates(ProjectTree.templates(below: ".").files).filter { $0.rank == 2 && !served.contains(BuildFiles.absolute($0.file)) }
      .map(\.file)
  }

  /// The only CDK application that deploys a Chalice application. Nil unless `file` is Chalice's settings.
  func cdkApplication(wrapping file: String) -> String? {
    guard FrameworkProject(marker: file, options: options)?.kind == .chalice else { return nil }
    let wrappers: [String] = alternatives(to: [file]).filter { FrameworkProject(marker: $0, options: options)?.wrapsChalice == true }
    return wrappers.count == 1 ? wrappers[0] : nil
  }

  /// The Terraform projects and the projects in subfolders that have an API and are not among these files.
  func nestedApplications(besides files: [String]) -> [String] {
    let names: [String] = ["template.yaml", "template.yml"] + ProjectOptions.serviceFiles + FrameworkProject.markers.map(\.name)
    let folders: [String] = ProjectTree.folders(below: ".").paths
    // This check is much cheaper than reading the templates.
    let found: [String] = folders.dropFirst().flatMap { folder in names.map { folder + $0 } }
      .filter { BuildFiles.exists($0) && !files.contains($0) && !Candidate.isStray($0) && !ProjectSearch.isCompiled($0, from: files) }
    // A program without a provider is a part that another one imports.
    let whole: [String] = found.filter { !TemplateFile.isProgram($0) || BuildFiles.text($0)?.contains("provider:") == true }
    return (whole.isEmpty ? [] : alternatives(to: files).filter(whole.contains)) + TerraformModule.rootsWithAPI(among: folders)
  }

  private func hasOnlyInfrastructure(_ file: String) -> Bool {
    FrameworkProject(marker: file, options: options)?.hasOnlyInfrastructure == true
  }

  private func isPartOfTemplate(_ file: String) -> Bool {
    guard ProjectOptions.documentFiles.contains(file), let text = BuildFiles.text(file) else { return false }
    let isCompleted: Bool = givenNames.contains { text.contains("${" + $0) || text.contains(":function:" + $0) }
    return !isCompleted && text.range(of: #"\$\{\w+\.?Arn\}"#, options: .regularExpression) != nil
  }

  private func servesNothing(_ file: String) -> Bool {
    guard let text = BuildFiles.text(file), !["::Function", "functions", "Handler"].contains(where: { text.contains($0) }) else {
      return false
    }
    let isPlain: Bool = text.range(of: #"x-amazon|x-tidegate|AWS::|Fn::|\$ref["']?: *["']?[\w./]"#, options: .regularExpression) == nil
    if isPlain { return file.hasPrefix("template.") || ProjectOptions.documentFiles.contains(file) }
    return !text.contains("paths") && candidate(file).map { $0.rank == 0 && !$0.hasErrors } == true
  }

  /// The templates with the tables that these ones use by name. If they declare tables themselves, only their variables count.
  func tableTemplates(for files: [String]) -> [String] {
    let stacks: [ProjectStack] = files.compactMap { candidate($0)?.stack }
    let declared: Set<String> = Set(stacks.flatMap(\.tableNames))
    let hasTables: Bool = !declared.isEmpty || files.contains { BuildFiles.text($0)?.contains("::DynamoDB::") != false }
    let absent: Set<String> = Set(stacks.flatMap(\.tablesInVariables)).subtracting(declared)
    guard !stacks.isEmpty, !hasTables || !absent.isEmpty else { return [] }
    let functions: Set<String> = Set(stacks.flatMap(\.functionNames))
    let found: [String] = dataTemplates(rankMax: 1) { name, type in
      type.hasSuffix("Table") && (hasTables ? absent.contains(name) : stacks.contains { $0.mentions(name) })
    }
    // One that repeats a function or a table is a variant.
    return found.compactMap { candidate($0)?.stack }
      .filter { functions.isDisjoint(with: $0.functionNames) && declared.isDisjoint(with: $0.tableNames) }.map(\.settings.template)
  }

  /// The templates without functions that declare a table, bucket or queue which these projects name.
  func dataTemplates(for projects: [FrameworkProject]) -> [String] {
    let folders: [String] = projects.map { BuildFiles.shown($0.folder + "/.chalice") }
    let hidden: [String] = folders.flatMap { folder in BuildFiles.names(in: folder).map { "\(folder)/\($0)" } }
      .filter(ProjectTree.looksLikeTemplate)
    for file in hidden where candidate(file)?.hasErrors != false {
      NodeCommands.complain("warning: a template with errors is skipped; `tidegate dev \(ExternalCommand([file]))` shows them")
    }
    return dataTemplates(besides: hidden) { name, _ in projects.contains { $0.needs(name) } }
  }

  /// Of variants, none is chosen.
  private func dataTemplates(
    rankMax: Int = 0, besides more: [String] = [], where isNeeded: (_ name: String, _ type: String) -> Bool
  )
    -> [String]
  {
    var declaring: [String: Set<String>] = [:]
    let files: [String] = ProjectTree.templates(below: ".").files + more
    for each in candidates(files) where each.rank <= rankMax && !each.hasErrors {
      for resource in each.stack?.inventory.resources ?? [] {
        guard let name = DataResource(resource, stack: "")?.name, isNeeded(name, resource.type) else { continue }
        declaring[name, default: []].insert(each.file)
      }
    }
    return Set(declaring.values.filter { $0.count == 1 }.joined()).sorted()
  }

  /// A service of a larger repository often imports from a template in a folder beside its own. Only one without code is added.
  private func addingSharedData(to files: [String]) -> [String] {
    let repository: String? = BuildFiles.repository(of: BuildFiles.absolute("."))
    guard repository != nil, repository != BuildFiles.absolute(".") else { return files }
    let served: [Candidate] = files.compactMap(candidate)
    let offers: [StackOffers] = served.map(\.offers)
    guard served.flatMap(\.needs).contains(where: { !$0.hasPrefix("env:") && StackOffers.find($0, among: offers).isEmpty }) else {
      return files
    }
    let outside: [String] = ProjectTree.templates(below: "..").files.filter {
      BuildFiles.shown(BuildFiles.absolute($0)).hasPrefix("/") && BuildFiles.text($0)?.contains("::Function") == false
    }
    let all: [Candidate] = served + candidates(outside).filter { $0.rank == 0 }
    return files + Set(served.flatMap { providers(of: $0, among: all) }).subtracting(files).sorted()
  }

  private func choose(in folder: String) throws(FunctionError) -> [String] {
    let (files, folders, isComplete) = ProjectTree.templates(below: folder)
    let wrapsChalice: Bool = files.contains { FrameworkProject(marker: $0, options: options)?.wrapsChalice == true }
    let infrastructure: [String] = files.contains(where: TemplateFile.isProgram) ? files.filter(hasOnlyInfrastructure) : []
    for file in infrastructure {
      NodeCommands.complain("warning: a CDK application without functions is skipped; `\(command) \(ExternalCommand([file]))` uses it")
    }
    let own: [String] = files.filter { !infrastructure.contains($0) && (!wrapsChalice || !$0.hasSuffix(".chalice/config.json")) }
    let all: [Candidate] = candidates(own.filter { !ProjectSearch.isSynthesized($0) && !ProjectSearch.isCompiled($0, from: files) })
    let rank: Int = max(all.map(\.rank).max() ?? 0, 1)
    var groups: [[String]] = []
    let applications: [Candidate] = all.filter { $0.rank == rank }
    for var group in (choosesAll ? applications : Candidate.distinct(applications)).map({ providers(of: $0, among: all) }) {
      for other in groups where other.contains(where: group.contains) {
        let (first, second): ([String], [String]) = group.count > other.count ? (group, other) : (other, group)
        group = first + second.filter { !first.contains($0) }
        groups.removeAll { $0 == other }
      }
      groups.append(group)
    }
    for file in applications.map(\.file) where !groups.joined().contains(file) {
      NodeCommands.complain("warning: \(Shown.text(file)) looks like a variant, backup or test, so it is skipped; name it to serve it")
    }
    // Templates without an API do not hide a Terraform project, unless 0.3.0 would serve them.
    let offersTerraform: Bool = groups.isEmpty || rank == 1 && groups.count > 1 && !choosesAll
    var roots: [String] = offersTerraform ? TerraformModule.roots(among: folders) : []
    if roots.count > 1, !choosesAll, let api = TerraformModule.onlyAPI(among: roots) {
      for file in roots where file != api {
        NodeCommands.complain("warning: a root module without an API is skipped; `\(command) \(ExternalCommand([file]))` uses it")
      }
      roots = [api]
    }
    for file in offersTerraform ? [] : TerraformModule.rootsWithAPI(among: folders).prefix(5) {
      NodeCommands.complain("warning: a Terraform project with an API is skipped; `\(command) \(ExternalCommand([file]))` uses it")
    }
    groups += roots.map { [$0] }
    // A template that cannot be read is chosen too, so that its error is shown.
    let unread: [String] = files.filter { file in
      !all.contains { $0.file == file } && ProjectSearch.mentionsFunctions(file) && candidate(file) == nil
    }
    if groups.isEmpty {
      groups = unread.map { [$0] }
    } else if let file = unread.first {
      NodeCommands.complain("warning: a template that cannot be read is skipped; `\(command) \(ExternalCommand([file]))` shows why")
    }
    if !groups.isEmpty, takesSample, groups.joined().allSatisfy(TemplateFile.isProgram) {
      for defaults in folders.compactMap(DefaultSettings.init).prefix(5) {
        NodeCommands.complain("warning: to serve one more application, create \(Shown.text(defaults.marker)) with \(defaults.text)")
      }
    }
    if groups.isEmpty, isComplete, takesSample {
      let sampled: [String] = folders.flatMap(SampleFiles.absentMarkers)
      let absent: [String] = sampled.isEmpty ? folders.compactMap(DefaultSettings.init).map(\.marker) : sampled
      if absent.count == 1 { return absent }
    }
    if groups.count == 1, isComplete { return groups[0] }
    let limit: String =
      isComplete ? "" : " (the search stops after \(ProjectTree.foldersMax) folders or \(ProjectTree.templatesMax) templates)"
    guard !groups.isEmpty else {
      let place: String = folder == "." ? "this folder" : folder
      let advice: String =
        UnreadProjectAdvice(command: command).text(for: folder, searched: folders) ?? all.first.map {
          "\(Shown.text($0.file)) has no function and no API; declare them there"
        }
        ?? "name one: `\(command) path/to/template.yaml`, or start from `tidegate init --example notes`"
      throw FunctionError("found no template or OpenAPI document in \(place)\(limit); \(advice)")
    }
    if groups.count == roots.count, TerraformModule.areTerragruntParts(roots, among: folders) {
      throw FunctionError("no Terraform module has both an API and its functions\(TerraformModule.terragruntAdvice(among: folders))")
    }
    let names: [String] = groups.map { ExternalCommand([$0[0]]).description }
    let obstacle: String? = isComplete ? obstacle(toServing: groups, among: all) : "the search is incomplete"
    let together: [String]? = obstacle == nil && servesSeveral ? groups.flatMap { $0 } : nil
    let listing: String =
      "found these applications\(limit)\(TerraformModule.terragruntAdvice(among: folders)); name one:"
      + names.map { "\n  \(command) \($0)" }.joined()
    if choosesAll {
      if let together { return together }
      throw FunctionError("--all: \(obstacle ?? "only `dev` takes it"); \(listing)")
    }
    // Scripts may rely on the error for other files, which 0.3.0 documents.
    if let together, together.allSatisfy(TemplateFile.isProgram) { return together }
    if isComplete, let served = programsAndOneOther(among: groups, all: all) { return served }
    guard isatty(STDIN_FILENO) == 1, isatty(STDERR_FILENO) == 1 else {
      throw FunctionError(listing + (together == nil ? "" : "\nTo serve them together, add --all."))
    }
    let choices: String = together == nil ? "Type its number." : "Type its number, or press Enter for all."
    NodeCommands.complain(names.enumerated().map { "  \($0 + 1). \($1)\n" }.joined() + "Which application\(limit)? \(choices)")
    let typed: String? = readLine()?.trimmingCharacters(in: .whitespaces)
    if typed == "", let together { return together }
    guard let number = Int(typed ?? ""), (1...groups.count).contains(number) else {
      throw FunctionError("that is not a number from 1 to \(groups.count)")
    }
    return groups[number - 1]
  }

  /// Nil unless exactly one application is not a program. Release 0.3.0 serves only that one, so it gets the first ports.
  private func programsAndOneOther(among groups: [[String]], all: [Candidate]) -> [String]? {
    let others: [[String]] = groups.filter { !TemplateFile.isProgram($0[0]) }
    guard others.count == 1 else { return nil }
    let hasCompose: Bool = groups.joined().contains { ProjectOptions.composeFiles.contains(BuildFiles.name($0)) }
    let hasErrors: Bool = all.contains { others[0].contains($0.file) && $0.hasErrors }
    let programs: [String] = groups.filter { $0 != others[0] }.map { $0[0] }
    if addsPrograms, !hasCompose, !hasErrors, groups.count <= ProjectSearch.applicationsMax { return others[0] + programs }
    for file in programs {
      NodeCommands.complain("warning: another application is skipped; `\(command) \(ExternalCommand([file]))` serves it")
    }
    return others[0]
  }

  /// Why the applications cannot be served together. Two that share a function's name are probably variants of one.
  private func obstacle(toServing groups: [[String]], among all: [Candidate]) -> String? {
    let files: [String] = groups.flatMap { $0 }
    guard groups.count <= ProjectSearch.applicationsMax else { return "the limit is \(ProjectSearch.applicationsMax) applications" }
    let names: [String] = files.compactMap { FrameworkProject(marker: $0, options: options)?.siblingName }
    if Set(names).count == files.count { return nil }
    if names.count == files.count { return "two projects have the same name" }
    var seen: Set<String> = []
    // A program runs only after the user has chosen it, so its functions are not known yet.
    for file in files where !TemplateFile.isProgram(file) || ProjectOptions.composeFiles.contains(BuildFiles.name(file)) {
      let found: Candidate? = all.first { $0.file == file }
      if found?.hasErrors == true { return "\(Shown.text(file)) has errors" }
      guard let functions = found?.functionNames else { return "\(Shown.text(file)) cannot be served with the others" }
      if let name = functions.first(where: { !seen.insert($0).inserted }) { return "two functions are named \(Shown.text(name))" }
    }
    return nil
  }

  /// `main` and what it imports from, directly or not. A name that several templates offer joins none of them.
  private func providers(of main: Candidate, among all: [Candidate]) -> [String] {
    var (files, needs): ([String], [String]) = ([main.file], main.needs.sorted())
    let functions: Set<String> = Set(main.functionNames ?? [])
    let valid: [Candidate] = all.filter { !$0.hasErrors }
    let (offers, own): ([StackOffers], Int?) = (valid.map(\.offers), valid.firstIndex { $0.file == main.file })
    while let name = needs.popLast() {
      let offering: [Candidate] = StackOffers.find(name, among: offers, for: own).map { valid[$0.index] }
      guard offering.count == 1, !files.contains(offering[0].file) else { continue }
      // A variant of `main` may create what `main` takes from outside.
      if ["output:", "layer:", "function:"].contains(where: name.hasPrefix), !functions.isDisjoint(with: offering[0].functionNames ?? []) {
        continue
      }
      files.append(offering[0].file)
      needs += offering[0].needs.sorted()
    }
    return files
  }

  /// Without templates that another one nests or includes. A service that others read settings from stays if they import from it.
  private func candidates(_ files: [String]) -> [Candidate] {
    var seen: Set<String> = []
    let all: [Candidate] = files.filter { seen.insert(BuildFiles.absolute($0)).inserted }.compactMap(candidate)
    let included: Set<String> = Set(all.flatMap(\.included))
    let needs: Set<String> = Set(all.flatMap(\.needs))
    return all.filter { each in
      guard included.contains(BuildFiles.absolute(each.file)) else { return true }
      let isService: Bool = ProjectOptions.serviceFiles.contains(BuildFiles.name(each.file))
      return isService && needs.contains { !StackOffers.find($0, among: [each.offers]).isEmpty }
    }
  }

  private func candidate(_ file: String) -> Candidate? { Candidate(file, options: options) }

  /// The saved output of `cdk synth`, `chalice package` or Zappa is the same application as the project beside it.
  private static func isSynthesized(_ file: String) -> Bool {
    let signs: [FrameworkProject.Kind: String] = [.cdk: "aws:cdk:path", .chalice: "aws-chalice", .zappa: "generated with Zappa"]
    let folder: String = BuildFiles.parent(BuildFiles.absolute(file))
    return FrameworkProject.markers.contains { marker in
      guard let sign = signs[marker.kind], !file.hasSuffix(marker.name), BuildFiles.exists("\(folder)/\(marker.name)") else { return false }
      return BuildFiles.text(file)?.contains(sign) == true
    }
  }

  /// Whether it is the `serverless.js` that TypeScript wrote to the `outDir` of a `serverless.ts` among `sources`.
  private static func isCompiled(_ file: String, from sources: [String]) -> Bool {
    guard BuildFiles.name(file) == "serverless.js" else { return false }
    return sources.filter { BuildFiles.name($0) == "serverless.ts" }.contains { source in
      let folder: String = BuildFiles.parent(BuildFiles.absolute(source))
      // The file may have comments, so it is not JSON.
      let words: [String] = BuildFiles.text(folder + "/tsconfig.json")?.components(separatedBy: "\"") ?? []
      guard let output = words.drop(while: { $0 != "outDir" }).dropFirst(2).first else { return false }
      return BuildFiles.absolute(output + "/serverless.js", in: folder) == BuildFiles.absolute(file)
    }
  }

  private static func mentionsFunctions(_ file: String) -> Bool {
    BuildFiles.name(file).hasPrefix("serverless.") || BuildFiles.text(file)?.contains("::Function") == true
  }
}
