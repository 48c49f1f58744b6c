"""Compares the tenths of a soak test's samples, and decides whether anything has grown."""
import json
import math
import statistics

MIB = 1 << 20
COST_RATIO_MAX = 1.15
# Among some forty ratios, chance alone puts one more than two standard errors from 1.
NOISE_IN_STANDARD_ERRORS = 3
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


def costs(tenth, kind, name):
    """Of one operation in each batch, without the nodes' background work: a busy machine would add more of that."""
    idle = [each[name] / each["seconds"] for each in tenth if each["kind"] == "idle"]
    background = typical(idle) if idle and kind != "idle" else 0
    return [max(1e-9, each[name] - background * each["seconds"]) / each["operations"] for each in tenth if each["kind"] == kind]


def adjusted_costs(tenth, kind):
    """The CPU in units of the reference workload, as it ran around each batch."""
    references = [typical(other["reference"] for other in tenth[max(0, index - 3):index + 5])
                  for index, each in enumerate(tenth) if each["kind"] == kind]
    return [cpu / reference for cpu, reference in zip(costs(tenth, kind, "cpu"), references)]


def ratio(early, late):
    return typical(late) / typical(early)


def noise(*parts):
    """How far from 1 the scatter of the batches can put a ratio."""
    variance = sum(statistics.pvariance(part) / statistics.fmean(part) ** 2 / max(1, len(part) - 1) for part in parts)
    return NOISE_IN_STANDARD_ERRORS * math.sqrt(variance)


def compare_kinds(*tenths):
    """Prints a line for each kind with the first and the last tenth, and yields what has grown."""
    slowdown = ratio(*([each["reference"] for each in tenth] for tenth in tenths))
    print(f"First and last tenth. The reference workload took {slowdown:.2f} times as long; `adjusted` allows for that.")
    print(f"{'kind':17}{'operations':>13}{'CPU ms each':>18} ratio adjusted noise allocations", *(f"{name:>14}" for name in SHOWN))
    for kind in dict.fromkeys(each["kind"] for each in tenths[0] if "counts" not in each):
        batches = [[each for each in tenth if each["kind"] == kind] for tenth in tenths]
        if min(map(len, batches)) < BATCHES_MIN:
            yield f"the run is too short to compare costs; a tenth needs {BATCHES_MIN} rounds"
        if not all(batches):
            continue
        cpu, allocations = ([costs(tenth, kind, name) for tenth in tenths] for name in ("cpu", "allocations"))
        adjusted = [adjusted_costs(tenth, kind) for tenth in tenths]
        growth, margin = min(ratio(*cpu), ratio(*adjusted)), min(noise(*cpu), noise(*adjusted))
        levels = [" ".join(shown(name, typical(each["levels"][name] for each in part)) for part in batches) for name in SHOWN]
        print(f"{kind:16}", *(f"{sum(each['operations'] for each in part):6.0f}" for part in batches),
              *(f"{1000 * typical(part):8.3f}" for part in cpu),
              f"{ratio(*cpu):5.2f}{ratio(*adjusted):9.2f}{margin:6.2f}{ratio(*allocations):12.2f}", *(f"{each:>14}" for each in levels))
        if growth > COST_RATIO_MAX and min(map(len, batches)) >= BATCHES_MIN:
            if growth > 1 + margin:
                yield f"{kind} takes {growth:.2f} times the CPU and {ratio(*allocations):.2f} times the allocations"
            else:
                print(f"  {kind} is above {COST_RATIO_MAX}, but within its noise; a longer run or a quiet machine would decide it")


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
