// Owns the parameter mappings of HTTP APIs, compiled: of a request, and of a response with a certain status (API Gateway developer guide,
// "Transform API requests and responses for HTTP APIs"). All values are taken from the message as it came, whatever other entries change.
import APIModel
import Runtime

/// An HTTP API's mapping.
public struct ChangeMap: Sendable {
  public typealias Side = MappingAction.Side
  private typealias Verb = MappingAction.Verb

  /// In the order in which they are carried out.
  private static let verbs: [Verb] = [.remove, .overwrite, .append]

  private enum Part: Sendable {
    case header(ArraySlice<UInt8>)
    case query(ArraySlice<UInt8>)
    case path
    case status
  }

  private struct Entry: Sendable {
    let verb: Verb
    let part: Part
    let value: ChangeValue
  }

  private let entries: [Entry]
  private let selector: (any BodySelector)?
  /// Whether the body has to be there before the mapping can run.
  public let needsBody: Bool
  private let valueBytesMax: Int

  public var isEmpty: Bool { entries.isEmpty }

  /// Whether its values are the same for every message.
  var isFixed: Bool {
    entries.flatMap(\.value.pieces).allSatisfy { piece in
      switch piece {
      case .text, .stageVariable: true
      case .header, .query, .pathParameter, .path, .body, .bodyPath, .context: false
      }
    }
  }

  /// The names of the header fields that it reads.
  var fieldsRead: [[UInt8]] { entries.flatMap(\.value.pieces).compactMap { if case .header(let name) = $0 { name } else { nil } } }

  /// The variables that it reads, but for those that no two requests share.
  var contextRead: [ContextVariable] {
    let variables = entries.flatMap(\.value.pieces).compactMap { if case .context(let variable) = $0 { variable } else { nil } }
    return variables.filter { !$0.isUniquePerRequest }
  }

  /// Whether all that it puts into the backend's URL is constant, or comes from the client's.
  var locatesByURL: Bool {
    entries.allSatisfy { entry in
      if case .header = entry.part { return true }
      return entry.value.pieces.allSatisfy { piece in
        switch piece {
        case .text, .query, .pathParameter, .path, .stageVariable: true
        case .header, .body, .bodyPath, .context: false
        }
      }
    }
  }

  /// Compiles a mapping. An entry with an empty value, by which AWS's tools take one out, is none.
  ///
  /// - Parameters:
  ///   - mapping: keys as `append:header.NAME` and values, as a definition has them.
  ///   - side: whether requests or responses are changed.
  ///   - selectors: compiles the JSON paths into bodies.
  /// - Throws: every fault at once.
  public init(
    _ mapping: [(key: String, value: String)], _ side: Side, selectors: some BodySelectorCompiler, limits: MappingLimits = MappingLimits()
  ) throws(MappingFaults) {
    var faults: [MappingFault] = []
    var entries: [Entry] = []
    var paths: [String] = []
    var pathKeys: [String] = []
    if mapping.count > limits.entriesMax {
      let key = mapping[limits.entriesMax].key
      throw MappingFaults(faults: [MappingFault(key: key, message: "a mapping has at most \(limits.entriesMax) entries")])
    }
    for (key, text) in mapping {
      do throws(SourceRefusal) {
        if max(key.utf8.count, text.utf8.count) > limits.textBytesMax {
          throw SourceRefusal("a key or value has at most \(limits.textBytesMax) bytes")
        }
        let (verb, part) = try ChangeMap.target(key, side)
        if text.isEmpty && verb != .remove { continue }
        // What is removed needs no value, and what stands there is not read.
        let value = try ChangeValue(verb == .remove ? "" : text, root: side == .request ? "request." : "response.", paths: &paths)
        while pathKeys.count < paths.count { pathKeys.append(key) }
        if case .status = part, let constant = value.constant, ChangeMap.status(constant[...]) == nil {
          throw SourceRefusal("\"\(text)\" is not a status; write a number from 200 to 599")
        }
        entries.append(Entry(verb: verb, part: part, value: value))
      } catch { faults.append(MappingFault(key: key, message: error.message)) }
    }
    var selector: (any BodySelector)?
    if !paths.isEmpty {
      do throws(BodyPathFault) { selector = try selectors.compile(paths) } catch {
        let key = pathKeys.indices.contains(error.path) ? pathKeys[error.path] : ""
        faults.append(MappingFault(key: key, message: error.message))
      }
    }
    if !faults.isEmpty { throw MappingFaults(faults: faults) }
    self.entries = ChangeMap.verbs.flatMap { verb in entries.filter { $0.verb == verb } }
    self.selector = selector
    needsBody = entries.contains { $0.value.pieces.contains(where: ChangeMap.isOfBody) }
    valueBytesMax = limits.valueBytesMax
  }

  private static func isOfBody(_ piece: ChangeValue.Piece) -> Bool {
    switch piece {
    case .body, .bodyPath: true
    case .text, .header, .query, .pathParameter, .path, .context, .stageVariable: false
    }
  }

  private static func target(_ key: String, _ side: Side) throws(SourceRefusal) -> (Verb, Part) {
    let action: MappingAction
    do throws(MappingRefusal) { action = try MappingAction(key, on: side) } catch { throw SourceRefusal(error.description) }
    switch action.part {
    case .header(let name): return (action.verb, .header(ArraySlice(name.utf8)))
    case .querystring(let name): return (action.verb, .query(ArraySlice(name.utf8)))
    case .path: return (action.verb, .path)
    case .statusCode: return (action.verb, .status)
    }
  }

  /// The status of a final response (RFC 9110 section 15.2: a 1xx one would leave the client waiting).
  private static func status(_ text: ArraySlice<UInt8>) -> Int? {
    ASCII.integer(ASCII.trimmed(text)).flatMap { $0 >= 200 && $0 <= 599 ? $0 : nil }
  }

  /// The changes for a message. An entry whose variables the message lacks changes nothing.
  public func apply(_ scope: some MappingScope) throws(MappingFailure) -> [MessageChange] {
    if entries.isEmpty { return [] }
    var body = SelectedBody()
    if let selector {
      // A body that is cut off, or no JSON to begin with, has no parts, and the request goes on.
      do { body = try SelectedBody(scope.body.prefix(MappingLimits.selectedBodyBytesMax), selector) } catch {}
    }
    var changes: [MessageChange] = []
    var left = valueBytesMax
    for entry in entries {
      let isPath = if case .path = entry.part { true } else { false }
      guard let text = entry.value.text(scope, body, isPath: isPath) else { continue }
      left -= text.count
      if left < 0 { throw .tooLong }
      changes.append(try ChangeMap.change(entry, text))
    }
    return changes
  }

  private static func change(_ entry: Entry, _ text: [UInt8]) throws(MappingFailure) -> MessageChange {
    switch (entry.part, entry.verb) {
    case (.header(let name), .remove): return .removeHeader(name)
    case (.header(let name), .overwrite): return .overwriteHeader(MessageField(name: name, value: FieldText.safe(text[...])[...]))
    case (.header(let name), .append): return .appendHeader(MessageField(name: name, value: FieldText.safe(text[...])[...]))
    case (.query(let name), .remove): return .removeQuery(name)
    case (.query(let name), .overwrite): return .overwriteQuery(MessageField(name: name, value: text[...]))
    case (.query(let name), .append): return .appendQuery(MessageField(name: name, value: text[...]))
    case (.path, _):
      var path: [UInt8] = text.first == UInt8(ascii: "/") ? [] : [UInt8(ascii: "/")]
      for byte in text { PercentEncoding.append(byte, to: &path, isSafe: PercentEncoding.isSafe(byte, isInPath: true)) }
      return .overwritePath(path)
    case (.status, _):
      guard let status = status(text[...]) else { throw .invalidStatus }
      return .overwriteStatus(status)
    }
  }
}
