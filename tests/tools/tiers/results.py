"""The latest result of each test. Each is stored at once, so that even a killed run can be resumed."""

import json
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from .selection import Refusal, Test

PASSED, FAILED, SKIPPED, NOT_RUN = "passed", "failed", "skipped", "not run"


class Result(NamedTuple):
    outcome: str
    commit: str
    seconds: float = 0
    reason: str = ""


class Results:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.latest: dict[Test, Result] = {}
        for number, line in enumerate(path.read_bytes().splitlines() if path.exists() else [], 1):
            try:
                test, result = json.loads(line)
                self.latest[Test(*test)] = Result(*result)
            except (ValueError, TypeError) as error:
                raise Refusal(f"line {number} of {path} is damaged; delete that line, or the file") from error

    def record(self, test: Test, result: Result) -> None:
        self.latest[test] = result
        with self.path.open("a") as file:
            file.write(json.dumps([test, result]) + "\n")

    def unfinished(self, tests: list[Test]) -> list[Test]:
        return [test for test in tests if test not in self.latest or self.latest[test].outcome != PASSED]

    def is_success(self, tests: list[Test]) -> bool:
        outcomes = {self.latest[test].outcome for test in tests}
        return PASSED in outcomes and outcomes <= {PASSED, SKIPPED}

    def report(self, tests: list[Test]) -> str:
        rows = [(test, self.latest[test]) for test in tests]
        lines = []
        if len(rows) > 20:
            slowest = sorted(rows, key=lambda row: -row[1].seconds)[:20]
            lines += ["The slowest tests:", *(f"{r.seconds:6.0f} s  {test.name}" for test, r in slowest if r.seconds)]
        lines += [f"{r.outcome}: {test.name} ({r.reason})" for test, r in rows if r.outcome in (FAILED, SKIPPED)]
        commits = Counter(r.commit for _, r in rows if r.outcome != NOT_RUN)
        lines += [f"{count} ran on {commit}" for commit, count in commits.items()]
        counts = Counter(r.outcome for _, r in rows)
        shown = [PASSED, FAILED, SKIPPED] + [NOT_RUN] * (NOT_RUN in counts)
        return "\n".join([*lines, ", ".join(f"{counts[outcome]} {outcome}" for outcome in shown)])
