// The program that converts `pyproject.toml`, `Pipfile` and their lock files into a requirements file.
import CPrograms

/// It is written in Python, which has a TOML parser. It runs in the project's folder and executes nothing of the project.
enum PythonManifestScript {
  /// Its arguments are the output file, and `main` or `groups`.
  ///
  /// The versions of `uv.lock` and `poetry.lock` become constraints, so the installer decides which packages this platform needs.
  static let source: String = String(cString: tg_program_python_manifest)
}
