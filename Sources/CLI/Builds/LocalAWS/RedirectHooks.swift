// The code that Python and Node.js load before a function, for clients that ignore `AWS_ENDPOINT_URL`.
import CPrograms

/// Both read `TIDEGATE_AWS_REDIRECT`: the HTTP port, the HTTPS port and the pattern of host names. They pass
/// `TIDEGATE_AWS_PROXY` as `HTTPS_PROXY` to the programs that a function starts.
enum RedirectHooks {
  static let python: String = String(cString: tg_program_redirect_python_hook)

  static let node: String = String(cString: tg_program_redirect_node_hook)
}
