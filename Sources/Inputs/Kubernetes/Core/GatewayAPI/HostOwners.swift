// Decides whether HTTPRoutes or GRPCRoutes get a host name that both list.

/// On each listener, the oldest valid route decides. A route that is invalid, or has itself lost the name, displaces no other.
struct HostOwners: Equatable {
  /// By listener id.
  private(set) var kinds: [String: ObjectKind] = [:]

  /// Nil if no older route of the other kind lists the name, so most host names need no task.
  static func of(_ host: String, for route: ObjectKey, in context: TranslationContext) -> HostOwners? {
    let otherKind: ObjectKind = route.kind == .httpRoute ? .grpcRoute : .httpRoute
    guard !context.members(.routes(otherKind, host: host), olderThan: context.stored(route)).isEmpty else { return nil }
    // No route has this key, because it lacks a namespace.
    let key: ObjectKey = ObjectKey(.grpcRoute, name: host)
    context.require(.step(.resolve, key))
    return context.value(HostOwners.self, of: key)
  }

  static func translate(_ key: ObjectKey, in context: TranslationContext) {
    let keys: [ObjectKey] = [ObjectKind.httpRoute, .grpcRoute].flatMap { context.members(.routes($0, host: key.name)) }
    var owners: HostOwners = HostOwners()
    for stored in keys.compactMap(context.stored).sorted(by: { $0.precedes($1) }) {
      guard let route = context.object(stored.key) else { continue }
      let free: [GatewayListener.Binding] = RouteAttachment.ignoringConflicts(of: route, in: context).flatMap(\.listeners).filter {
        owners.kinds[$0.id] == nil && Hostname.intersect($0.hostname, key.name)
      }
      guard !free.isEmpty, RouteTranslator.hasValidRule(route, in: context) else { continue }
      for listener in free { owners.kinds[listener.id] = route.key.kind }
    }
    context.publish(owners, of: key)
  }
}
