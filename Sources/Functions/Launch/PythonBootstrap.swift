// The program that starts a Python function. AWS's awslambdaric does the work; this sets Lambda's module search path.

enum PythonBootstrap {
  static let fileName: String = "lambda_bootstrap.py"

  /// Its first argument lists the folders of awslambdaric and boto3. The others are the function's folders, which are searched first.
  static let source: String = """
    import os
    import sys

    sys.path[:] = [path for path in sys.path if path != os.path.dirname(__file__)]
    sys.path += [path for path in sys.argv[1].split(":") if path and path not in sys.path]
    # The client is loaded before the function's folders are added, so that the function's files cannot shadow its imports.
    from awslambdaric.__main__ import main

    sys.path[0:0] = sys.argv[2:]
    del sys.argv[1:]
    main([sys.argv[0], os.environ["_HANDLER"]])
    """
}
