"""Pacemaker's outcomes, kept by the content of the scenario and the versions of the stack."""

import hashlib
import json
from dataclasses import asdict
from pathlib import Path

from .lab import checked, run
from .outcome import Outcome
from .scenario import Scenario

# Raise it when the agent, an existing event or the observation changes its meaning.
FORMAT = 1


class Recordings:
    def __init__(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        self.directory = directory
        self.versions = checked(run("dpkg-query", "-W", "pacemaker", "corosync", "sbd", "corosync-qdevice"))

    def path(self, scenario: Scenario) -> Path:
        key = json.dumps([FORMAT, self.versions, asdict(scenario)])
        return self.directory / f"{hashlib.sha256(key.encode()).hexdigest()[:20]}.json"

    def load(self, scenario: Scenario) -> list[Outcome] | None:
        path = self.path(scenario)
        return [Outcome(**fields) for fields in json.loads(path.read_text())] if path.exists() else None

    def store(self, scenario: Scenario, outcomes: list[Outcome]) -> None:
        partial = self.path(scenario).with_suffix(".partial")
        partial.write_text(json.dumps([asdict(outcome) for outcome in outcomes]))
        partial.replace(self.path(scenario))
