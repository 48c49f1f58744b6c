// The program that starts a Python function. Its source is Programs/lambda_bootstrap.py.
import CPrograms

enum PythonBootstrap {
  static let fileName: String = "lambda_bootstrap.py"

  /// Its first argument lists the folders of awslambdaric and boto3. The others are the function's folders, which are searched first.
  static let source: String = String(cString: tg_program_python_bootstrap)
}
