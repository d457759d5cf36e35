"""One engine in one lab: starts nodes, runs commands, and waits until nothing more happens."""

import re
import shlex
import subprocess
import time
import xml.etree.ElementTree as xml
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from ...lab import COMMAND_LIMIT_S, Lab, LabError, checked, sleep, wait_until
from . import site_files
from .disk import Disk
from .engines import Engine
from .scenario import SBD_DISK, WATCHDOG_S, Scenario
from .services import Services

QUIET_S = 3
SETTLE_LIMIT_S = 120
# More calls than that in one step are a loop.
CALLS_MAX = 400
EXIT_NO_QUORUM = 106


class CommandFailed(Exception):
    pass


class NeedsQuorum(Exception):
    """A minority of the nodes has refused a change, as the embedded engine does on purpose."""


class Cluster:
    def __init__(self, lab: Lab, engine: Engine, scenario: Scenario, directory: Path) -> None:
        self.lab = lab
        self.engine = engine
        self.scenario = scenario
        self.directory = directory
        self.services = Services(lab.directory / "shared/twin")
        self.disks: dict[str, Disk] = {}
        self.started: set[str] = set()
        self.last_cib = ""

    @contextmanager
    def running(self) -> Iterator[None]:
        scenario = self.scenario
        site_files.write(self.directory, scenario, self.lab.programs)
        options = [
            "--nodes",
            str(len(scenario.nodes) + scenario.quorum_device),
            "--private",
            "/var/lib/rhapsody-witness",
        ]
        self.disks = {image.stem: Disk(image) for image in self.directory.glob("*.img")}
        with ExitStack() as stack:
            for disk in self.disks.values():
                stack.enter_context(disk.attached())
            self.lab.do("up", "--bare", *options, *["--watchdog"] * (scenario.fencing != "power"))
            stack.callback(self.lab.do, "down")
            self.form()
            yield

    def form(self) -> None:
        scenario = self.scenario
        self.services.create()
        for node in scenario.nodes:
            checked(self.shell(node, f'sh "$RUN/boot" "$RUN" {node}\n{self.engine.install}'))
        if scenario.fencing == "disk":
            timeouts = f"-1 {WATCHDOG_S['disk']} -4 {2 * WATCHDOG_S['disk']}"
            create = f"sbd -d {SBD_DISK} {timeouts} create"
            slots = [f"sbd -d {SBD_DISK} allocate {node}" for node in scenario.nodes]
            checked(self.shell("n1", "\n".join([f"ln -s {self.disks['sbd'].device} {SBD_DISK}", create, *slots])))
        if scenario.quorum_device:
            self.launch(scenario.witness, self.engine.witness)
        for node in scenario.nodes:
            self.start(node)
        if not self.settle():
            raise LabError(f"the {self.engine.name} cluster does not form")
        if scenario.quorum_device and not wait_until(self.has_all_votes, 60, 3):
            raise LabError(f"the quorum device of the {self.engine.name} cluster does not vote")

    def has_all_votes(self) -> bool:
        total = rf"Total votes: +{len(self.scenario.nodes) + 1}"
        return all(re.search(total, self.query(node, "corosync-quorumtool -s")) for node in self.scenario.nodes)

    def note(self, text: str) -> None:
        with (self.directory / "log").open("a") as log:
            print(time.strftime("%T"), text, file=log)

    def powered(self) -> list[str]:
        return [node for node in self.scenario.nodes if self.lab.is_on(node)]

    def members(self) -> list[str]:
        return [node for node in self.powered() if node in self.started]

    def shell(self, node: str, script: str, limit_s: float = COMMAND_LIMIT_S) -> subprocess.CompletedProcess[str]:
        return self.lab.shell(node, f"RUN={shlex.quote(str(self.directory))}; PATH=$RUN/tools:$PATH\n{script}", limit_s)

    def command(self, script: str, node: str | None = None) -> None:
        """An operator's command. It has not failed if its node was fenced meanwhile."""
        node = node or next(iter(self.members()), None)
        if node is None:
            raise CommandFailed
        result = self.shell(node, script)
        self.note(f"{node}: {script}: exit {result.returncode} {result.stdout}{result.stderr}".strip())
        votes = len(self.members()) + (self.scenario.quorum_device or len(self.scenario.nodes) == 2)
        if result.returncode == EXIT_NO_QUORUM and 2 * votes <= len(self.scenario.nodes):
            raise NeedsQuorum
        if result.returncode != 0:
            sleep(1)
            if self.lab.is_on(node):
                raise CommandFailed

    def launch(self, node: str, script: str) -> None:
        if self.shell(node, f'exec >>"$RUN/{node}.out" 2>&1\n{script}').returncode != 0:
            raise LabError(f"the daemons of {node} do not start; see {self.directory}/{node}.out")

    def start(self, node: str) -> None:
        if not self.lab.is_on(node):
            self.services.forget(node)
            self.lab.do("boot", node)
            checked(self.shell(node, f'sh "$RUN/boot" "$RUN" {node}'))
        self.launch(node, self.engine.start)
        self.started.add(node)

    def stop(self, node: str) -> None:
        self.command(self.engine.stop, node)
        self.started.discard(node)

    def settle(self) -> bool:
        """Asks the engine only while the agents are quiet, since reading their log costs far less."""
        end, calls = (
            time.monotonic() + SETTLE_LIMIT_S + 2 * WATCHDOG_S[self.scenario.fencing],
            len(self.services.calls()),
        )
        sleep(QUIET_S)
        while time.monotonic() < end and len(self.services.calls()) - calls < CALLS_MAX:
            if self.services.quiet_s() < QUIET_S:
                sleep(1)
            elif self.is_idle() and self.services.quiet_s() >= QUIET_S:
                return True
            else:
                sleep(QUIET_S)
        return False

    def is_idle(self) -> bool:
        members = self.members()
        if not members:
            return True
        self.last_cib = self.query(members[0], "cibadmin -Q")
        try:
            cib = xml.fromstring(self.last_cib)
        except xml.ParseError:
            return False
        online = [state for state in cib.iter("node_state") if state.get("crmd", "0") not in ("offline", "0")]
        if {state.get("uname"): state.get("join") for state in online} != dict.fromkeys(members, "member"):
            return False
        return (
            "S_IDLE" in self.query(members[0], f"crmadmin -S n{cib.get('dc-uuid')} 2>&1") and members == self.members()
        )

    def query(self, node: str, script: str) -> str:
        try:
            return self.shell(node, script, 15).stdout
        except subprocess.TimeoutExpired:
            return ""
