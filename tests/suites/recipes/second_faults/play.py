"""Puts a cluster through one row, brings its nodes back, and measures what that has cost."""

import time

from ....lab import LabError, wait_until
from .cluster import Cluster
from .judge import Cost, Result, is_failed_action, outage_s
from .rows import Row, Scene
from .services import ADDRESSES
from .watch import Watch

RETURN_S = 120
# MariaDB can stall new clients if its replica is back within a minute.
AWAY_S = 60
WARNING_ENDS_S = 45


def await_writes(cluster: Cluster) -> None:
    cluster.note("waiting for writes")
    if silent := cluster.silent_services(RETURN_S):
        raise LabError(f"no write succeeds: {', '.join(silent)}")


def bring_back(scene: Scene) -> None:
    cluster = scene.cluster
    for node in sorted(set(cluster.nodes) - set(cluster.powered())):
        scene.sleep_until(AWAY_S)
        cluster.rejoin(node, was_primary=node == scene.primary)

    def is_redundant() -> bool:
        unready = cluster.unready_replicas()
        if f"mariadb on {scene.primary}" in unready:
            cluster.copy_mariadb_if_needed(scene.primary)
        return not unready

    cluster.note("waiting for the replicas")
    if not wait_until(is_redundant, RETURN_S, 3):
        raise LabError(f"these replicas do not return: {', '.join(cluster.unready_replicas())}")


def play(cluster: Cluster, row: Row) -> Result:
    cluster.set_up(row.primary)
    await_writes(cluster)
    known = cluster.problems()
    cluster.note(f"the row begins, with these problems: {known}")
    scene = Scene(cluster, row.primary)
    with Watch(cluster) as watch:
        row.faults(scene)
        await_writes(cluster)
        fenced = sorted(set(cluster.nodes) - set(cluster.powered()) - scene.cut)
        bring_back(scene)
        await_writes(cluster)
    ended = time.monotonic()

    def cost(name: str) -> Cost:
        writes = cluster.writes(name)
        times = [scene.began, *(at for at in writes.values() if scene.began < at < ended), ended]
        had_two_primaries = bool(cluster.lines(f"{name}.twice"))
        return Cost(
            outage_s=outage_s(times, scene.excused.get(name, (0, 0))),
            lost=len(writes.keys() - cluster.stored(name)),
            ran_twice=had_two_primaries or name in watch.twice,
            stops=watch.stops[name],
        )

    costs = {name: cost(name) for name in ADDRESSES}
    wait_until(lambda: all(map(is_failed_action, cluster.problems().keys() - known.keys())), WARNING_ENDS_S, 5)
    problems = cluster.problems()
    cluster.note(f"the row has ended; began {scene.began}, excused {scene.excused}, problems: {problems}")
    return Result(costs, fenced, sorted(problems.keys() - known.keys()))
