// Owns: who this node is, for life: an identity and a generation that grows with every start, in a file of the data folder.
import CEpoll
import Config
import Foundation
import Glibc
import Gossip
import Runtime

/// A node's identity and the lock on it: no two processes run under one.
public final class NodeIdentity {
  public let id: MemberID
  public let generation: UInt64
  /// The identity that the data folder held, and why this node does not use it. Nil unless the folder is a copy.
  let replaced: (id: MemberID, reason: String)?
  private let lock: Int32

  /// What the cluster knows of a stored identity.
  struct Sighting {
    var address: SocketAddress
    var generation: UInt64
    /// The cluster takes it for alive or suspect.
    var isPresent: Bool
    /// A process with that identity responds at `address`.
    var responds: Bool
  }

  private struct Stored {
    var id: MemberID
    var generation: UInt64
    /// The advertised address and the `place` of the last start. Release 0.1.0 stored neither.
    var address: SocketAddress?
    var place: FolderPlace?
  }

  /// Why there is no identity, as a sentence.
  struct Fault: Error, CustomStringConvertible {
    let description: String
  }

  /// Reads the identity, or makes one, and begins its next generation.
  ///
  /// The generation is the greater of the last one plus one and the wall clock in milliseconds: it grows also when the file was lost with
  /// its folder, or the clock was set back.
  /// - Parameters:
  ///   - folder: the node's data folder; made where it is missing.
  ///   - fresh: 64 random bits, used where there is no identity yet, or the stored one belongs to another node.
  ///   - address: what this node will advertise.
  ///   - find: asks the cluster for a stored identity, given its last address.
  init(
    folder: String, fresh: UInt64, wall: WallTime, address: SocketAddress? = nil,
    find: (MemberID, SocketAddress?) -> Sighting? = { _, _ in nil }
  ) throws(Fault) {
    do { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) } catch {
      throw Fault(description: "cannot create the data folder \(folder): \(error.localizedDescription)")
    }
    lock = open(folder + "/identity.lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
    guard lock >= 0 else { throw Fault(description: "\(folder)/identity.lock: \(String(cString: strerror(errno)))") }
    guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
      close(lock)
      throw Fault(
        description: "the data folder \(folder) belongs to another node that is running; give each node a folder of its own (node.data)")
    }
    let path = folder + "/identity"
    var status = stat()
    fstat(lock, &status)
    let place = FolderPlace(of: status)
    var known: Stored?
    var sighting: Sighting?
    var reason: String?
    do throws(Fault) {
      known = try NodeIdentity.read(path)
      sighting = known.flatMap { find($0.id, $0.address) }
      if let known { reason = try NodeIdentity.reasonToReplace(known, address: address, place: place, sighting) }
    } catch {
      close(lock)
      throw error
    }
    replaced = known.flatMap { known in reason.map { (known.id, $0) } }
    let previous = max(known?.generation ?? 0, min(sighting?.generation ?? 0, 1 << 61))
    if reason != nil { known = nil }
    id = known?.id ?? MemberID(fresh)
    generation = max(previous + 1, wall.nanoseconds / 1_000_000)
    var text = "format \(StoredFormat.identity.version)\nid \(id)\ngeneration \(generation)\n"
    if let address { text += "address \(address)\n" + place.lines }
    // A full disk keeps no known node from starting, as long as the clock makes its next generation a greater one.
    let isByClock = known != nil && generation == wall.nanoseconds / 1_000_000
    do throws(DataFile.Fault) { try DataFile.replace(path, Array(text.utf8)) } catch {
      if isByClock { return }
      // All properties are set, so `deinit` releases the lock.
      throw Fault(description: error.description)
    }
  }

  deinit { close(lock) }

  /// Lets the next process of this node take the identity.
  func unlock() { flock(lock, LOCK_UN) }

  /// Why a stored identity may belong to another node; nil if it is this node's. A new identity loses no keys, counts or deployments, so
  /// doubt counts as a reason.
  private static func reasonToReplace(
    _ known: Stored, address: SocketAddress?, place: FolderPlace, _ sighting: Sighting?
  ) throws(Fault) -> String? {
    if let sighting, sighting.responds {
      guard sighting.address != address else {
        throw Fault(
          description: "a running node has this node's identity and address \(sighting.address); "
            + "give each node its own cluster.listen and cluster.advertise")
      }
      return "the node at \(sighting.address) runs under it"
    }
    if place.matches(known.place) { return nil }
    if let sighting, sighting.isPresent, sighting.address != address { return "the cluster knows it at \(sighting.address)" }
    guard let last = known.address, last != address else { return nil }
    return "the folder was copied from the node at \(last)"
  }

  private static func read(_ path: String) throws(Fault) -> Stored? {
    let bytes: [UInt8]?
    do throws(DataFile.Fault) { bytes = try DataFile.read(path, bytesMax: 4_096) } catch { throw Fault(description: error.refusal) }
    guard let bytes else { return nil }
    guard let stored = parse(bytes) else { throw Fault(description: "\(path) cannot be read; remove it to give this node a new identity") }
    return stored
  }

  private static func parse(_ bytes: [UInt8]) -> Stored? {
    let values = DataFile.values(in: bytes)
    guard let format = Int(values["format"] ?? "1"), format <= StoredFormat.identity.version else { return nil }
    guard let id = values["id"].flatMap({ UInt64($0, radix: 16) }), let generation = values["generation"].flatMap({ UInt64($0) }),
      generation < 1 << 62
    else { return nil }
    return Stored(
      id: MemberID(id), generation: generation, address: values["address"].flatMap { SocketAddress(String($0)) },
      place: FolderPlace(values))
  }
}
