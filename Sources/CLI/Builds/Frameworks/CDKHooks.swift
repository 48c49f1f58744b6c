// The programs that are loaded into a CDK application while it is synthesized.
import CPrograms

/// Both append the project's files that the application reads to `files-read`. Only an edit to one of them synthesizes again.
enum CDKHooks {
  /// The CDK runs in Node.js in every language. With bundling off, a template does not say how an asset would be bundled, so the hook
  /// writes that into the resource's `Metadata`, as a SAM template has it.
  static let node: String = String(cString: tg_program_cdk_node_hook)

  /// It is a `sitecustomize` module, and imports the one that it hides.
  static let python: String = String(cString: tg_program_cdk_python_hook)
}
