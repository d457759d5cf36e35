"""The faults. Each function takes the node of the step and the step, and returns when the fault has ended."""

import errno
import time
from collections.abc import Callable

from ....lab import sleep, wait_until
from .. import events
from ..scenario import Step
from .cluster import DISK_MB, EnduringCluster

Event = Callable[[EnduringCluster, str, Step], None]
KILL = {
    "postgres": "kill -KILL $(head -n 1 /var/lib/postgresql/15/shop/postmaster.pid)",
    "mariadb": "kill -KILL $(cat /run/mysqld/mysqld.pid)",
    "redis": "kill -KILL $(cat /run/redis/redis-server.pid)",
}


def of_twin(event: str) -> Event:
    return lambda cluster, node, step: events.EVENTS[event](cluster, node, step.argument)


def database_crash(cluster: EnduringCluster, node: str, step: Step) -> None:
    cluster.must(node, KILL[str(step.target)])
    sleep(15)


def slow_recovery(cluster: EnduringCluster, node: str, step: Step) -> None:
    """The next start takes the marker away."""
    with cluster.services.during("dirty", str(step.target)):
        cluster.must(node, f"systemctl kill -s KILL {step.target}")
        wait_until(lambda: not cluster.services.fault("dirty", str(step.target)).exists(), 90)
    cluster.silent_services(120)


def backend_outage(cluster: EnduringCluster, _node: str, step: Step) -> None:
    """It comes and goes. Each outage is long enough to fail the check."""
    for _ in range(int(step.argument)):
        with cluster.services.during("no-backend", "shop"):
            sleep(40)
        sleep(15)


def full_disk(cluster: EnduringCluster, node: str, step: Step) -> None:
    """It takes whatever room becomes free."""
    filler, end = cluster.disk(node) / "filler", time.monotonic() + float(step.argument)
    try:
        with filler.open("wb", buffering=0) as file:
            while time.monotonic() < end and file.tell() <= DISK_MB << 20:
                try:
                    file.write(bytes(1 << 20))
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    sleep(0.5)
    finally:
        filler.unlink()


def killed_pcsd(cluster: EnduringCluster, node: str, _step: Step) -> None:
    cluster.must(node, "systemctl kill --kill-whom=main -s KILL rhapsody-pcsd")
    sleep(5)


FAULTS: dict[str, Event] = {
    "power-cut": of_twin("crash"),
    "pause": of_twin("pause"),
    "freeze": of_twin("freeze"),
    "split": of_twin("isolate"),
    "database-crash": database_crash,
    "slow-recovery": slow_recovery,
    "backend-outage": backend_outage,
    "full-disk": full_disk,
    "killed-pcsd": killed_pcsd,
}
