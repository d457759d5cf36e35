"""Runs a row of the table of second faults, and prints each service's outage beside Pacemaker's."""

import argparse
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

from ....lab import Lab, LabError, checked, interrupted, run
from . import judge
from .cluster import Cluster
from .judge import Cost, Result
from .play import play
from .rows import ROWS

RUNS = Path(__file__).parents[4] / "target/second-faults"


def summary(ours: Result, theirs: Result | None) -> str:
    def column(name: str, cost: Cost) -> str:
        peer = theirs.costs[name] if theirs else None
        text = f"{name} {cost.outage_s}/{peer.outage_s if peer else '?'} s"
        return text + f" (lost {cost.lost}/{peer.lost if peer else '?'})" * bool(cost.lost or (peer and peer.lost))

    return ", ".join(column(name, cost) for name, cost in ours.costs.items())


def faults_of(row: str, result: Result, records: bool) -> list[str]:
    if records:
        versions = checked(run("dpkg-query", "-Wf", "${Package} ${Version}\n", "pacemaker", "corosync"))
        judge.record(row, result, ", ".join(versions.splitlines()))
    theirs = judge.recorded().get(row)
    print(f"{row}: outage here/on Pacemaker: {summary(result, theirs)}", flush=True)
    return judge.faults(result, theirs) if theirs else ["Pacemaker's result is not recorded"]


def passes(lab: Lab, engine: str, row: str, records: bool) -> bool:
    directory = RUNS / engine / row
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    cluster = Cluster(lab, engine, ROWS[row].nodes, directory / "log")
    try:
        result = play(cluster, ROWS[row])
        cluster.note(str(result))
        faults = faults_of(row, result, records)
    except (LabError, subprocess.TimeoutExpired) as error:
        faults = [str(error)]
    if cluster.shared.exists():
        cluster.keep_logs(directory)
    print(f"{row}: FAILED: {'; '.join(faults)}\nThe logs are in {directory}" if faults else f"{row}: ok")
    return not faults


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("row", choices=ROWS)
    parser.add_argument("--programs", type=Path, required=True)
    parser.add_argument("--engine", choices=("embedded", "pacemaker"), default="embedded")
    parser.add_argument("--record", action="store_true", help="store the result as Pacemaker's")
    options = parser.parse_args()
    if options.record and options.engine != "pacemaker":
        parser.error("only the engine pacemaker can be recorded")
    for number in signal.SIGINT, signal.SIGTERM:
        signal.signal(number, lambda *_: interrupted.set())
    lab = Lab(options.programs.resolve(), f"table-{os.getpid()}")
    try:
        sys.exit(not passes(lab, options.engine, options.row, options.record))
    finally:
        lab.remove()


main()
