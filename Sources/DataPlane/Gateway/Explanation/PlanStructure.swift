// Describes a compiled stage completely, as JSON, so that two ways of deploying an API can be compared.
import AWSWire
import Proxy
import Runtime
import VTL

extension StagePlan {
  /// Every stored property of the plan, and the pipeline steps of each operation. Reflection finds the properties, so a new one cannot be
  /// forgotten. The names are those of the source code and may change with any build. Secrets are not masked.
  public var structure: JSONValue {
    let steps: [JSONMember] = operations.map { operation in
      JSONMember(operation.name, .array(RouteBlueprint(self, operation).steps(hasSharedLimits: false).all.map { .string($0.name) }))
    }
    return .object((PlanStructure.describe(self, within: []).objectValue ?? []) + [JSONMember("steps", .object(steps))])
  }
}

private enum PlanStructure {
  /// - Parameter ancestors: the objects that contain the value.
  static func describe(_ value: Any, within ancestors: [ObjectIdentifier]) -> JSONValue {
    let mirror = Mirror(reflecting: value)
    if mirror.displayStyle == .optional { return mirror.children.first.map { describe($0.value, within: ancestors) } ?? .null }
    if let leaf = leaf(value) { return leaf }
    var ancestors: [ObjectIdentifier] = ancestors
    if mirror.displayStyle == .class {
      if ancestors.contains(ObjectIdentifier(value as AnyObject)) { return "(cycle)" }
      ancestors.append(ObjectIdentifier(value as AnyObject))
    }
    let members: [JSONMember] = mirror.children.map { JSONMember($0.label ?? "", describe($0.value, within: ancestors)) }
    switch mirror.displayStyle {
    case .collection: return .array(members.map(\.value))
    case .set, .dictionary: return .array(members.map(\.value).sorted { $0.text() < $1.text() })
    case .enum where members.isEmpty: return .string("\(value)")
    case _: return members.isEmpty ? .string("(\(type(of: value)))") : .object(members)
    }
  }

  /// Nil for a value that is described by its properties.
  private static func leaf(_ value: Any) -> JSONValue? {
    func text(_ bytes: some Collection<UInt8>) -> JSONValue { .string(String(decoding: bytes, as: UTF8.self)) }
    // A cast alone would also accept an empty array of any other type.
    if type(of: value) == [UInt8].self, let bytes = value as? [UInt8] { return text(bytes) }
    if type(of: value) == ArraySlice<UInt8>.self, let bytes = value as? ArraySlice<UInt8> { return text(bytes) }
    switch value {
    case let string as String: return .string(string)
    case let flag as Bool: return .bool(flag)
    case let number as any BinaryInteger: return .number(number.description)
    case let number as Double: return .string(number.description)
    case let json as JSONValue: return json
    case let view as ByteView: return text(view.bytes)
    case let template as Template: return text(template.source)
    case let pattern as JavaPattern: return .string(pattern.text)
    // These change while requests run, or hold only memory that was derived from other properties.
    case is any FunctionInvoker, is ServiceSigner, is RouteTable, is ConstantTexts, is OpaquePointer: return "(not shown)"
    case _: return nil
    }
  }
}
