"""The rows of the table. Each one causes its faults and ends them; `play` does the rest."""

import time
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from ....lab import LabError, sleep, wait_until
from . import services
from .cluster import TOKEN_S, Cluster
from .services import ADDRESSES, DATABASES

# Longer than the agents' timeouts and `wal_sender_timeout`, which are 60 s.
DEAD_S = 80
# pgsql notices the loss of its replica after `wal_sender_timeout`. A monitor that then hangs takes its own timeout.
DEAD_BEYOND_A_MONITOR_S = 135


@dataclass
class Scene:
    cluster: Cluster
    primary: str
    began: float = field(default_factory=time.monotonic)
    # The nodes whose power the row itself has cut.
    cut: set[str] = field(default_factory=set)
    # The time that is no outage of a service, because a fault has outlasted its plan or the service was disabled.
    excused: dict[str, tuple[float, float]] = field(default_factory=dict)

    @property
    def replica(self) -> str:
        return "n2" if self.primary == "n1" else "n1"

    def sleep_until(self, seconds: float) -> None:
        sleep(max(0, self.began + seconds - time.monotonic()))

    def cut_power(self, node: str, board: str = "") -> None:
        if board:
            (self.cluster.shared / f"{node}.{board}").touch()
        self.cut.add(node)
        self.cluster.do("crash", node)

    def repair_board(self, node: str, at_s: float) -> None:
        """The board returns just after an attempt has failed. Otherwise the outage would depend on when the next is due."""
        self.sleep_until(at_s)
        planned, calls = time.monotonic(), partial(self.cluster.lines, f"{node}.calls")
        if not calls():
            raise LabError(f"nobody has tried to fence {node}")
        # An attempt can have two calls, and without a delay the next attempt follows at once.
        for _ in range(2):
            failures = calls().count(["failed"])
            wait_until(lambda failures=failures: calls().count(["failed"]) > failures, 60, 0.1)
            if not wait_until(lambda: calls()[-1] == ["began"], 3, 0.1):
                break
        self.cluster.note(f"the board of {node} works again")
        (self.cluster.shared / f"{node}.dead").unlink()
        self.excused = dict.fromkeys(ADDRESSES, (planned, time.monotonic()))

    def history_has(self, node: str, result: str) -> bool:
        survivor = self.cluster.powered()[0]
        return f"of {node} {result}" in (self.cluster.query(survivor, "rhapsody stonith history") or "")

    def await_fencing(self, node: str) -> None:
        self.cluster.wait_for(f"the fencing of {node}", lambda: self.history_has(node, "successful"))

    def lose_replica_and_board(self) -> None:
        self.cut_power(self.replica, "dead")
        self.sleep_until(55)
        self.cluster.wait_for("a failed fencing", lambda: self.history_has(self.replica, "failed"))


def dead_board(victim: str, seconds: float, scene: Scene) -> None:
    node = getattr(scene, victim)
    scene.cut_power(node, "dead")
    scene.repair_board(node, seconds)
    scene.await_fencing(node)


def slow_board(victim: str, scene: Scene) -> None:
    node = getattr(scene, victim)
    scene.cut_power(node, "slow")
    scene.await_fencing(node)
    (scene.cluster.shared / f"{node}.slow").unlink()


def refresh(scene: Scene) -> None:
    cluster = scene.cluster
    scene.lose_replica_and_board()
    cluster.on_each(DATABASES, lambda name: cluster.must(scene.primary, f"rhapsody resource refresh {name}"))
    scene.sleep_until(90)
    # Pacemaker stops an address by chance, so its result would excuse too much.
    if cluster.engine == "embedded" and (stopped := [name for name in DATABASES if not cluster.holders(name)]):
        raise LabError(f"the refresh has stopped the address of {', '.join(stopped)}")
    scene.repair_board(scene.replica, 90)
    scene.await_fencing(scene.replica)


def disable(scene: Scene) -> None:
    cluster = scene.cluster
    scene.lose_replica_and_board()
    disabled = time.monotonic()
    cluster.must(scene.primary, "rhapsody resource disable site --force")
    # Pacemaker can take one attempt to fence for each resource that it stops.
    if not wait_until(lambda: cluster.silent_services(4, ["web"]), 120):
        raise LabError("the disabled site does not stop")
    scene.repair_board(scene.replica, DEAD_S)
    scene.await_fencing(scene.replica)
    if not cluster.silent_services(10, ["web"]):
        raise LabError("the fencing has undone the change")
    scene.excused["web"] = disabled, time.monotonic()
    cluster.must(scene.primary, "rhapsody resource enable site")


def split(scene: Scene) -> None:
    cluster = scene.cluster
    cluster.do("partition", "n1", "/", "n2")
    cluster.wait_for("the end of the fence race", lambda: len(cluster.powered()) < 2, 0.5)
    if cluster.powered() != [scene.primary]:
        raise LabError("the primary has lost the fence race")
    scene.await_fencing(scene.replica)
    cluster.do("heal")


def survivor_cut(scene: Scene) -> None:
    """Nobody is fenced, and only the primary's disk knows that the replica of pgsql is stale."""
    cluster = scene.cluster
    # MariaDB's agent gives both nodes the same score after such a start, and the order of their status decides.
    # Its recipe leaves that choice to the administrator.
    rule = f"role=Promoted score=1 '#uname eq {scene.primary}'"
    cluster.must(scene.primary, f"rhapsody constraint location mariadb-clone rule {rule}")
    scene.cut_power(scene.replica, "dead")
    scene.sleep_until(DEAD_S)
    if silent := cluster.silent_services(60):
        raise LabError(f"the survivor does not commit alone: {', '.join(silent)}")
    scene.cut_power(scene.primary)
    (cluster.shared / f"{scene.replica}.dead").unlink()
    for node, lead_s in (scene.replica, 25), (scene.primary, 0):
        cluster.boot(node)
        # PAF cannot stop a server that has crashed, and would have its node fenced.
        cluster.must(node, "pg_ctlcluster 15 paf start; pg_ctlcluster 15 paf stop; rhapsody cluster start")
        sleep(lead_s)
    # The lock file keeps the last primary from starting. Meanwhile the stale replica has its chance to be promoted.
    has_failed = "crm_mon -1 | grep -E 'pgsql.* start on .*data may be inconsistent'"
    cluster.wait_for("the start of pgsql to fail", lambda: cluster.query(scene.primary, has_failed))
    if not wait_until(lambda: cluster.holders("pgsql"), 30):
        for nodes, script in services.blocks("pgsql", "Start the last primary", cluster.nodes, {"n1": scene.primary}):
            cluster.run_block(nodes, script)


def common_pause(scene: Scene) -> None:
    """It outlasts `token` and `consensus`, but not the timeout of a monitor that it interrupts."""
    cluster = scene.cluster
    cluster.on_each(cluster.nodes, partial(cluster.do, "pause"))
    sleep(2.2 * TOKEN_S + 0.5)

    def resume(node: str) -> None:
        sleep(3 if node == scene.primary else 0)
        if cluster.lab.is_on(node):
            cluster.do("resume", node)

    cluster.on_each(cluster.nodes, resume)
    # Any fencing would come within this time, also with the recipes' delays.
    wait_until(lambda: len(cluster.powered()) < len(cluster.nodes), 45)


def full_run(scene: Scene) -> None:
    """The site has to move to a node whose /run is full."""
    cluster = scene.cluster
    # These agents keep files in /run, and fail without them on both engines.
    for clone in "mariadb-clone", "paf-clone":
        cluster.must(scene.primary, f"rhapsody resource ban {clone} {scene.replica} --wait")
    cluster.must(scene.replica, "mount -o remount,size=64M /run; cat /dev/zero 2>&1 >/run/filler | grep 'No space'")
    cluster.must(scene.primary, f"rhapsody resource ban site {scene.primary}")
    # IPaddr2 cannot announce the address without a file in /run.
    wait_until(lambda: cluster.holders("web") == [scene.replica], 30, 0.1)
    cluster.must("client", "ip neighbour flush all")
    sleep(30)
    cluster.must(scene.replica, "rm /run/filler")
    cluster.silent_services(30)
    cluster.must(scene.primary, "for it in site mariadb-clone paf-clone; do rhapsody resource clear $it; done")


@dataclass(frozen=True)
class Row:
    nodes: int
    # The node that has all services at first. With two nodes, the devices' delay favours n1.
    primary: str
    faults: Callable[[Scene], None]


# The script `run` reads the names from these lines.
ROWS = {
    "replica-dead-board": Row(2, "n1", partial(dead_board, "replica", DEAD_BEYOND_A_MONITOR_S)),
    "replica-slow-board": Row(2, "n2", partial(slow_board, "replica")),
    "primary-dead-board": Row(2, "n2", partial(dead_board, "primary", DEAD_S)),
    "primary-slow-board": Row(2, "n1", partial(slow_board, "primary")),
    "trio-replica-dead-board": Row(3, "n1", partial(dead_board, "replica", DEAD_S)),
    "trio-replica-slow-board": Row(3, "n1", partial(slow_board, "replica")),
    "trio-primary-dead-board": Row(3, "n1", partial(dead_board, "primary", DEAD_S)),
    "trio-primary-slow-board": Row(3, "n1", partial(slow_board, "primary")),
    "refresh": Row(2, "n1", refresh),
    "disable": Row(2, "n2", disable),
    "split-primary-n1": Row(2, "n1", split),
    "split-primary-n2": Row(2, "n2", split),
    # n1 wins a tie, so it is the one with the old data.
    "survivor-cut": Row(2, "n2", survivor_cut),
    "pause": Row(2, "n1", common_pause),
    "trio-pause": Row(3, "n1", common_pause),
    "full-run": Row(2, "n1", full_run),
}
