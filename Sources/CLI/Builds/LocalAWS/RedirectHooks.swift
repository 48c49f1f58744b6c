// The code that Python and Node.js load before a function, for clients that ignore `AWS_ENDPOINT_URL` and to explain failures.
import CPrograms

/// Both read `TIDEGATE_AWS_REDIRECT`: the HTTP port, the HTTPS port and the pattern of host names. They pass
/// `TIDEGATE_AWS_PROXY` as `HTTPS_PROXY` to the programs that a function starts.
public enum RedirectHooks {
  static let files: [String: String] = [
    "sitecustomize.py": String(cString: tg_program_redirect_python_hook), "redirect.cjs": String(cString: tg_program_redirect_node_hook),
    // Lambda's runtime client leaves files of this name out of a function's stack trace.
    "tidegate_hints/bootstrap.py": String(cString: tg_program_python_hints),
    "tidegate_own_code.py": String(cString: tg_program_python_own_code),
    "tidegate_evidence.py": String(cString: tg_program_python_evidence),
    "tidegate_inputs.py": String(cString: tg_program_python_inputs),
    "tidegate_mistakes.py": String(cString: tg_program_python_mistakes),
    "tidegate_exits.py": String(cString: tg_program_python_exits),
    "tidegate_rules.py": String(cString: tg_program_python_rules),
    "tidegate_imports.py": String(cString: tg_program_python_import_steps),
    "tidegate_packages.py": String(cString: tg_program_python_packages),
    "tidegate_project.py": String(cString: tg_program_python_project),
    "tidegate_services.py": String(cString: tg_program_python_services),
    "tidegate_tracing.py": String(cString: tg_program_python_tracing),
    "hints.cjs": String(cString: tg_program_node_hints), "advice.txt": FailureAdvice.source,
  ]

  public static func folder(of options: some LocalAWSOptions) -> String { options.dataFolder + "/hooks" }

  /// The variables that make a function explain its failures. They redirect nothing, so they also apply with `--aws`.
  public static func hintVariables(in folder: String) -> [String: String] {
    ["TIDEGATE_PYTHON_PATH": folder, "TIDEGATE_HINTS": folder + "/hints.cjs", "TIDEGATE_PROJECT": BuildFiles.absolute(".")]
  }
}
