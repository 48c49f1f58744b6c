// Owns the search for what can be served when not all that was deployed elsewhere can be served here. Compiling is the caller's.
import Config

/// An API, what is to be served of it, and what is served where that cannot be.
struct DeploymentWish<Source> {
  let id: String
  /// nil: it is not to be served.
  var first: Source?
  /// Where `isSure`, this does not count.
  var fallback: Source?
  /// It is what the operator of this node wants: without it nothing changes.
  var isSure: Bool
}

enum DeploymentTrial {
  /// What is served in the end.
  struct Result<Source, Compiled> {
    var compiled: Compiled
    /// For each wish, in their order.
    var chosen: [Source?]
    /// Which wishes were not granted, and why.
    var refused: [(wish: Int, reason: [String])]
  }

  /// Finds the wishes that can be served together: all, or those that can be added to the fallbacks one after the other.
  ///
  /// - Parameter compile: compiles what is to be served, or says what is wrong with it.
  /// - Throws: what is wrong, when not even the fallbacks can be served beside what is sure.
  static func settle<Source, Compiled>(
    _ wishes: [DeploymentWish<Source>], _ compile: ([Source]) throws(CompileFault) -> Compiled
  ) throws(CompileFault) -> Result<Source, Compiled> {
    var chosen = wishes.map(\.first)
    let doubtful = wishes.indices.filter { !wishes[$0].isSure }
    let fault: CompileFault
    do throws(CompileFault) { return Result(compiled: try compile(chosen.compactMap { $0 }), chosen: chosen, refused: []) } catch {
      if doubtful.isEmpty { throw error }
      fault = error
    }
    for i in doubtful { chosen[i] = wishes[i].fallback }
    var compiled: Compiled
    do throws(CompileFault) { compiled = try compile(chosen.compactMap { $0 }) } catch { throw fault }
    var refused: [(wish: Int, reason: [String])] = []
    for i in doubtful {
      var next = chosen
      next[i] = wishes[i].first
      do throws(CompileFault) {
        compiled = try compile(next.compactMap { $0 })
        chosen = next
      } catch { refused.append((i, error.faults)) }
    }
    return Result(compiled: compiled, chosen: chosen, refused: refused)
  }
}
