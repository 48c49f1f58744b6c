// Owns one worker's copies, as files in memory, of the long bodies that it sends most. A socket takes a file's pages as they are
// (sendfile), where it would copy other bytes for each client; and pages that are on their way outlive the file, which memory that is freed
// and used again would not.
import CEpoll
import Glibc

/// At most `places` files of `bytes.upperBound` each. Confined to its worker's thread.
final class BodyFiles {
  /// Of a body: a shorter one is cheaper to copy than to send by a second call, and of a longer one a socket takes only a part at once.
  static let bytes = (32 << 10)...(512 << 10)
  static let places = 32
  /// A file costs as much to make as it saves in a few sends: a body has to lead the others of its place by so many.
  static let lead = 16

  /// The body that has the majority among those of one place (Boyer and Moore, "MJRTY", 1991).
  private struct Place {
    var body: UInt64 = 0
    var lead = 0
    var file: Int32 = -1
  }

  private var places = [Place](repeating: Place(), count: BodyFiles.places)

  deinit { for place in places where place.file >= 0 { close(place.file) } }

  /// Notes that a body is sent.
  /// - Parameter body: as `StoredAnswer.Source.numbered` has it.
  /// - Returns: a file that holds just these bytes, good until the next call; nil where there is none.
  func file(of body: UInt64, _ bytes: UnsafePointer<UInt8>, _ count: Int) -> Int32? {
    guard BodyFiles.bytes.contains(count) else { return nil }
    let at = Int(body % UInt64(BodyFiles.places))
    guard places[at].body == body else {
      places[at].lead -= 1
      if places[at].lead > 0 { return nil }
      if places[at].file >= 0 { close(places[at].file) }
      places[at] = Place(body: body, lead: 1)
      return nil
    }
    places[at].lead = min(places[at].lead + 1, 2 * BodyFiles.lead)
    if places[at].file < 0 && places[at].lead >= BodyFiles.lead {
      places[at].file = BodyFiles.make(bytes, count)
      if places[at].file < 0 { places[at].lead = 1 }
    }
    return places[at].file < 0 ? nil : places[at].file
  }

  /// - Returns: -1 where there are no descriptors or no memory to spare.
  private static func make(_ bytes: UnsafePointer<UInt8>, _ count: Int) -> Int32 {
    let file = tg_memory_file("body")
    if file < 0 || write(file, bytes, count) == count { return file }
    close(file)
    return -1
  }
}
