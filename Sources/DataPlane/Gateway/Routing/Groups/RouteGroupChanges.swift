// What a new application changes in the route groups of the previous one.
import APIModel

public struct RouteGroupChanges {
  /// Added, or replaced by name.
  public var set: [RouteGroup] = []
  /// Names. They are removed before `set` is applied.
  public var removed: [String] = []
  /// All sockets that serve route groups, by their indexes among the snapshot's listeners. Nil keeps the previous ones.
  public var listeners: [Int: ListenerRouting]?
  /// Provides authorizers and functions. Groups whose authorizers differ in it are compiled again. Nil keeps the previous one.
  public var compiler: APICompiler?
  /// The index of each upstream that a group names. It does not change while a served group names that upstream.
  public var upstreamIndex: ((String) -> Int32?)?

  public init() {}
}
