"""Pacemaker's outcomes, kept by the content of the scenario and the versions of the stack."""

import hashlib
import json
import time
from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path

from ...lab import checked, run
from .outcome import Outcome
from .scenario import Scenario

# Raise it when the agent, an existing event or the observation changes its meaning.
FORMAT = 1


class Recordings:
    def __init__(self, directory: Path, packages: Sequence[str]) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory
        self.versions = checked(run("dpkg-query", "-W", *packages))

    def name(self, scenario: Scenario) -> str:
        content = json.dumps([FORMAT, self.versions, scenario.seen_by_pacemaker()])
        return hashlib.sha256(content.encode()).hexdigest()[:20]

    def load(self, scenario: Scenario) -> list[list[Outcome]]:
        """Every run, oldest first."""
        paths = sorted(self.directory.glob(f"{self.name(scenario)}-*.json"))
        return [[Outcome(**fields) for fields in json.loads(path.read_text())] for path in paths]

    def add(self, scenario: Scenario, outcomes: list[Outcome]) -> None:
        partial = self.directory / f"{self.name(scenario)}-{time.time_ns()}.partial"
        partial.write_text(json.dumps([asdict(outcome) for outcome in outcomes]))
        partial.replace(partial.with_suffix(".json"))
