"""What a step does to a cluster. Each function takes the node of the step and its argument."""

import fcntl
import os
import xml.etree.ElementTree as xml
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from threading import Timer

from ...lab import LabError, checked, sleep, wait_until
from .cluster import Cluster
from .scenario import MONITOR_INTERVAL_S, TOKEN_S, WATCHDOG_S

# By then both engines have noticed a silent node, and have fenced it if they can.
DETECTION_S = 3 * TOKEN_S
FENCING_S = 10 * TOKEN_S
FIFREEZE, FITHAW, LOOP_MAJOR = 0xC0045877, 0xC0045878, 7


def configure(cluster: Cluster, _node: str, _argument: str) -> None:
    for constraint in xml.fromstring(cluster.scenario.configuration).iter("rsc_ticket"):
        cluster.command(f"crm_ticket -t {constraint.get('ticket')} --grant --force")
    cluster.command('cibadmin --replace -o configuration -x "$RUN/configuration.xml"')


def command(cluster: Cluster, node: str, template: str) -> None:
    nodes = cluster.scenario.nodes
    cluster.command(template.format(node=node, other=nodes[nodes.index(node) - 1]))


def monitor(cluster: Cluster, _node: str, _argument: str) -> None:
    wait_until(lambda: not cluster.services.awaits_monitor(), 4 * MONITOR_INTERVAL_S)


def cleanup(cluster: Cluster, _node: str, _argument: str) -> None:
    cluster.services.disarm("lasting")
    cluster.command("crm_resource --cleanup")


def crash(cluster: Cluster, node: str, _argument: str) -> None:
    cluster.lab.do("crash", node)
    sleep(2 * TOKEN_S)


def shutdown(cluster: Cluster, node: str, _argument: str) -> None:
    if node in cluster.members():
        cluster.stop(node)


def rejoin(cluster: Cluster, _node: str, _argument: str) -> None:
    """One node at a time, or the order of their arrival would decide the placement."""
    for index, node in enumerate(sorted(set(cluster.scenario.nodes) - set(cluster.members()))):
        if index:
            cluster.settle()
        cluster.start(node)


def restart(cluster: Cluster, node: str, argument: str) -> None:
    shutdown(cluster, node, argument)
    cluster.settle()
    cluster.start(node)


def await_fencing(cluster: Cluster) -> None:
    members = cluster.members()
    wait_until(
        lambda: cluster.members() != members,
        FENCING_S + WATCHDOG_S[cluster.scenario.fencing] if len(members) > 1 else 0,
    )


def isolate(cluster: Cluster, node: str, _argument: str) -> None:
    if node in cluster.members():
        cluster.lab.do("partition", node, "/", ",".join(other for other in cluster.scenario.nodes if other != node))
        await_fencing(cluster)
        cluster.lab.do("heal")


@contextmanager
def paused(cluster: Cluster, node: str) -> Iterator[None]:
    cluster.lab.do("pause", node)
    yield
    try:
        cluster.lab.do("resume", node)
    except LabError:
        if cluster.lab.is_on(node):
            raise


def freeze(cluster: Cluster, node: str, _argument: str) -> None:
    if node in cluster.members():
        with paused(cluster, node):
            await_fencing(cluster)


def pause(cluster: Cluster, node: str, seconds: str) -> None:
    if node in cluster.members():
        with paused(cluster, node):
            sleep(float(seconds))
        sleep(DETECTION_S - float(seconds))


def carrier_loss(cluster: Cluster, node: str, seconds: str) -> None:
    cluster.lab.do("link", node, "down")
    sleep(float(seconds))
    cluster.lab.do("link", node, "up")
    sleep(DETECTION_S - float(seconds))


def witness_outage(cluster: Cluster, _node: str, seconds: str) -> None:
    cluster.lab.do("partition", cluster.scenario.witness, "/", ",".join(cluster.scenario.nodes))
    sleep(float(seconds))
    cluster.lab.do("heal")
    # The clients back off between their attempts to connect.
    sleep(2 * DETECTION_S)


def sbd_disk_outage(cluster: Cluster, _node: str, seconds: str) -> None:
    with cluster.disks["sbd"].away():
        sleep(float(seconds))


@contextmanager
def narrow_links(cluster: Cluster, _node: str, rate: str) -> Iterator[None]:
    for node in cluster.powered():
        checked(cluster.shell(node, f"tc qdisc replace dev eth0 root tbf rate {rate} burst 8k latency 200ms"))
    yield
    for node in cluster.powered():
        cluster.shell(node, "tc qdisc del dev eth0 root")


@contextmanager
def stalled_disks(cluster: Cluster, nodes: Sequence[str], seconds: str) -> Iterator[None]:
    with ExitStack() as frozen:
        for root in filter(None, map(cluster.lab.root, nodes)):
            disk = os.open(root / "var/log", os.O_RDONLY)
            frozen.callback(os.close, disk)
            device = os.fstat(disk).st_dev
            if os.major(device) != LOOP_MAJOR or device == cluster.directory.stat().st_dev:
                raise LabError("a node has no disk of its own to freeze")
            fcntl.ioctl(disk, FIFREEZE)
            frozen.callback(fcntl.ioctl, disk, FITHAW)
        thaw = Timer(float(seconds), frozen.close)
        thaw.start()
        try:
            yield
        finally:
            thaw.join()


EVENTS: dict[str, Callable[[Cluster, str, str], None]] = {
    "configure": configure,
    "command": command,
    "monitor": monitor,
    "cleanup": cleanup,
    "crash": crash,
    "shutdown": shutdown,
    "rejoin": rejoin,
    "restart": restart,
    "isolate": isolate,
    "freeze": freeze,
    "pause": pause,
    "carrier-loss": carrier_loss,
    "witness-outage": witness_outage,
    "sbd-disk-outage": sbd_disk_outage,
}
CONDITIONS: dict[str, Callable[[Cluster, str, str], AbstractContextManager[None]]] = {
    "narrow-links": narrow_links,
    "disk-stalls": lambda cluster, node, seconds: stalled_disks(cluster, [node], seconds),
    "all-disks-stall": lambda cluster, _node, seconds: stalled_disks(cluster, cluster.scenario.nodes, seconds),
}
