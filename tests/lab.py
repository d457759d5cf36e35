"""Drives `rhapsody lab` for the suites that are written in Python."""

import json
import re
import subprocess
import time
from collections.abc import Callable
from functools import cached_property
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
    """A named lab. `do("up", ...)` starts it."""

    def __init__(self, programs: Path, name: str, limit_s: float = COMMAND_LIMIT_S) -> None:
        self.programs = programs
        self.name = name
        self.limit_s = limit_s
        self.directory = Path("/run/rhapsody-lab") / name

    def _run(self, verb: str, *words: str, limit_s: float | None = None) -> subprocess.CompletedProcess[str]:
        limit_s = self.limit_s if limit_s is None else limit_s
        # The suites change their nodes' files and network, which in a lab of plain processes are the machine's.
        lab = ("env", "RHAPSODY_LAB_KIND=namespaces", self.programs / "rhapsody", "lab")
        return run(*lab, verb, "--name", self.name, *words, limit_s=limit_s)

    def do(self, verb: str, *words: str) -> str:
        """Runs a command of `rhapsody lab` that must succeed, and returns its output."""
        return checked(self._run(verb, *words))

    def remove(self) -> None:
        """Removes the lab, and succeeds even if there is none."""
        self._run("down")

    def shell(self, node: str, script: str, limit_s: float | None = None) -> subprocess.CompletedProcess[str]:
        """Runs a script on a node. The script ends at its first failing command."""
        return self._run("exec", node, "--", "sh", "-ec", script, limit_s=limit_s)

    def ok(self, node: str, script: str) -> str:
        """Runs a script that must succeed, and returns its output."""
        result = self.shell(node, script)
        if result.returncode != 0:
            raise LabError(f"{node}# {script}\n{result.stdout}{result.stderr}")
        return result.stdout

    @cached_property
    def console_url(self) -> str:
        """The address on this machine of n1's web console. The first use forwards a port to it."""
        return str(re.findall(r"https://[\d.:]+", self.do("console", "n1"))[0])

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
