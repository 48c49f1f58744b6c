// The bootstraps repeat some of the node's constants. These tests fail if only one side changes.
import Foundation
import Testing

@testable import Functions

@Suite struct ProgramTests {
  @Test(arguments: [
    "const [EVENTS, FRAMES, SLOT, HEADER] = [5, 6, \(EventPipe.slotBytes), \(ChannelDecoder.headerBytes)];",
    "const frame = Buffer.alloc(\(ChannelDecoder.frameBytesMax));",
    "const idleStatus = \(NodeBootstrap.idleExitStatus(afterCalls: 0));",
  ])
  func theNodeBootstrapAgreesWithTheNode(_ line: String) {
    #expect(NodeBootstrap.source.contains(line + "\n"))
  }

  @Test(arguments: [
    "events, frames, slot, piece = 5, 6, \(EventPipe.slotBytes), \(ChannelDecoder.frameBytesMax - ChannelDecoder.headerBytes)",
    "entry = ctypes.create_string_buffer(\(2 * InvocationHead.fieldBytesMax))",
  ])
  func thePythonBootstrapAgreesWithTheNode(_ line: String) {
    #expect(PythonBootstrap.source.contains(line + "\n"))
  }
}
