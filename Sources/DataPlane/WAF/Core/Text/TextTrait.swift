// Finds in one pass which short byte sequences a text contains, so that managed rules skip the values that they cannot match.
import Proxy

/// A sequence of byte classes. The raw value separates the classes with commas. Letters match in either case.
enum TextTrait: String, CaseIterable {
  case escape = "%\\&\0"
  case plus = "+"
  case angle = "<"
  case equals = "="
  case quote = "'\"`"
  case apostrophe = "'"
  case semicolon = ";"
  case dollar = "$"
  case dot = "."
  case twoDots = ".,."
  case sqlPunctuation = "(;#|*>"
  case twoDashes = "-,-"
  case call = "abcdefghijklmnopqrstuvwxyz,("
  case select = "s,e,l,e,c"
  /// The start of an SQL operator or clause after a number.
  case wordAfterNumber = "0123456789, \t\n\u{B}\u{C}\r\u{A0},abdeghilmnopruwx& \t\n\u{B}\u{C}\r\u{A0}"
  /// The middle of names such as `xp_cmdshell`, `pg_catalog` and `information_schema`.
  case sqlSystemName = "egnp,_,cms,acehlm"
  case scheme = ":,/\\"
  case scriptScheme = "p,t,:"
  case linkLocal = "6,9,."
  /// The end of `etc/` and `proc/`.
  case systemFolder = "c,/"
  case hiddenFile = "/,."
  case overlong = "\u{C0}"
  case java = "j,a,v,a"
  case classMember = "s,s,.["
  case javaStream = "\u{AC},\u{ED}"
  case base64JavaStream = "o,0,a,b"
  case hexJavaStream = "e,d,0,0"

  fileprivate var classes: [[UInt8]] { rawValue.unicodeScalars.map { UInt8($0.value) }.split(separator: 0x2C).map(Array.init) }

  /// The bits of `TraitScanner.traits` that stand for any of these.
  static func mask(_ traits: [TextTrait]) -> UInt64 { traits.reduce(0) { $0 | lastBits[$1, default: 0] } }

  private static let lastBits: [TextTrait: UInt64] = {
    var (bits, end): ([TextTrait: UInt64], UInt64) = ([:], 0)
    for trait in allCases {
      end += UInt64(trait.classes.count)
      bits[trait] = 1 << (end - 1)
    }
    precondition(end <= 64, "the traits need \(end) bits")
    return bits
  }()
}

/// The shift-and algorithm (Baeza-Yates and Gonnet, 1992), for all traits at once.
///
/// SAFETY: (@unchecked Sendable) the table has an element for each byte, never changes after `init`, and lives as long as the process.
struct TraitScanner: @unchecked Sendable {
  static let shared: TraitScanner = TraitScanner()

  let escape: UInt64 = TextTrait.mask([.escape])
  let plus: UInt64 = TextTrait.mask([.plus])
  let quote: UInt64 = TextTrait.mask([.quote])
  private let lastBits: UInt64 = TextTrait.mask(TextTrait.allCases)
  private let table: UnsafeMutablePointer<UInt64> = .allocate(capacity: 256)

  private init() {
    table.initialize(repeating: 0, count: 256)
    for (position, bytes) in TextTrait.allCases.flatMap(\.classes).enumerated() {
      for byte in bytes + bytes.filter(\.isLetter).map({ $0 & 0xDF }) { table[Int(byte)] |= 1 << UInt64(position) }
    }
  }

  @inline(__always)
  func traits(of text: ByteView) -> UInt64 {
    let firstBits: UInt64 = lastBits &<< 1 | 1
    var (state, seen): (UInt64, UInt64) = (0, 0)
    @inline(__always) func step(_ at: Int) {
      state = (state &<< 1 | firstBits) & table[Int(text.start[at])]
      seen |= state
    }
    var at: Int = 0
    while at &+ 4 <= text.count {
      step(at)
      step(at &+ 1)
      step(at &+ 2)
      step(at &+ 3)
      at &+= 4
    }
    while at < text.count {
      step(at)
      at &+= 1
    }
    return seen & lastBits
  }
}
