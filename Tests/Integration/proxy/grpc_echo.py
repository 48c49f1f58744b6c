"""A grpcio server and client for test_grpc.py: `grpc_echo.py BACKEND_PORT GATEWAY_PORT`. Exits 0 if all calls through the gateway work."""
import concurrent.futures
import sys
import threading

import grpc

QUIET_SECONDS = 1.5
CALLS = 300


def watch(requests, _context):
    """Sends nothing, not even headers, for a while after the first message."""
    first = next(requests)
    threading.Event().wait(QUIET_SECONDS)
    yield first


def main():
    backend, gateway = sys.argv[1:]
    methods = {
        "Echo": grpc.unary_unary_rpc_method_handler(lambda request, _: request), "Watch": grpc.stream_stream_rpc_method_handler(watch)}
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler("test.Echo", methods)])
    server.add_insecure_port(f"127.0.0.1:{backend}")
    server.start()
    finished = threading.Event()

    def one_message():
        yield b"event"
        finished.wait(60)

    with grpc.insecure_channel(f"127.0.0.1:{gateway}", [("grpc.enable_http_proxy", 0)]) as channel:
        try:
            assert list(channel.stream_stream("/test.Echo/Watch")(one_message(), timeout=60)) == [b"event"]
            echo = channel.unary_unary("/test.Echo/Echo")
            for number in range(CALLS):
                assert echo(b"%d" % number, timeout=60) == b"%d" % number
        finally:
            finished.set()
            server.stop(0)


if __name__ == "__main__":
    main()
