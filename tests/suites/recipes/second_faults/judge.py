"""What a row has cost, and whether that is more than on Pacemaker."""

import fcntl
import json
from collections.abc import Iterable
from dataclasses import asdict, dataclass
from itertools import pairwise
from pathlib import Path

RECORDED = Path(__file__).with_name("pacemaker.json")
MORE_OUTAGE_S = 10
# A client that waits for a replica, on a busy machine, can take this long for a write.
GAP_S = 3


@dataclass(frozen=True)
class Cost:
    """Of one service."""

    outage_s: int = 0
    # Acknowledged writes that are missing at the end.
    lost: int = 0
    # Two nodes had its address, or would have taken writes.
    ran_twice: bool = False
    # How often its address has left a node that had power.
    stops: int = 0


@dataclass(frozen=True)
class Result:
    costs: dict[str, Cost]
    # Nodes that had power until the cluster cut it.
    fenced: list[str]
    # What the status lists at the end, and did not at the start.
    problems: list[str]


def outage_s(times: Iterable[float], excused: tuple[float, float]) -> int:
    """The sum of the gaps between these times, without their part in the excused time."""
    gaps = [(begin, end) for begin, end in pairwise(times) if end - begin > GAP_S]
    return round(sum(end - begin - max(0, min(end, excused[1]) - max(begin, excused[0])) for begin, end in gaps))


def is_failed_action(problem: str) -> bool:
    """Both engines list one until a cleanup. Nothing else may outlast its cause."""
    return problem.split()[0] == "RESOURCE_FAILS"


def faults(ours: Result, theirs: Result) -> list[str]:
    found = [f"{node} was fenced" for node in ours.fenced if node not in theirs.fenced]
    for name, cost in ours.costs.items():
        peer = theirs.costs[name]
        # Where both lose writes, the number only says how fast the client was.
        if cost.lost and not peer.lost:
            found.append(f"{name} has lost {cost.lost} acknowledged writes")
        if cost.ran_twice:
            found.append(f"{name} ran twice")
        if cost.stops > peer.stops:
            found.append(f"{name} was stopped {cost.stops} times, and on Pacemaker {peer.stops} times")
        if cost.outage_s >= peer.outage_s + MORE_OUTAGE_S:
            found.append(f"{name} was out for {cost.outage_s} s, and on Pacemaker for {peer.outage_s} s")
    excused = list(filter(is_failed_action, theirs.problems))
    return found + [f"the status still has {problem}" for problem in ours.problems if problem not in excused]


def recorded() -> dict[str, Result]:
    return {
        name: Result({service: Cost(**cost) for service, cost in row["costs"].items()}, row["fenced"], row["problems"])
        for name, row in json.loads(RECORDED.read_text()).items()
    }


def record(name: str, result: Result, versions: str) -> None:
    """Each row is one line. Several labs can record at once."""
    with RECORDED.open("r+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        rows = json.load(file) | {name: {"versions": versions, **asdict(result)}}
        lines = ",\n".join(f"{json.dumps(key)}: {json.dumps(rows[key])}" for key in sorted(rows))
        file.seek(0)
        file.truncate()
        file.write(f"{{\n{lines}\n}}\n")
