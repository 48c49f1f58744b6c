// The program that runs a Node.js function. Its source is Programs/lambda-bootstrap.cjs.
import CPrograms

enum NodeBootstrap {
  static let fileName: String = "lambda-bootstrap.cjs"

  /// The exit status of a process that ends between two calls. It has the parity of the calls that the process has started, so the node
  /// can tell whether the event that it sent last through the Runtime API was still unread.
  static func idleExitStatus(afterCalls count: Int) -> Int { 212 + count & 1 }

  static let source: String = String(cString: tg_program_node_bootstrap)
}
