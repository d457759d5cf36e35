"""The files of the scripts in `node`: which processes run, which faults are set, and what the agents have seen."""

import fcntl
import shutil
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from ..services import Call, Services
from .scenario import Devices

SWITCHING = {"on", "off", "reboot"}


def is_held(path: Path) -> bool:
    with path.open() as file:
        try:
            fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:
            return True
    return False


def overlaps(calls: Sequence[Call]) -> list[str]:
    """Pacemaker fences without regard to what another node does with the device, so such a meeting is chance."""
    pairs = [(call.resource, set(call.mode.split("+"))) for call in calls if call.action == "overlap"]
    return sorted({subject for subject, pair in pairs if not (pair & SWITCHING and pair <= SWITCHING | {"monitor"})})


def switched(calls: Sequence[Call]) -> list[str]:
    return sorted({f"{call.resource} for {call.mode}" for call in calls if call.action == "switch"})


class Processes(Services):
    def install(self, devices: Devices) -> None:
        self.create()
        (self.directory / "running-calls").mkdir()
        (self.directory / "devices").write_text(f"{devices.delay_s} {'one' if devices.one_login else 'many'}\n")
        shutil.copytree(Path(__file__).with_name("node"), self.directory / "node")

    def roles(self, nodes: Sequence[str]) -> dict[str, dict[str, str]]:
        roles: dict[str, dict[str, str]] = {}
        for file in sorted(self.directory.glob("roles/*")):
            resource, node = file.name.split(".")
            if node in nodes and is_held(file):
                roles.setdefault(resource, {})[node] = "Started"
        return roles

    def fault(self, *name: str) -> Path:
        """The fault is set while this file exists."""
        return self.directory / "faults" / ".".join(name)

    @contextmanager
    def during(self, *name: str) -> Iterator[None]:
        self.fault(*name).touch()
        try:
            yield
        finally:
            self.fault(*name).unlink(missing_ok=True)
