"""Drives recorded cases of AWS API Gateway through the gateway: `make test-vectors VECTORS=FOLDER`.

For each file of the folder it prints `NAME.json PASSED/TOTAL`, a line `fail ID: reason` for each case that does not hold, and a line
`later (reason): IDS` for those that need what the gateway does not have yet. Exit codes: 0 if every case passed, 1 if not, 2 without
cases."""
import sys

from cases import Later, Unclear, vector_files
from commands import Failed
from recordings import recordings, replayed
from shapes import translate
from testbed import Refused, Testbed


class Outcome:
    """What became of one file: (id, reason) of the cases that do not hold and of those that are for later, and of the gateway itself."""

    def __init__(self, total):
        self.total, self.failed, self.later, self.fault = total, [], [], None

    @property
    def passed(self):
        return self.total - len(self.failed) - len(self.later)


def tried(file):
    """Runs the cases of a file through one gateway."""
    outcome, checks = Outcome(len(file.cases)), []
    try:
        with Testbed() as bed:
            for case in file.cases:
                try:
                    checks.append((case["id"], translate(case, bed, file.definitions)))
                except Later as reason:
                    outcome.later.append((case["id"], str(reason)))
                except Unclear as reason:
                    outcome.failed.append((case["id"], str(reason)))
                except Exception as fault:  # a case of a shape that nobody has seen yet
                    outcome.failed.append((case["id"], f"no translation: {fault!r}"))
            bed.start()
            while checks:
                name, check = checks[0]
                if reason := _reason(check):
                    outcome.failed.append((name, reason))
                checks.pop(0)
    except AssertionError as fault:  # the gateway did not start, or did not end as it should
        outcome.fault = str(fault)
        outcome.failed += [(name, "the gateway does not serve") for name, _ in checks]
    return outcome


def _reason(check):
    """Why a case does not hold, in a line; None if it does."""
    try:
        return "; ".join(check()) or None
    except Refused as fault:
        return f"refused: {fault}"
    except Failed as fault:
        return str(fault)
    except Exception as fault:  # an answer that cannot be read, or none
        return repr(fault)


def line(text, width=400):
    """One line, of a length that can be read."""
    text = " ".join(text.split())
    return text if len(text) <= width else text[:width] + "…"


def outcomes(files, recorded):
    """The name and the outcome of each file."""
    for file in files:
        yield file.name, tried(file)
    by_file = {}
    for case, result in zip(recorded, replayed(recorded) if recorded else [], strict=True):
        outcome = by_file.setdefault(case.path.name, Outcome(0))
        outcome.total += 1
        if result:
            (outcome.later if isinstance(result, Later) else outcome.failed).append((case.name, str(result)))
    yield from by_file.items()


def main(folder):
    files, recorded = vector_files(folder), recordings(folder)
    if not files and not recorded:
        print(f"there are no recorded cases in {folder}", file=sys.stderr)
        return 2
    complete = True
    for name, outcome in outcomes(files, recorded):
        print(f"{name} {outcome.passed}/{outcome.total}")
        if outcome.fault:
            print(f"fail {name}: {line(outcome.fault)}")
        for case, reason in outcome.failed:
            print(f"fail {case}: {line(reason)}")
        for reason in dict.fromkeys(why for _, why in outcome.later):
            print(f"later ({reason}): {', '.join(case for case, why in outcome.later if why == reason)}")
        sys.stdout.flush()
        complete = complete and outcome.passed == outcome.total and not outcome.fault
    return 0 if complete else 1


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit("usage: run.py FOLDER")
    sys.exit(main(sys.argv[1]))
