"""Runs tiers of tests. The arguments are the make target, under whose name the results are kept, and the tiers.

ONLY      whole names, or parts of names that begin at a component
PART      one of several parts, such as 2/6
AGAIN     only what has failed or has not run
LIST      prints the names, and runs nothing
PROGRAMS  a directory with the programs to test
"""

import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from . import programs, scratch
from .nextest import SUCCESSES, Build
from .results import FAILED, NOT_RUN, PASSED, SKIPPED, Result, Results
from .selection import Refusal, Test, matching, part_of

RUNS = Path("target/runs").resolve()


def is_set(variable: str) -> bool:
    return os.environ.get(variable, "") not in ("", "0")


def describe_commit() -> str:
    words = ["git", "describe", "--always", "--exclude=*", "--dirty= with changes"]
    commit = programs.output(*words) if Path(".git").exists() else "an unknown commit"
    return commit + "".join(f", {name}={os.environ[name]}" for name in ("PROGRAMS", "PACKAGES") if is_set(name))


def select(listed: list[Test], results: Results) -> list[Test]:
    if is_set("AGAIN") and not (os.environ.get("ONLY") or os.environ.get("PART")):
        if not results.latest:
            raise Refusal("there is no earlier run to resume")
        if gone := [test.name for test in results.unfinished(list(results.latest)) if test not in listed]:
            raise Refusal(f"{gone[0]} has not passed, but is not listed; set the variables of its run, or give ONLY or PART=1/1")
        return [test for test in listed if test in results.latest]
    return part_of(matching(listed, os.environ.get("ONLY", "").split()), os.environ.get("PART") or "1/1")


def run(build: Build, tests: list[Test], results: Results, commit: str) -> None:
    variables = os.environ | programs.provide(tests, build.built, build.directory)
    for test in tests:
        results.record(test, Result(NOT_RUN, commit))
    programs.install_packages(tests)
    skipped, log = build.directory / "skipped", results.path.with_suffix(".log")
    skipped.touch()
    variables |= {"RHAPSODY_SKIPPED": str(skipped), "RHAPSODY_HAS_PACKAGES": "1", "ONLY": "", "MAKEFLAGS": ""}
    # Where the machine has all that they need, a test that lacks something fails.
    if subprocess.run(["tests/setup/packages", "--check"], check=False).returncode == 0:
        variables["RHAPSODY_REQUIRE_ALL"] = "1"
    print(f"Tests to run on {commit}: {len(tests)}. Their whole output is added to {os.path.relpath(log)}.", flush=True)
    for count, (test, status, seconds) in enumerate(build.run(tests, variables, log), 1):
        reasons = [line.partition("\t")[0] for line in skipped.read_text().splitlines() if line.endswith(f"\t{test}")]
        outcome, reason = (FAILED, status) if status not in SUCCESSES else (SKIPPED, reasons[0]) if reasons else (PASSED, "")
        results.record(test, Result(outcome, commit, seconds, reason))
        print(f"{count:4}/{len(tests)} {outcome:7} {seconds:5.0f} s  {test.name}", flush=True)


def main(target: str, tiers: list[str], directory: Path) -> bool:
    results, commit = Results(RUNS / f"{target}.jsonl"), describe_commit()
    build = Build(directory)
    selected = select([test for tier in tiers for test in build.tests(tier)], results)
    tests = results.unfinished(selected) if is_set("AGAIN") else selected
    if is_set("LIST"):
        print(*(test.name for test in tests), sep="\n")
        return True
    began = time.monotonic()
    if tests:
        run(build, tests, results, commit)
    print(f"\nThis run took {time.monotonic() - began:.0f} s.\n{results.report(selected)}")
    if all(results.latest[test].outcome == SKIPPED for test in selected):
        print("This is a failure, because nothing was tested.")
    elif not results.is_success(selected):
        print("To repeat only what has not passed, add AGAIN=1 to the same command.")
    return results.is_success(selected)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        with scratch.directory_in(RUNS) as own:
            sys.exit(0 if main(sys.argv[1], sys.argv[2:], own) else 1)
    except subprocess.CalledProcessError as error:
        sys.exit(f"Error: {error.cmd[0]} has failed")
    except (Refusal, OSError) as error:
        sys.exit(f"Error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
