"""Pauses one node of two while the other needs it."""
import concurrent.futures
import os
import signal

from support.harness import suspend, wait_until


def is_suspected(log, _):
    return "member suspected" in log or "member died" in log


def during_pause(asked, stalled, action, until=is_suspected):
    """The result of `action`, and whether `stalled` was declared dead. `until` gets the new log of `asked` and the action's future."""
    def is_back():
        log = asked.process.output
        return log.rfind("member alive again") >= max(log.rfind("member suspected"), log.rfind("member died"))

    wait_until(is_back, "both nodes are alive")
    pid = stalled.serving_pid
    start = len(asked.process.output)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        suspend(pid)
        try:
            result = pool.submit(action)
            wait_until(lambda: until(asked.process.output[start:], result), "the pause has had its effect")
        finally:
            os.kill(pid, signal.SIGCONT)
    wait_until(lambda: "member alive again" in asked.process.output[start:], "the node is back")
    return result.result(), "member died" in asked.process.output[start:]
