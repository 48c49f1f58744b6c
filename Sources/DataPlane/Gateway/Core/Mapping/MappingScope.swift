// Owns what a parameter mapping asks of whoever runs it: the message that values come from, and the two things that the heart does not
// know how to find, values of the context and of JSON paths.
import APIModel
import VTL

/// The message and its surroundings. Slices share one copy of the message; nothing is copied to ask.
public protocol MappingScope {
  /// The header fields of the client's request, without those that are dropped at ingress, or of the backend's response.
  var fields: [MessageField] { get }
  /// The parameters of the request's query string, decoded, in order.
  var query: [MessageField] { get }
  /// The parameters of the request's path, each once.
  var pathParameters: [MessageField] { get }
  /// The same with their escapes.
  var encodedPathParameters: [MessageField] { get }
  /// The request's path without the stage.
  var path: ArraySlice<UInt8> { get }
  /// The body of the message.
  var body: ArraySlice<UInt8> { get }
  /// The text of a variable of the context; nil where the request has none.
  func context(_ variable: ContextVariable) -> ArraySlice<UInt8>?
  func stageVariable(_ name: String) -> ArraySlice<UInt8>?
  /// Whether the names of `fields` are spelled as their sender has.
  var keepsSpelling: Bool { get }
  /// Whether a validator requires this header. It accepts any letter case, so mappings must find the header in any case too.
  func requires(header name: ArraySlice<UInt8>) -> Bool
}

extension MappingScope {
  public var keepsSpelling: Bool { true }
  public func requires(header name: ArraySlice<UInt8>) -> Bool { false }
  public var encodedPathParameters: [MessageField] { pathParameters }
}

/// Compiled JSON paths, all those of one mapping, so that a body is read once.
public protocol BodySelector: Sendable {
  /// What the paths find.
  ///
  /// - Parameter body: a text that begins with "{" or "[", so that it has to be JSON.
  func select(in body: ArraySlice<UInt8>) -> BodySelection
}

public enum BodySelection: Sendable, Equatable {
  /// The body is not JSON.
  case invalid
  /// For each path the text of a string, number or boolean, or the JSON of a list or object; nil for nothing or null.
  case values([ArraySlice<UInt8>?])
}

/// Makes the selector of the JSON paths ("$.pets[0].name") that one mapping names, which may be none: such a selector only says whether
/// a body is JSON.
public protocol BodySelectorCompiler {
  /// - Throws: which path is at fault, and why in a sentence.
  func compile(_ paths: [String]) throws(BodyPathFault) -> any BodySelector
}

public struct BodyPathFault: Error, Equatable, Sendable {
  /// The index of the path.
  public let path: Int
  public let message: String

  public init(path: Int, message: String) {
    self.path = path
    self.message = message
  }
}
