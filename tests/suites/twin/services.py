"""The files of `agent`: what really runs, whatever an engine believes, and which actions are to misbehave."""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from .scenario import HANG_S, SLOW_S, Fault


class Call(NamedTuple):
    uptime: str
    node: str
    resource: str
    action: str
    role_before: str
    mode: str


class Services:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.log = directory / "calls"

    def create(self) -> None:
        for name in "roles", "faults", "power":
            (self.directory / name).mkdir(parents=True)
        self.log.touch()

    def calls(self) -> list[Call]:
        """All but the recurring monitors that had no fault."""
        return [Call(*line.split()) for line in self.log.read_text().split("\n")[:-1]]

    def quiet_s(self) -> float:
        """The time since the last action has ended."""
        ends = (float(call.uptime) + {"hang": HANG_S, "slow": SLOW_S}.get(call.mode, 0) for call in self.calls())
        return time.clock_gettime(time.CLOCK_BOOTTIME) - max(ends, default=0)

    def roles(self, nodes: Sequence[str]) -> dict[str, dict[str, str]]:
        roles: dict[str, dict[str, str]] = {}
        for file in sorted(self.directory.glob("roles/*")):
            (resource, node), role = file.name.split("."), file.read_text().strip()
            if node in nodes and role in ("Started", "Promoted"):
                roles.setdefault(resource, {})[node] = role
        return roles

    def forget(self, node: str) -> None:
        for file in self.directory.glob(f"roles/*.{node}"):
            file.unlink()

    def arm(self, fault: Fault, node: str) -> None:
        file = self.directory / "faults" / f"{fault.resource}.{fault.action}.{node}"
        file.write_text(f"{fault.mode} {'lasting' if fault.lasting else 'once'}\n")

    def is_armed(self) -> bool:
        return any(file.read_text() for file in self.directory.glob("faults/*"))

    def awaits_monitor(self) -> bool:
        return any(file.read_text() for file in self.directory.glob("faults/*.monitor.*"))

    def disarm(self, repeat: str) -> None:
        for file in self.directory.glob("faults/*"):
            if repeat in file.read_text():
                file.write_text("")
