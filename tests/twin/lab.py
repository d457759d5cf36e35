"""`rhapsody lab` without daemons or systemd. Such a lab takes less to make than a used one would take to clean."""

import json
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from threading import Event

COMMAND_LIMIT_S = 90
interrupted = Event()


class LabError(Exception):
    """The scenario could not be run, so it has no verdict."""


class TooBusy(LabError):
    """The machine has stretched a fault, so the run says nothing and can be repeated."""


def sleep(seconds: float) -> None:
    if interrupted.wait(seconds):
        raise LabError("interrupted")


def wait_until(condition: Callable[[], object], limit_s: float, interval_s: float = 0.5) -> bool:
    end = time.monotonic() + limit_s
    while not condition():
        if time.monotonic() > end:
            return False
        sleep(interval_s)
    return True


def run(*words: str | Path, limit_s: float = COMMAND_LIMIT_S) -> subprocess.CompletedProcess[str]:
    return subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=limit_s, check=False)


def checked(result: subprocess.CompletedProcess[str]) -> str:
    if result.returncode != 0:
        raise LabError(f"{' '.join(map(str, result.args))}: {result.stderr.strip()}")
    return result.stdout


def address(node: str) -> str:
    return f"10.77.0.{10 + int(node[1:])}"


class Lab:
    def __init__(self, programs: Path, name: str) -> None:
        self.programs = programs
        self.name = name
        self.directory = Path("/run/rhapsody-lab") / name

    def do(self, verb: str, *words: str) -> None:
        checked(run(self.programs / "rhapsody", "lab", verb, "--name", self.name, *words))

    def shell(self, node: str, script: str, limit_s: float = COMMAND_LIMIT_S) -> subprocess.CompletedProcess[str]:
        return run(
            self.programs / "rhapsody",
            "lab",
            "exec",
            "--name",
            self.name,
            node,
            "--",
            "sh",
            "-ec",
            script,
            limit_s=limit_s,
        )

    def root(self, node: str) -> Path | None:
        """The files of a node, if it has power."""
        init = json.loads((self.directory / "state.json").read_text())["nodes"][node]["init"]
        if not init:
            return None
        process = Path(f"/proc/{init['pid']}")
        try:
            fields = (process / "stat").read_text().rpartition(")")[2].split()
        except OSError:
            return None
        # A node that resets itself leaves its id in the file, and another process can get it.
        return process / "root" if fields[0] != "Z" and int(fields[19]) == init["started"] else None

    def is_on(self, node: str) -> bool:
        return self.root(node) is not None
