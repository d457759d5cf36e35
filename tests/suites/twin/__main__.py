"""Runs seeded scenarios on Pacemaker and on the embedded engine. Fails if ours is worse, or a seed could not be run."""

import argparse
import os
import re
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from ...lab import LabError, TooBusy, interrupted
from .families import NAMES, generate, packages
from .judge import PACEMAKER_RUNS, Judge, MispredictionError, Verdict
from .recordings import Recordings


def seed_list(text: str) -> list[int]:
    seeds: set[int] = set()
    for part in text.split(","):
        match = re.fullmatch(r"(\d{1,9})(?:-(\d{1,9}))?", part)
        span = range(int(match[1]), int(match[2] or match[1]) + 1) if match else range(0)
        if not 0 < len(span) <= 100_000:
            raise argparse.ArgumentTypeError(f"'{part}' is neither a seed nor a range such as 1-30 (of at most 100000)")
        seeds.update(span)
    return sorted(seeds)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m tests.suites.twin", description=__doc__)
    parser.add_argument("seeds", type=seed_list, help="for example 1-30 or 4,17")
    parser.add_argument("--family", choices=NAMES, default="general")
    parser.add_argument("--programs", type=Path, default="target/debug", help="the directory of our programs")
    parser.add_argument("--directory", type=Path, default="target/twin", help="where recordings and logs are kept")
    parser.add_argument("--labs", type=int, default=4, help="how many seeds run at once")
    parser.add_argument(
        "--pacemaker-runs", type=int, default=PACEMAKER_RUNS, help="how often Pacemaker runs before ours is worse"
    )
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--show", action="store_true", help="print the scenarios, and run nothing")
    mode.add_argument("--record", action="store_true", help="run only Pacemaker, and add to its recordings")
    arguments = parser.parse_args()
    if arguments.labs < 1:
        parser.error("--labs must be at least 1")
    if not arguments.show and os.geteuid() != 0:
        parser.error("Pacemaker's labs need root")
    return arguments


def show(family: str, seeds: list[int]) -> None:
    for seed in seeds:
        scenario = generate(family, seed)
        print(f"seed {seed}: {scenario}", *map(scenario.describe, range(len(scenario.steps))), sep="\n    ")


def run_seeds(arguments: argparse.Namespace) -> bool:
    directory = arguments.directory.resolve()
    recordings = Recordings(directory / "recordings", packages(arguments.family))
    judge = Judge(
        arguments.programs.resolve(), directory / "runs", recordings, arguments.family, arguments.pacemaker_runs
    )

    def run_seed(seed: int, attempts: int = 3) -> Verdict:
        if interrupted.is_set():
            return Verdict("not run", "interrupted")
        try:
            return Verdict("recorded", str(judge.record(seed)[-1])) if arguments.record else judge.compare(seed)
        except MispredictionError as error:
            return Verdict("mispredicted", str(error))
        except TooBusy as error:
            return run_seed(seed, attempts - 1) if attempts > 1 else Verdict("not run", str(error))
        except (LabError, OSError, subprocess.TimeoutExpired) as error:
            return Verdict("not run", str(error))

    # Each thread thaws its disks and takes its lab down before the process ends.
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda *_: interrupted.set())
    seeds_by_kind: dict[str, list[int]] = {"worse": []}
    with ThreadPoolExecutor(arguments.labs) as pool:
        futures = {pool.submit(run_seed, seed): seed for seed in arguments.seeds}
        for future in as_completed(futures):
            kind, detail = future.result()
            seeds_by_kind.setdefault(kind, []).append(futures[future])
            print(f"seed {futures[future]}: {kind}: {detail}", flush=True)
    print("twin:", ", ".join(f"{len(seeds)} {kind}" for kind, seeds in sorted(seeds_by_kind.items())))
    failed = sorted(seeds_by_kind["worse"] + seeds_by_kind.get("mispredicted", []) + seeds_by_kind.get("not run", []))
    if failed:
        print(f"failed: SEEDS={','.join(map(str, failed))}; the logs are in {judge.runs}")
    return not failed


def main() -> None:
    arguments = parse_arguments()
    try:
        if arguments.show:
            show(arguments.family, arguments.seeds)
        elif not run_seeds(arguments):
            sys.exit(1)
    except (LabError, OSError) as error:
        sys.exit(f"twin: {error}")


if __name__ == "__main__":
    main()
