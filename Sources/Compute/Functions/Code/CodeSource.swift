// The code of a function or a layer as the user provides it: a folder, a zip file or inline text.
import APIModel
import Glibc
import Runtime

/// Code that exists and has passed the limits and path rules.
public struct CodeSource {
  enum Content {
    case folder(CodeFolder)
    case zip(path: String)
    case inline(name: String, text: String)
  }

  let content: Content
  /// Changes whenever the code does. Unlike an archive's digest it is cheap to compute, and it differs between machines.
  public let fingerprint: UInt64

  /// - Parameters:
  ///   - function: gives the file name of inline code.
  ///   - excluded: files and folders that are never packaged, such as the node's configuration and data. Its AWS credentials
  ///     are always left out.
  ///   - size: the total of the function's code and layers so far.
  public init(_ code: FunctionDefinition.Code, of function: FunctionDefinition, excluded: [String], size: inout CodeSize) throws(CodeError)
  {
    switch code {
    case .inline(let text):
      let name: String = try CodeSource.inlineFileName(function)
      try size.add(bytes: UInt64(text.utf8.count), of: name)
      content = .inline(name: name, text: text)
      fingerprint = StableHash.hash(text, seed: StableHash.hash(name))
    case .path(let path):
      var status = stat()
      guard stat(path, &status) == 0 else { throw CodeError(cannot: "read", path) }
      if status.st_mode & S_IFMT == S_IFDIR {
        let folder: CodeFolder = try CodeSource.folder(path, isLayer: function.layers.contains(code), excluded: excluded, size: &size)
        (content, fingerprint) = (.folder(folder), folder.fingerprint)
        return
      }
      guard status.st_mode & S_IFMT == S_IFREG, status.st_size <= CodeSize.archiveBytesMax else {
        throw CodeError("\(Shown.text(path)) is neither a folder nor a zip file of at most \(CodeSize.archiveBytesMax >> 20) MiB")
      }
      _ = try CodeArchiveReader(path, label: path, size: &size)
      (content, fingerprint) = (.zip(path: path), CodeFolder.fingerprint(status, seed: StableHash.hash(path)))
    }
  }

  private static func folder(_ path: String, isLayer: Bool, excluded: [String], size: inout CodeSize) throws(CodeError) -> CodeFolder {
    let inodes: [stat] = (excluded + NodeCredentials.paths).compactMap { path in
      var status = stat()
      return stat(path, &status) == 0 ? status : nil
    }
    var total: CodeSize? = size
    let links: CodeLinks = CodeLinks(root: path, excluded: excluded + NodeCredentials.paths)
    let folder = try CodeFolder(path, isLayer: isLayer, links: links, size: &total) { _, status in
      inodes.contains { $0.st_ino == status.st_ino && $0.st_dev == status.st_dev }
    }
    size = total ?? size
    return folder
  }

  /// The module that the handler names, with the runtime's extension: `index.js` for `index.handler`.
  private static func inlineFileName(_ function: FunctionDefinition) throws(CodeError) -> String {
    let runtime: String = function.runtime ?? ""
    guard runtime.hasPrefix("nodejs") || runtime.hasPrefix("python") else {
      throw CodeError("inline code needs a Node.js or Python runtime; put the code into a folder or a zip file")
    }
    let handler: String = function.handler ?? "index.handler"
    let module: Substring = handler[
      ..<((runtime.hasPrefix("python") ? handler.lastIndex(of: ".") : handler.firstIndex(of: ".")) ?? handler.endIndex)]
    let path: String = module.split(separator: ".").joined(separator: "/")
    guard let components = CodePath.components(of: path), !components.isEmpty else {
      throw CodeError("the handler \(Shown.text(handler)) names no module for the inline code; write index.handler")
    }
    return components.joined(separator: "/") + (runtime.hasPrefix("python") ? ".py" : ".js")
  }
}
