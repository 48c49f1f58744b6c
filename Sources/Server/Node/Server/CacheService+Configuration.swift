// Applies the cache settings of a configuration.
import Config
import Gateway

extension CacheService {
  /// What a configuration says of the cache besides its sizes, which take effect at a start.
  func use(_ configuration: Configuration) {
    let settings = configuration.cache
    set(
      replicas: settings.replicas, hotCopies: settings.hotCopies, fills: settings.fills, definitions: configuration.definitions)
  }
}
