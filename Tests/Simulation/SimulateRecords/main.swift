// Simulates the replicated record store under random faults, for many seeds: `make simulate-records`.
import Glibc
import RecordSimulation
import Records

let arguments: [String] = Array(CommandLine.arguments.dropFirst())
let safeguard: Safeguard? = arguments.count == 3 ? Safeguard(rawValue: arguments[2]) : nil
guard arguments.count == 2 || safeguard != nil, let first = UInt32(arguments[0]), let count = UInt32(arguments[1]) else {
  print("usage: simulate-records FIRST-SEED COUNT [SAFEGUARD-TO-REMOVE]")
  print("safeguards: \(Safeguard.allCases.map(\.rawValue).joined(separator: ", "))")
  exit(2)
}

var totals: [String: Int] = [:]
var failures: Int = 0
for seed in UInt64(first)..<UInt64(first) + UInt64(count) {
  let report: RandomRun.Report = RandomRun.run(seed: seed, seconds: 30, without: safeguard)
  totals.merge(report.counts, uniquingKeysWith: +)
  guard let failure = report.failure else { continue }
  failures += 1
  print("seed \(seed): \(failure)")
  fflush(nil)
}
for (name, total) in totals.sorted(by: <) { print("\(name): \(total)") }
print("\(failures) of \(count) seeds failed")
exit(failures == 0 ? 0 : 1)
