// The keys under which a node encrypts the stores that hold secrets (`node.storage_keys`).
import Gossip

public struct StorageKeys: Sendable, Equatable {
  /// How a stored value is written.
  public enum Form: Sendable, Hashable, CustomStringConvertible {
    case plain
    case sealed(KeyID)

    /// Reads what `description` writes.
    public init?(_ text: String) {
      guard let form = text == "plain" ? Form.plain : KeyID(text).map(Form.sealed) else { return nil }
      self = form
    }

    public var description: String {
      switch self {
      case .plain: "plain"
      case .sealed(let id): id.description
      }
    }
  }

  /// The first encrypts, and all decrypt.
  public var keys: [ClusterKey] = []
  /// The keys only decrypt, and the stores are written without encryption.
  public var decrypts: Bool = false

  public init(keys: [ClusterKey] = [], decrypts: Bool = false) {
    (self.keys, self.decrypts) = (keys, decrypts)
  }

  /// The form in which the node writes.
  public var form: Form { decrypts ? .plain : keys.first.map { .sealed($0.id) } ?? .plain }

  public func canRead(_ form: Form) -> Bool { form == .plain || keys.contains { form == .sealed($0.id) } }

  /// Nil without keys.
  /// - Parameter store: its name in the data folder. A value cannot be moved to another store.
  public func box(for store: String) -> SecretBox? { keys.isEmpty ? nil : SecretBox(keys: keys, purpose: "storage \(store)") }
}

extension StorageKeys {
  /// - Parameter node: that section of a configuration without faults.
  public init(_ node: ConfigurationSection) {
    self.init(keys: node.texts("storage_keys").compactMap { try? ClusterKey(text: $0) }, decrypts: node.needFlag("decrypt_storage"))
  }
}
