// Owns the way from the parameter mappings' question for parts of a body to room VTL's JSONPath.
import VTL

/// Compiles the JSON paths of a mapping.
struct BodyPaths: BodySelectorCompiler {
  func compile(_ paths: [String]) throws(BodyPathFault) -> any BodySelector {
    var compiled: [JSONPath] = []
    for (index, path) in paths.enumerated() {
      do throws(JSONPathError) { compiled.append(try JSONPath(path)) } catch {
        throw BodyPathFault(path: index, message: "\"\(path)\": \(error)")
      }
    }
    return CompiledBodyPaths(paths: compiled)
  }
}

private struct CompiledBodyPaths: BodySelector {
  let paths: [JSONPath]

  func select(in body: ArraySlice<UInt8>) -> BodySelection {
    guard let document = try? JSONDocument(lenient: body) else { return .invalid }
    return .values(
      paths.map { path in
        guard let found = try? path.read(document), !found.isMissing, !found.isNull else { return nil }
        return found.text[...]
      })
  }
}
