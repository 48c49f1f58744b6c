// Keeps a record of the management APIs that cannot be compiled from blocking other changes, a reload or a start.
import Config

enum ManagedTrial {
  typealias Outcome = DeploymentTrial.Result<APISource, CompiledConfiguration>

  /// As `DeploymentTrial.settle`. Where that fails, it leaves out the domains, and then the stages, that are the cause.
  /// - Parameter isPartial: the wishes concern only some APIs, and the others stay as they are served.
  /// - Throws: the first error, if the compilation also fails without them.
  static func settle(
    _ wishes: [DeploymentWish<APISource>], isPartial: Bool, on node: CompiledNode, by compiler: SnapshotCompiler
  ) throws(CompileFault) -> Outcome {
    var node: CompiledNode = node
    let ids: Set<String>? = isPartial ? Set(wishes.map(\.id)) : nil
    func attempt(_ wishes: [DeploymentWish<APISource>]) throws(CompileFault) -> Outcome {
      try DeploymentTrial.settle(wishes) { sources throws(CompileFault) in try compiler.compile(node, sources, replacing: ids) }
    }
    let fault: CompileFault
    do throws(CompileFault) { return try attempt(wishes) } catch { fault = error }
    let all = node.managed.domains
    guard !all.isEmpty || wishes.contains(where: { $0.first?.managed != nil }) else { throw fault }
    node.managed.domains = []
    let doubted: [DeploymentWish<APISource>] = wishes.map {
      $0.first?.managed == nil ? $0 : DeploymentWish(id: $0.id, first: $0.first, fallback: nil, isSure: false)
    }
    guard var outcome = (all.isEmpty ? nil : try? attempt(wishes)) ?? (try? attempt(doubted)) else { throw fault }
    let sources: [APISource] = outcome.chosen.compactMap { $0 }
    // Halving finds one bad domain among n in about 2 log n compilations.
    var pending: [Range<Int>] = all.isEmpty ? [] : [all.indices]
    while let range = pending.popLast() {
      var next: CompiledNode = node
      next.managed.domains += all[range]
      do throws(CompileFault) {
        outcome.compiled = try compiler.compile(next, sources, replacing: ids)
        node = next
      } catch {
        let middle: Int = range.lowerBound + range.count / 2
        if range.count > 1 { pending += [middle..<range.upperBound, range.lowerBound..<middle] }
        if range.count == 1 { node.managed.problems.append("the domain \(all[middle].name) is not served: \(error.description)") }
      }
    }
    outcome.compiled = try compiler.compile(node, sources, replacing: ids)
    return outcome
  }
}
