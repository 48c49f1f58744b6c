// What an API's documents were read from. While it stays the same, a reload does not parse them again.
import APIModel
import Config
import Proxy
import Runtime

final class DocumentInputs: Sendable {
  /// A file that was read or looked for.
  struct File: Sendable {
    let path: String
    let signature: FileSignature?
    /// Nil if it cannot be read.
    let digest: RevisionDigest?

    /// - Parameter earlier: the file is not read if it still has that signature.
    init(_ path: String, after earlier: File? = nil) {
      self.path = path
      signature = FileSignature(settled: path)
      if let earlier, earlier.signature != nil, earlier.signature == signature {
        digest = earlier.digest
      } else {
        digest = path.utf8.contains(0) ? nil : (try? DefinitionFile.bytes(of: path)).map(RevisionDigest.init(of:))
      }
    }
  }

  let api: APISettings
  let shared: ExecuteAPISettings
  /// Whether the revision has the files byte for byte, so that positions in it are positions in them.
  let isVerbatim: Bool
  private let files: Locked<[File]>

  init(api: APISettings, shared: ExecuteAPISettings, files: [File], isVerbatim: Bool) {
    self.api = api
    self.shared = shared
    self.files = Locked(files)
    self.isVerbatim = isVerbatim
  }

  /// - Parameter rereads: compares the content even of files whose signatures have not changed.
  func hasSameFiles(rereads: Bool) -> Bool {
    files.withLock { files in
      for index in files.indices {
        let current: File = File(files[index].path, after: rereads ? nil : files[index])
        guard current.digest == files[index].digest else { return false }
        files[index] = current
      }
      return true
    }
  }
}
