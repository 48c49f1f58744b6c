// `tidegate test`: runs test files against OpenAPI documents and prints the results.
import APIModel
import Commands
import Foundation
import Gateway
import Runtime

extension DefinitionCommands {
  /// Runs the cases of each file and prints a line a case.
  /// - Returns: an exit code: 0 only if every case of every file came out as expected.
  public static func test(_ files: [String]) -> Int32 {
    var (count, failed, isSound) = (0, 0, true)
    for file in files {
      let run: StageTestRun
      let test: StageTest
      do throws(StageTestFaults) {
        test = try StageTestReader.read(file)
        run = StageTestRun(try plan(test))
      } catch {
        for line in error.lines { NodeCommands.complain(line) }
        isSound = false
        continue
      }
      for one in test.cases {
        let differences = run.differences(one)
        count += 1
        if differences.isEmpty {
          print("ok    \(one.name)")
          continue
        }
        failed += 1
        print("FAIL  \(one.name) (\(file)\(one.position.map { ":\($0.line)" } ?? ""))")
        for difference in differences { print("        \(difference)") }
      }
    }
    if isSound || count > 0 { print("\(count) case\(count == 1 ? "" : "s"), \(failed == 0 ? "all as expected" : "\(failed) failed")") }
    return isSound && failed == 0 ? 0 : 1
  }

  /// The stage as the server would compile it. What protects an API is not asked offline, and any upstream may be named.
  private static func plan(_ test: StageTest) throws(StageTestFaults) -> StagePlan {
    let api = try TestedAPI(test)
    let source = api.source
    guard let definition = source.imported.definition else { throw StageTestFaults(lines: source.imported.errors.map(\.description)) }
    let faults = api.stage.faults(for: definition)
    if !faults.isEmpty { throw StageTestFaults(lines: faults.map { "stage \(api.stage.name): \($0)" }) }
    let compiler = APICompiler(functions: .offline)
    let identity = compiler.identity(apiID: "test", apiName: definition.name, stage: api.stage.name, deploymentID: "test")
    do throws(StageCompileFaults) {
      return try compiler.compile(api.stage, of: definition, identity)
    } catch { throw StageTestFaults(lines: error.placed(in: source.document).map(\.description)) }
  }
}
