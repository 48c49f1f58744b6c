// Puts the triggers that the management APIs and stacks have stored into the catalog.
import APIModel
import Catalog
import ControlPlane
import Runtime

enum UploadedTriggers {
  /// When it returns, the catalog has the stored triggers.
  static func follow(_ records: RecordStore, into catalog: SharedCatalog) {
    // Keeps the first load from replacing what a change has loaded meanwhile.
    let order: Locked<Void> = Locked(())
    let load: @Sendable ([String]) -> Void = { [weak records] keys in
      order.withLock { _ in
        for key in keys {
          let trigger: FunctionTrigger? = (try? records?.read(key)).flatMap(FunctionTrigger.init(json:))
          catalog.update { $0.setTrigger(trigger, id: String(key.dropFirst(TriggerRecord.prefix.count)), from: .awsAPI) }
        }
      }
    }
    records.observe(prefixes: [TriggerRecord.prefix]) { keys, done in
      load(keys)
      done()
    }
    load(records.keys(prefix: TriggerRecord.prefix))
  }
}
