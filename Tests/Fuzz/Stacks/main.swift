// Fuzzes the expansion of templates and the resolution of documents: any JSON gives a result, the same every time, in which every
// marker has a finding.
import APIModel
import CloudFormation
import Glibc
import Runtime

@_silgen_name("LLVMFuzzerRunDriver")
func runFuzzer(
  _ count: UnsafeMutablePointer<Int32>, _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
  _ body: @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32
) -> Int32

/// LeakSanitizer does not see references with Swift's own bits in them, such as those in a String, and would report every lazy global.
@_cdecl("__lsan_is_turned_off")
func leakSanitizerIsTurnedOff() -> Int32 { 1 }

/// Ends the run when a property does not hold; libFuzzer keeps the input.
func require(_ holds: Bool, _ what: @autoclosure () -> String) {
  if !holds { fatalError(what()) }
}

/// The input is a template or a document. Its member `Files` holds the files that it can include or nest, by path.
/// `BuildFileProperties` describes the other inputs.
@_cdecl("LLVMFuzzerTestOneInput")
func testOneInput(_ bytes: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
  let input: [UInt8] = Array(UnsafeBufferPointer(start: bytes, count: count))
  BuildFileProperties.check(input)
  ComparisonProperties.check(input)
  guard let document = try? DefinitionDocument(file: "template.json", json: input) else { return 0 }
  var inputs = TemplateInputs(
    stackName: "fuzz",
    read: { path in
      let root: JSONValue? = path == document.file ? document.root : document.root["Files"]?[path]
      return root.map { .document(DefinitionDocument(file: path, root: $0)) } ?? .absent
    }, exists: { $0.hasPrefix("code") })
  inputs.readText = { document.root["Files"]?[$0]?.stringValue }
  inputs.values = ["Given": "value", "Flag": "true"]
  guard StackDefinition.isTemplate(document.root) else {
    let (first, second) = (ResolvedDocument(document, inputs: inputs), ResolvedDocument(document, inputs: inputs))
    require(first.document.root == second.document.root && first.findings == second.findings, "a second resolution differs")
    check(first.document, first.findings)
    return 0
  }
  let (first, second) = (StackDefinition(template: document, inputs: inputs), StackDefinition(template: document, inputs: inputs))
  require(first.findings == second.findings, "a second expansion has other findings")
  require((first.keys, first.plans, first.domains) == (second.keys, second.plans, second.domains), "a second expansion has other settings")
  require(first.apis.map(\.document.root) == second.apis.map(\.document.root), "a second expansion has other documents")
  for api in first.apis where api.kind != .websocket {
    check(api.document, first.findings)
    require(!api.stages.map(\.definition).isEmpty, "\(api.logicalID) has no stage")
  }
  for function in first.functions where function.blockers.isEmpty {
    require(!function.definition.environment.values.contains(where: MissingValue.occurs), "\(function.logicalID) would run with a marker")
  }
  checkCompanionRoles(of: document, inputs)
  checkSharedAPIs(of: document, apis: first.apis.map(\.id), inputs)
  return 0
}

/// The member `Shared` describes the other template's API `abc`, and `Routes` is added to each of the template's own APIs.
func checkSharedAPIs(of document: DefinitionDocument, apis: [String], _ given: TemplateInputs) {
  guard document.root["Shared"] != nil || document.root["Routes"] != nil else { return }
  var inputs: TemplateInputs = given
  inputs.values[SharedAPI.valueName(of: "abc")] = document.root["Shared"]?.text()
  for api in apis { inputs.values[AddedRoutes.valueName(of: api)] = document.root["Routes"]?.text() }
  let results: [StackDefinition] = (0..<2).map { _ in StackDefinition(template: document, inputs: inputs) }
  require(results[0].apis.map(\.document.root) == results[1].apis.map(\.document.root), "a second expansion joins other routes")
  require(results[0].addedRoutes.map(\.json) == results[1].addedRoutes.map(\.json), "a second expansion adds other routes")
  require(results[0].addedRoutes.allSatisfy { $0.api == "abc" }, "routes are added to an API that is not shared")
}

func checkCompanionRoles(of document: DefinitionDocument, _ given: TemplateInputs) {
  let terms: CompanionRoles = CompanionRoles(prefix: "app-", boundary: "arn:aws:iam::1:policy/b", principal: "arn:aws:iam::1:role/n")
  var inputs: TemplateInputs = given
  inputs.isUploaded = true
  inputs.companionRoles = terms
  inputs.copiesFunctions = true
  let entries: [StackOutline.Entry] = StackDefinition(template: document, inputs: inputs).outline.resources
  inputs.companionIDs = Set(entries.filter { $0.type.hasPrefix("AWS::IAM::") || DataResourceKind($0.type) != nil }.map(\.logicalID))
  for role in StackDefinition(template: document, inputs: inputs).companionResources where role.type == "AWS::IAM::Role" {
    // Past the limit of an expansion, texts become null.
    require([terms.boundary, nil].contains(role.properties[text: "PermissionsBoundary"]), "\(role.logicalID) has its own boundary")
  }
}

func hasMarker(_ value: JSONValue) -> Bool {
  value.stringValue.map(MissingValue.occurs) ?? (value.arrayValue ?? value.objectValue?.map(\.value) ?? []).contains(where: hasMarker)
}

func check(_ document: DefinitionDocument, _ findings: [TemplateFinding]) {
  require(!hasMarker(document.root) || findings.contains { $0.kind != .warning }, "a marker has no finding: \(document.root.text())")
  require(findings.allSatisfy { !$0.message.isEmpty }, "a finding has no message")
  let paths: [DocumentPointer] = (document.root["paths"]?.objectValue ?? []).map { DocumentPointer(["paths", $0.name, "get"]) }
  require(document.positions(paths).count == paths.count, "positions are missing")
}

var count = CommandLine.argc
var arguments = CommandLine.unsafeArgv
exit(runFuzzer(&count, &arguments, testOneInput))
