// The parts of key handling and of the machine's limits that need no running node.
import APIModel
import Gateway
import Gossip
import Runtime
import Testing

@testable import APIKeys
@testable import Admin
@testable import Config
@testable import Node

@Suite struct KeyBookTests {
  private static func digest(_ number: Int) -> SHA256Digest { SHA256Digest(hex: String(repeating: "\(number)", count: 64))! }

  private static func entry(_ name: String, _ number: Int?) -> RegisterEntry {
    RegisterEntry(
      name: ManagedKey.registerName(name), value: number.map { ManagedKey(digest($0), plans: [], node: "a").value },
      version: WriteVersion(HybridStamp(milliseconds: 1), by: MemberID(1)))
  }

  @Test func aJournalThatIsCutAnywhereKeepsItsWholeRecords() throws {
    let entries = [Self.entry("a", 1), Self.entry("a", nil)]
    let first = KeyJournal.header + KeyJournal.record(entries.prefix(1))
    let whole = first + KeyJournal.record(entries.suffix(1))
    for length in 0...whole.count {
      let replayed = try #require(KeyJournal.replay(Array(whole.prefix(length))))
      #expect(replayed.entries == Array(entries.prefix(length == whole.count ? 2 : length >= first.count ? 1 : 0)))
    }
    for position in first.indices {
      var damaged = whole
      damaged[position] ^= 0x10
      #expect(KeyJournal.replay(damaged) == nil, "byte \(position)")
    }
  }

  @Test func aNodeThatCannotHoldAChangeIsNotSaidToGetItLater() {
    let receipt = ChangeReceipt(awaited: ["old"], outdated: ["old"])
    #expect(receipt.warnings.count == 1 && receipt.warnings[0].contains("old runs 0.1.0"))
  }

  @Test func anyTextGivesRowsOrARefusalWithALine() {
    var random = SeededRandom(seed: 3)
    let pieces = ["\"", "'", ",", "\r", "\n", " ", "é", "abcdefghij0123456789"]
    for _ in 0..<3_000 {
      let text = "UsagePlanIds,Name,Key\n" + (0..<random.below(12)).map { _ in pieces[Int(random.below(8))] }.joined()
      do throws(KeyRefusal) {
        for row in try KeyCSV.read(Array(text.utf8), storesDescriptions: false).rows { #expect(row.value.utf8.count >= 20) }
      } catch { #expect(error.message.hasPrefix("Line ")) }
    }
  }
}

@Suite struct MachineLimitsTests {
  @Test func theTightestAncestorCounts() {
    let files = [
      "/proc/self/cgroup": "0::/pods/one\n", "/proc/self/status": "Name:\tx\nCpus_allowed:\tff,ffffffff\n",
      "/sys/fs/cgroup/pods/cpu.max": "250000 100000\n", "/sys/fs/cgroup/pods/one/cpu.max": "max 100000\n",
      "/sys/fs/cgroup/pods/memory.max": "4096\n", "/sys/fs/cgroup/pods/one/memory.max": "1024\n",
    ]
    let limits = MachineLimits(online: 64) { files[$0] }
    #expect(limits.processors == 3 && limits.memoryBytes == 1_024)
    #expect(MachineLimits(online: 64) { $0.hasPrefix("/proc") ? files[$0] : nil }.processors == 40)
  }

  @Test func version1HasAFolderForEachController() {
    let files = [
      "/proc/self/cgroup": "5:memory:/m\n3:cpu,cpuacct:/c\n", "/sys/fs/cgroup/cpu/c/cpu.cfs_quota_us": "200000\n",
      "/sys/fs/cgroup/cpu/c/cpu.cfs_period_us": "100000\n", "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n",
      "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n", "/sys/fs/cgroup/memory/m/memory.limit_in_bytes": "2048\n",
    ]
    let limits = MachineLimits(online: 8) { files[$0] }
    #expect(limits.processors == 2 && limits.memoryBytes == 2_048)
  }
}
