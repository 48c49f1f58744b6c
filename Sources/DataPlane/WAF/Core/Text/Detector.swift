// libinjection's two detectors.
import CInjection
import Proxy

enum Detector {
  case sqlInjection
  case xss

  // SAFETY: libinjection reads `count` bytes and writes a fingerprint of at most 8.
  func reports(_ text: ByteView) -> Bool {
    let characters: UnsafePointer<CChar> = UnsafeRawPointer(text.start).assumingMemoryBound(to: CChar.self)
    return switch self {
    case .xss: libinjection_xss(characters, text.count) != 0
    case .sqlInjection:
      withUnsafeTemporaryAllocation(of: CChar.self, capacity: 16) { libinjection_sqli(characters, text.count, $0.baseAddress) != 0 }
    }
  }
}
