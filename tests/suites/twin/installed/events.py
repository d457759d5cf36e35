"""What a step does to a cluster. Each function takes the node of the step and the step."""

import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager

from ....lab import TooBusy, sleep, wait_until
from ..events import await_fencing, paused
from ..scenario import Step
from .cluster import SHARED, InstalledCluster
from .scenario import BACKEND_OUTAGE_S

# By then both stacks have given up a silent node.
DETECTION_S = 9
# A longer silence comes too close to the 6.6 s of Corosync's defaults.
SILENCE_MAX_S = 5.5


def configure(cluster: InstalledCluster, _node: str, _step: Step) -> None:
    """A merge keeps whatever `cluster setup` has put into the CIB."""
    cluster.command(f"cibadmin --modify -o configuration -x {SHARED}/configuration.xml")


def runs(cluster: InstalledCluster, node: str, step: Step) -> bool:
    return str(step.target) in cluster.services.roles([node])


def kill(cluster: InstalledCluster, node: str, step: Step) -> None:
    if runs(cluster, node, step):
        with cluster.services.during("crash", str(step.target), node):
            wait_until(lambda: not cluster.services.fault("crash", str(step.target), node).exists(), 10)


def hang(cluster: InstalledCluster, node: str, step: Step) -> None:
    """The monitor gets no answer, and the process ignores SIGTERM."""
    if runs(cluster, node, step):
        fault = cluster.services.fault("hung", str(step.target), node)
        fault.touch()
        wait_until(lambda: not fault.exists(), 60)


def move(cluster: InstalledCluster, node: str, step: Step) -> None:
    cluster.command(f"crm_resource --ban -r {step.argument} -N {node}")


def hang_and_move(cluster: InstalledCluster, node: str, step: Step) -> None:
    """systemd has to kill the unit."""
    cluster.services.fault("hung", str(step.target), node).touch()
    move(cluster, node, step)


def start_waits(cluster: InstalledCluster, node: str, step: Step) -> None:
    with cluster.services.during("start-waits", str(step.target)):
        kill(cluster, node, step)
        sleep(10)


def backend_outage(cluster: InstalledCluster, _node: str, step: Step) -> None:
    with cluster.services.during("no-backend", str(step.target)):
        sleep(BACKEND_OUTAGE_S)


def break_node(cluster: InstalledCluster, node: str, _step: Step) -> None:
    """Both units of the group crash, and never start on this node again."""
    for name in "app", "db":
        cluster.services.fault("broken", name, node).touch()


@contextmanager
def short_silence() -> Iterator[None]:
    began = time.monotonic()
    yield
    length = time.monotonic() - began
    if length > SILENCE_MAX_S:
        raise TooBusy(f"the machine is too busy: a short fault took {length:.1f} s")
    sleep(DETECTION_S - length)


def pause(cluster: InstalledCluster, node: str, step: Step) -> None:
    if node in cluster.members():
        # To resume takes as long as to pause, so the time counts from before the command.
        end = time.monotonic() + float(step.argument)
        with short_silence(), cluster.services.during("paused", node), paused(cluster, node):
            sleep(end - time.monotonic())


def migrate(cluster: InstalledCluster, node: str, step: Step) -> None:
    """The device asks the guest's former host until the operator has corrected it."""
    with cluster.services.during("migrated", node):
        pause(cluster, node, step)


def unplug(cluster: InstalledCluster, node: str, seconds: float) -> None:
    end = time.monotonic() + seconds
    cluster.lab.do("link", node, "down")
    sleep(end - time.monotonic())
    cluster.lab.do("link", node, "up")


def carrier_loss(cluster: InstalledCluster, node: str, step: Step) -> None:
    with short_silence():
        unplug(cluster, node, float(step.argument))


def carrier_flaps(cluster: InstalledCluster, node: str, _step: Step) -> None:
    with short_silence():
        for gap_s in 0, 0.3, 0.3:
            sleep(gap_s)
            unplug(cluster, node, 0.3)


def crash(cluster: InstalledCluster, node: str, _step: Step) -> None:
    cluster.lab.do("crash", node)


def freeze(cluster: InstalledCluster, node: str, _step: Step) -> None:
    if node in cluster.members():
        with cluster.services.during("paused", node), paused(cluster, node):
            await_fencing(cluster)


def edit(cluster: InstalledCluster, _node: str, _step: Step) -> None:
    sleep(3)


@contextmanager
def maintenance(cluster: InstalledCluster, step: Step) -> Iterator[None]:
    """The operator edits the configuration file of the service meanwhile."""
    cluster.command("crm_attribute -n maintenance-mode -v true")
    cluster.settle()
    with cluster.services.during("edited", str(step.target)):
        yield
    cluster.command("crm_attribute -n maintenance-mode -v false")


EVENTS: dict[str, Callable[[InstalledCluster, str, Step], None]] = {
    "configure": configure,
    "kill": kill,
    "hang": hang,
    "move": move,
    "hang-and-move": hang_and_move,
    "start-waits": start_waits,
    "backend-outage": backend_outage,
    "break-node": break_node,
    "pause": pause,
    "migrate": migrate,
    "carrier-loss": carrier_loss,
    "carrier-flaps": carrier_flaps,
    "crash": crash,
    "freeze": freeze,
    "edit-in-maintenance": edit,
}
# What holds around an event and the extra operation of its step.
SURROUNDINGS: dict[str, Callable[[InstalledCluster, Step], AbstractContextManager[None]]] = {
    "edit-in-maintenance": maintenance
}
