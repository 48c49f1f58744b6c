// The intrinsic functions whose result depends only on their evaluated argument.
import Runtime

/// Computes `Fn::Join`, `Fn::Split`, `Fn::Select`, `Fn::Length`, `Fn::Base64`, `Fn::ToJsonString`, `Fn::GetAZs` and `Fn::Cidr`.
struct ValueFunctions {
  let expansion: Expansion
  let origin: Origin?

  func apply(_ function: String, to argument: Node) -> Node {
    if let marker = expansion.deferring(function, argument) { return marker }
    let items: [Node] = argument.items
    let unresolved: [String] = argument.unresolved
    // These three carry markers through. The others have no result for an unresolved argument.
    let isKnown: Bool = unresolved.isEmpty
    let result: Node?
    let usage: String
    switch function {
    case "Fn::Join": (result, usage) = (join(items), "a delimiter and a list of strings")
    case "Fn::Select": (result, usage) = (select(items), "an index and a list that has an item at that index")
    case "Fn::ToJsonString": (result, usage) = (Node(argument.json.text()), "a value")
    case "Fn::Split": (result, usage) = (isKnown ? split(items) : [.markers(unresolved, at: origin)], "a delimiter and a string")
    case "Fn::Length": (result, usage) = (isKnown && argument.isList ? Node(integer: items.count) : nil, "a list")
    case "Fn::Base64": (result, usage) = (isKnown ? argument.text.map { Node(Base64Text.string($0.utf8)) } : nil, "a string")
    case "Fn::Cidr":
      (result, usage) = (isKnown ? subnets(items) : nil, "an address block, a count of 1 to 256 and host bits that fit in it")
    case "Fn::GetAZs":
      let region: String = argument.knownText ?? expansion.region
      (result, usage) = (isKnown ? Node(["a", "b", "c"].map { Node(region + $0) }) : nil, "a region")
    default:
      let message: String = "\(Shown.text(function)) is not a function of CloudFormation; run the tool that expands it first"
      return .markers([expansion.cause(function, .unsupported, at: origin, message)], at: origin)
    }
    return result ?? (isKnown ? expansion.invalid(at: origin, "\(function) takes \(usage)") : .markers(unresolved, at: origin))
  }

  private func join(_ items: [Node]) -> Node? {
    guard items.count == 2, let delimiter = items[0].text, items[1].isList else { return nil }
    let parts: [String] = items[1].items.compactMap { $0.isNull ? "" : $0.text }
    guard parts.count == items[1].items.count, expansion.charge(parts.count * delimiter.utf8.count, at: origin) else { return nil }
    return Node(parts.joined(separator: delimiter))
  }

  private func split(_ items: [Node]) -> Node? {
    guard items.count == 2, let delimiter = items[0].knownText, delimiter.utf8.count <= Limits.nameBytes, let text = items[1].text,
      expansion.charge(text.utf8.count * max(delimiter.utf8.count, 8), at: origin)
    else { return nil }
    return Node(text.parts(separatedBy: delimiter).map { Node($0, at: origin) })
  }

  private func select(_ items: [Node]) -> Node? {
    guard items.count == 2, let index = items[0].integer, items[1].isList, items[1].items.indices.contains(index) else { return nil }
    return items[1].items[index]
  }

  private func subnets(_ items: [Node]) -> Node? {
    guard items.count == 3, let block = items[0].text?.parts(separatedBy: "/"), block.count == 2, let prefix = Int(block[1]),
      let count = items[1].integer, let bits = items[2].integer, let (address, width) = ValueFunctions.address(block[0]),
      (1...256).contains(count), (0...width).contains(prefix), (0...width - prefix).contains(bits),
      count <= 1 << min(width - prefix - bits, 8)
    else { return nil }
    let base: UInt128 = (address >> (width - prefix)) << (width - prefix)
    let step: Int = width == 32 ? 8 : 16
    return Node(
      (0..<count).map { index in
        let subnet: UInt128 = base + UInt128(index) << bits
        let groups: [String] = stride(from: width - step, through: 0, by: -step).map {
          String(subnet >> $0 & (1 << step - 1), radix: width == 32 ? 10 : 16)
        }
        return Node(groups.joined(separator: width == 32 ? "." : ":") + "/\(width - bits)")
      })
  }

  /// An IPv4 or IPv6 address as a number, and its width in bits.
  private static func address(_ text: String) -> (UInt128, Int)? {
    let octets: [UInt8?] = text.parts(separatedBy: ".").map { UInt8($0) }
    if octets.count == 4 { return octets.contains(nil) ? nil : (octets.reduce(0) { $0 << 8 | UInt128($1 ?? 0) }, 32) }
    let halves: [[UInt16?]] = text.parts(separatedBy: "::").map { $0.split(separator: ":").map { UInt16($0, radix: 16) } }
    let gap: Int = 8 - halves.joined().count
    guard halves.count == 2 ? gap > 0 : halves.count == 1 && gap == 0, !halves.joined().contains(nil) else { return nil }
    let groups: [UInt16?] = halves[0] + Array(repeating: 0, count: gap) + halves.dropFirst().joined()
    return (groups.reduce(0) { $0 << 16 | UInt128($1 ?? 0) }, 128)
  }
}
