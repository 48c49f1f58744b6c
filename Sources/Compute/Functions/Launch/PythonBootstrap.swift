// The program that starts a Python function. AWS's awslambdaric does the work; this sets its module search path and transport.

enum PythonBootstrap {
  static let fileName: String = "lambda_bootstrap.py"

  /// Its first argument lists the folders of awslambdaric and boto3. The others are the function's folders, which are searched first.
  static let source: String = """
    import os
    import site
    import sys

    sys.path[:] = [path for path in sys.path if path != os.path.dirname(__file__)]
    sys.path += [path for path in sys.argv[1].split(":") if path and path not in sys.path]
    # The client is loaded before the function's folders are added, so that the function's files cannot shadow its imports.
    from awslambdaric.__main__ import main
    from awslambdaric.lambda_runtime_client import LambdaRuntimeClient

    # The client repeats an error in a header for X-Ray, which a long message would make larger than the node accepts.
    post_error = LambdaRuntimeClient.post_invocation_error
    LambdaRuntimeClient.post_invocation_error = lambda self, call, error, cause, *rest, **named: post_error(
        self, call, error, "", *rest, **named)

    \(traceVariable)

    \(channel)

    if "_TIDEGATE_DEBUG_PORT" in os.environ:
        import debugpy

        try:
            debugpy.listen(("127.0.0.1", int(os.environ.pop("_TIDEGATE_DEBUG_PORT"))))
        except RuntimeError as error:
            sys.exit(f"debugpy: {error}; choose another port with --debug-port")
        if os.environ.pop("_TIDEGATE_DEBUG_WAIT", ""):
            debugpy.wait_for_client()

    sys.path[0:0] = sys.argv[2:]
    for folder in sys.argv[2:]:
        site.addsitedir(folder)  # Reads its .pth files.
    del sys.argv[1:]
    main([sys.argv[0], os.environ["_HANDLER"]])
    """
}
