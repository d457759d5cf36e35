"""The one cluster of a run: its set-up, and what can be seen of it from outside."""

import shlex
import shutil
import subprocess
import time
import xml.etree.ElementTree as xml
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path

from ....lab import Lab, LabError, checked, run, wait_until
from ..cluster import Cluster
from ..engines import EMBEDDED, Engine
from ..installed.cluster import SHARED
from ..installed.services import Processes
from ..scenario import TOKEN_S, Scenario
from . import recipes
from .clients import ADDRESSES

NODES = ("n1", "n2", "n3")
LIMIT_S = 400
DISK_MB = 400

FORM = """
    rhapsody host auth n1 n2 n3 -u hacluster -p rhapsody
    rhapsody cluster setup shop n1 addr=10.77.0.11 n2 addr=10.77.0.12 n3 addr=10.77.0.13 --engine {engine} --start --wait
    rhapsody stonith create power fence_recorded pcmk_host_list='n1 n2 n3' pcmk_reboot_action=off {power_check}
    rhapsody resource defaults update resource-stickiness=10
"""
# A start may take far longer than a recovery, and a stop may not.
CREATE_UNIT = """
    rhapsody resource create-service {name} unit={name} address={address}/24 {check}
    rhapsody resource update {name}-unit op start timeout=300s op stop timeout=30s op monitor interval=20s
"""


class Violation(Exception):
    """The cluster has broken a promise."""


class Refused(Exception):
    """A command has failed. That is a violation only if nothing has disturbed it."""


class EnduringCluster(Cluster):
    services: Processes

    def __init__(self, lab: Lab, engine: Engine, directory: Path) -> None:
        super().__init__(lab, engine, Scenario("recipes", NODES, "power", False, "", ()), directory)
        self.services = Processes(self.services.directory)
        self.shared = self.services.directory
        self.started = set(NODES)
        # While two steps can disturb each other, neither has to succeed, and a service may be down.
        self.is_disturbed = False
        # What commands have reported as done, and must stay so.
        self.tokens: dict[str, bool] = {}
        self.changes: dict[str, str] = {}

    def disk(self, node: str) -> Path:
        """The small disk with a node's /var/lib and /var/log of the cluster. It outlasts a power cut."""
        return self.lab.directory / "shared/disks" / node

    @contextmanager
    def running(self) -> Iterator[None]:
        with ExitStack() as stack:
            stack.callback(self.lab.remove)
            self.lab.do("up", "--systemd", "--token", str(TOKEN_S * 1000))
            self.services.create()
            (self.shared / "record").touch()
            shutil.copytree(Path(__file__).with_name("node"), self.shared / "node")
            shutil.copy(Path(__file__).with_name("clients.py"), self.shared)
            for node in NODES:
                self.install(node, stack)
            stack.callback(self.keep_logs)
            self.form()
            yield

    def install(self, node: str, stack: ExitStack) -> None:
        """A node sees only the mounts that are older than its boot."""
        disk = self.disk(node)
        for directory in disk, disk.with_suffix(".first"):
            directory.mkdir(parents=True)
        self.must(node, f"bash {SHARED}/node/install")
        self.lab.do("crash", node)
        checked(run("mount", "-t", "tmpfs", "-o", f"size={DISK_MB}m,mode=755", "endurance", disk))
        stack.callback(run, "umount", "--lazy", disk)
        checked(run("cp", "-a", disk.with_suffix(".first") / "var", disk))
        self.boot(node)

    def boot(self, node: str) -> None:
        def is_up() -> bool:
            if not self.lab.is_on(node):
                # It may be in the middle of a reboot of its own.
                with suppress(LabError):
                    self.lab.do("boot", node)
            return self.query(node, "systemctl is-active rhapsody-pcsd").strip() == "active"

        if not wait_until(is_up, 180, 3):
            raise Violation(f"pcsd does not run on {node}")

    def form(self) -> None:
        power_check = "meta power-check=true" * (self.engine == EMBEDDED)
        self.must("n1", FORM.format(engine=self.engine.name, power_check=power_check))
        self.must("n1", "rhapsody node standby n3")
        for name in "mariadb", "redis":
            self.follow(name, "Set up")
            # A rule stays when its node is removed.
            self.must("n1", f"rhapsody constraint location {name}-clone rule score=-INFINITY '#uname eq n3'")
        if not wait_until(lambda: self.holders("mariadb") and self.holders("redis"), LIMIT_S):
            raise LabError("MariaDB or Redis does not start")
        self.must("n1", "rhapsody node unstandby n2 n3")
        self.follow("postgres", "Set up")
        for name, check in ("shop", "url=http://127.0.0.1:8080/health"), ("worker", ""):
            self.must("n1", CREATE_UNIT.format(name=name, address=ADDRESSES[name], check=check))
        self.must("n1", "rhapsody constraint order shop then worker")
        self.must("n1", "rhapsody constraint order shop-check then worker kind=Optional symmetrical=false")
        self.must("client", f"setsid -f python3 {self.shared}/clients.py {self.shared} >{self.shared}/clients.log 2>&1")

    def follow(self, database: str, heading: str) -> None:
        for nodes, script in recipes.blocks(database, heading):
            # The cluster probes a database on every node, so all get its files.
            for node in NODES if tuple(nodes) == recipes.HOSTS[database] else nodes:
                self.must(node, script)

    def keep_logs(self) -> None:
        for node in NODES:
            run("cp", "-aT", self.disk(node) / "var/log", self.directory / node)
            (self.directory / f"{node}.journal").write_text(self.query(node, "journalctl -q -n 20000"))
        run("cp", self.shared / "record", *self.shared.glob("*.writes"), self.directory)

    def must(self, node: str, script: str, limit_s: float = LIMIT_S) -> str:
        """An administrator's commands, which go into the log."""
        began = time.strftime("%T")
        try:
            result = self.lab.shell(node, f"exec timeout {limit_s} bash -ec {shlex.quote(script)}", limit_s + 30)
        except subprocess.TimeoutExpired as error:
            raise Refused(f"{node}# {script.strip()}\nhas not ended") from error
        text = f"{node}# {script.strip()}\n{result.stdout}{result.stderr}".strip()
        self.note(f"(from {began}, exit {result.returncode}) {text}")
        if result.returncode != 0:
            raise Refused(f"{text}\nexit {result.returncode}")
        return result.stdout

    def attempt(self, node: str, script: str, limit_s: float = LIMIT_S) -> None:
        with suppress(Refused):
            self.must(node, script, limit_s)

    def cib(self, node: str) -> xml.Element | None:
        try:
            return xml.fromstring(self.query(node, "cibadmin -Q"))
        except xml.ParseError:
            return None

    def holders(self, service: str) -> list[str]:
        """The nodes whose kernel has the service's address. Reading that starts no process."""
        return [node for node in NODES if f"-- {ADDRESSES[service]}\n" in self.read(node, "proc/1/net/fib_trie")]

    def read(self, node: str, path: str) -> str:
        """A file of a node, which is empty if the node is off."""
        root = self.lab.root(node)
        try:
            return (root / path).read_text(errors="replace") if root else ""
        except OSError:
            return ""

    def lines(self, name: str) -> list[list[str]]:
        """The words of each complete line in a file of the clients or the services."""
        path = self.shared / name
        return [line.split() for line in path.read_text().split("\n")[:-1]] if path.exists() else []

    def contents(self, service: str) -> str:
        return self.lab.ok("client", f"python3 {self.shared}/clients.py {self.shared} {service}").strip()

    def silent_services(self, limit_s: float) -> list[str]:
        """Waits until each service has acknowledged further writes, and returns those that have not."""
        before = {name: len(self.lines(f"{name}.writes")) for name in ADDRESSES}

        def silent() -> list[str]:
            return [name for name, count in before.items() if len(self.lines(f"{name}.writes")) < count + 2]

        wait_until(lambda: not silent(), limit_s, 2)
        return silent()
