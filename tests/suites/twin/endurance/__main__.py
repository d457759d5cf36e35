"""Keeps one cluster under faults and planned work, and audits it after each round."""

import argparse
import base64
import itertools
import os
import random
import shutil
import signal
import subprocess
import sys
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

from ....lab import Lab, LabError, interrupted
from ..engines import EMBEDDED, PACEMAKER
from .audit import Audit
from .clients import ADDRESSES
from .cluster import EnduringCluster, Refused, Violation
from .play import Play
from .repair import repair
from .rounds import KINDS, draw

ENGINES = {engine.name: engine for engine in (EMBEDDED, PACEMAKER)}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="endurance", description=__doc__)
    parser.add_argument("--programs", type=Path, default=Path("target/debug"))
    parser.add_argument("--directory", type=Path, default=Path("target/endurance"), help="for the logs")
    parser.add_argument("--engine", choices=ENGINES, default=EMBEDDED.name)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--minutes", type=float, default=100, help="no round begins after this time")
    parser.add_argument("--first", type=int, default=1, help="skip the rounds before this one")
    parser.add_argument("--only", nargs="+", choices=KINDS, default=KINDS, metavar="KIND", help=", ".join(KINDS))
    parser.add_argument("--keep-going", action="store_true", help="go on after a violation if the repairs succeed")
    parser.add_argument("--show", action="store_true", help="only print the first rounds")
    arguments = parser.parse_args()
    if arguments.first < 1 or arguments.minutes <= 0:
        parser.error("--first and --minutes must be positive")
    if not arguments.show and os.geteuid() != 0:
        parser.error("nodes with systemd need root")
    return arguments


def save_report(cluster: EnduringCluster, number: int) -> None:
    script = "cd /tmp; rhapsody cluster report report --force >&2; base64 report.tar.bz2"
    for node in cluster.powered():
        with suppress(LabError, subprocess.TimeoutExpired):
            print(cluster.query(node, "rhapsody status --full"))
            report = base64.b64decode(cluster.lab.ok(node, script))
            (cluster.directory / f"report-{number}.tar.bz2").write_bytes(report)
            return


def endure(cluster: EnduringCluster, arguments: argparse.Namespace) -> list[int]:
    """Returns the numbers of the rounds that have failed."""
    repair(cluster, after_fault=False)
    audit, began, failed = Audit(cluster), time.monotonic(), []
    drawn, completed = Counter[str](), Counter[str]()
    rounds = enumerate(draw(arguments.seed, list(dict.fromkeys(arguments.only))), 1)
    for number, played in itertools.islice(rounds, arguments.first - 1, None):
        print(f"{time.strftime('%T')} round {number}: {played}", flush=True)
        cluster.note(f"round {number}: {played}")
        play = Play(cluster, audit, played)
        play.run()
        drawn.update(played.kinds)
        completed.update(play.completed)
        if play.violations:
            failed.append(number)
            print(*(f"VIOLATION: {violation}" for violation in play.violations), sep="\n", flush=True)
            save_report(cluster, number)
        is_over = time.monotonic() > began + 60 * arguments.minutes
        if is_over or not play.is_repaired or (failed and not arguments.keep_going):
            break
    writes = sum(word != "missing" for name in ADDRESSES for word, _ in cluster.lines(f"{name}.writes"))
    print("completed of drawn:", ", ".join(f"{kind} {completed[kind]}/{drawn[kind]}" for kind in arguments.only))
    print(f"{(time.monotonic() - began) / 60:.0f} minutes, {drawn.total()} steps, {writes} acknowledged writes")
    print(f"{sum(map(len, audit.gone.values()))} of them are gone, including those that no replica had")
    return failed


def main() -> None:
    arguments = parse_arguments()
    if arguments.show:
        for number, played in zip(range(1, 41), draw(arguments.seed, arguments.only), strict=False):
            print(f"round {number}: {played}")
        return
    for signal_number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(signal_number, lambda *_: interrupted.set())
    directory = arguments.directory.resolve() / f"{arguments.seed}-{arguments.engine}"
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    print(f"endurance: SEED={arguments.seed}; the logs and reports are in {directory}", flush=True)
    lab = Lab(arguments.programs.resolve(), f"endurance-{os.getpid()}", 240)
    cluster = EnduringCluster(lab, ENGINES[arguments.engine], directory)
    try:
        with cluster.running():
            failed = endure(cluster, arguments)
    except (LabError, Refused, Violation, OSError, subprocess.TimeoutExpired) as error:
        sys.exit(f"endurance: SEED={arguments.seed} could not be run: {error}")
    if failed:
        sys.exit(f"endurance: FAILED; SEED={arguments.seed} FIRST={failed[0]} begins with the first round that failed")
    print("endurance: passed")


if __name__ == "__main__":
    main()
