"""Compares the tenths of a soak test's samples, and decides whether anything has grown."""
import json
import statistics

MIB = 1 << 20
COST_RATIO_MAX = 1.15
# With fewer batches of a kind in a tenth, its costs are noise.
BATCHES_MIN = 4
# What a level may gain between the middle and the end: a share of its value, and an amount for each node.
ALLOWANCES = {"memory": (0.1, 0), "heap": (0.1, 0), "blocks": (0.1, 0), "threads": (0, 3), "descriptors": (0, 8), "children": (0, 1),
              "disk": (0, 16 * MIB)}
# Deleted uploads and series stay for a minute or two, so their number depends on the pace.
COUNT_ALLOWANCE = (0.25, 20)
SHOWN = ("memory", "threads", "descriptors", "disk", "children")


def typical(values):
    """The mean without the highest and the lowest fifth."""
    values = sorted(values)
    cut = len(values) // 5
    return statistics.fmean(values[cut:len(values) - cut])


def shown(name, value):
    return f"{value / MIB:.1f}M" if name in ("memory", "heap", "disk") else f"{value:.0f}"


def cost(samples, name):
    return typical(each[name] / each["operations"] for each in samples)


def compare_kinds(first, last):
    """Prints a line for each kind, and yields what has grown."""
    slowdown = typical(each["reference"] for each in last) / typical(each["reference"] for each in first)
    print(f"First and last tenth. The reference workload took {slowdown:.2f} times as long; `adjusted` is divided by that.")
    print(f"{'kind':17}{'operations':>13}{'CPU ms each':>19} ratio adjusted allocations" + "".join(f"{name:>16}" for name in SHOWN))
    for kind in dict.fromkeys(each["kind"] for each in first + last if "counts" not in each):
        early, late = both = [[each for each in tenth if each["kind"] == kind] for tenth in (first, last)]
        if not early or not late:
            continue
        cpu, allocations = (cost(late, name) / max(cost(early, name), 1e-9) for name in ("cpu", "allocations"))
        operations = " ".join(f"{sum(each['operations'] for each in part):6.0f}" for part in both)
        levels = [" ".join(shown(name, typical(each["levels"][name] for each in part)) for part in both) for name in SHOWN]
        print(f"{kind:17}{operations} {1000 * cost(early, 'cpu'):9.3f}{1000 * cost(late, 'cpu'):9.3f}{cpu:6.2f}{cpu / slowdown:9.2f}"
              f"{allocations:12.2f}" + "".join(f"{each:>16}" for each in levels))
        if min(map(len, both)) < BATCHES_MIN:
            yield f"the run is too short to compare costs; a tenth needs {BATCHES_MIN} rounds"
        elif min(cpu, cpu / slowdown) > COST_RATIO_MAX:
            yield f"{kind} takes {cpu:.2f} times the CPU ({cpu / slowdown:.2f} adjusted) and {allocations:.2f} times the allocations"


def compare_levels(tenths, nodes):
    """Prints each level in every tenth, and yields what has grown since the middle."""
    levels = [[each["levels"] | each.get("counts", {}) for each in tenth] for tenth in tenths]
    print(f"\n{'tenth':25}" + "".join(f"{number:9}" for number in range(1, 11)))
    for name in dict.fromkeys(name for tenth in levels for each in tenth for name in each):
        values = [typical(found) if (found := [each[name] for each in tenth if name in each]) else None for tenth in levels]
        print(f"{name:25}" + "".join(f"{'-' if value is None else shown(name, value):>9}" for value in values))
        middle, end = max(values[4] or 0, values[5] or 0), values[9]
        share, amount = ALLOWANCES.get(name, COUNT_ALLOWANCE)
        if middle and end and end > middle * (1 + share) + amount * nodes:
            yield f"{name}: {shown(name, middle)} in the middle, {shown(name, end)} at the end"


def problems(samples):
    for each in samples:
        if "failure" in each:
            yield f"{each['nodes']} nodes: {each['kind']} failed at {each['time']:.0f} s: {each['failure']}"
    measured = [each for each in samples if "levels" in each and "failure" not in each and each["time"] > 0]
    for nodes in sorted({each["nodes"] for each in measured}):
        title, tenths = "one node" if nodes == 1 else f"{nodes} nodes", [[] for _ in range(10)]
        own = [each for each in measured if each["nodes"] == nodes]
        for each in own:
            tenths[min(9, int(10 * each["time"] / own[-1]["time"]))].append(each)
        print(f"\n== {title}, {own[-1]['time'] / 60:.1f} minutes")
        for problem in (*compare_kinds(tenths[0] or own[:1], tenths[9]), *compare_levels(tenths, nodes)):
            yield f"{title}: {problem}"
    if not samples or samples[-1]["kind"] != "end":
        yield "the run has not reached its end"


def report(path):
    """Prints the report, and returns whether the run has passed. A running test may not have finished its last line."""
    samples = [json.loads(line) for line in path.read_text().split("\n")[:-1]]
    found = list(dict.fromkeys(problems(samples)))
    print("", *found, sep="\n")
    print(f"soak: {'FAILED' if found else 'passed'}; {sum('failure' in each for each in samples)} failed operations", flush=True)
    return not found
