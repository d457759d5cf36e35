"""What the manual tells an administrator to do after a failure, with its commands."""

import re
import time
from contextlib import suppress

from ....lab import sleep
from ..installed.cluster import SHARED
from . import recipes
from .clients import ADDRESSES
from .cluster import NODES, EnduringCluster, Refused, Violation
from .work import join

LIMIT_S = 600
# A replica that has not attached within that time needs a new copy of the data.
ATTACH_S = 90
DATA = "/var/lib/postgresql/15/shop"
FOLLOWS = {
    "postgres": "cd /; runuser -u postgres -- /usr/lib/postgresql/15/bin/psql -p 5440 -XAtc "
    "'SELECT status FROM pg_stat_wal_receiver' | grep -x streaming",
    "mariadb": "mariadb -e 'SHOW SLAVE STATUS\\G' | grep -cE 'Slave_(IO|SQL)_Running: Yes' | grep -x 2",
    "redis": "REDISCLI_AUTH=change-me redis-cli info replication | grep master_link_status:up",
}


def repair(cluster: EnduringCluster, after_fault: bool) -> None:
    """Without a fault there is nothing to repair but a failed monitor, which the MariaDB recipe explains."""
    began, problems = time.monotonic(), list[str]()
    first_seen: dict[tuple[str, str], float] = {}
    while time.monotonic() < began + LIMIT_S:
        if after_fault:
            bring_back_nodes(cluster)
            end_planned_work(cluster)
        clean_up(cluster)
        detached = detached_replicas(cluster)
        first_seen = {replica: first_seen.get(replica, time.monotonic()) for replica in detached}
        for (database, node), since in list(first_seen.items()):
            if after_fault and time.monotonic() > since + ATTACH_S and cluster.holders(database):
                copy_data(cluster, database, node)
                del first_seen[database, node]
        problems = [f"{database} on {node} follows no primary" for database, node in detached]
        problems += [f"{name} takes no writes" for name in cluster.silent_services(10)]
        problems += unsettled(cluster)
        if not problems:
            return
        cluster.note(f"waiting: {'; '.join(problems)}")
        sleep(10)
    raise Violation(f"after the repairs, {'; '.join(problems)}")


def has_crashed_primary(cluster: EnduringCluster, node: str) -> bool:
    return "in production" in cluster.query(node, f"/usr/lib/postgresql/15/bin/pg_controldata {DATA}")


def copy_postgres(cluster: EnduringCluster, node: str) -> None:
    for _, script in recipes.blocks("postgres", "Rejoin"):
        cluster.attempt(node, f"rm -rf {DATA}.old; mkdir -p {DATA}\n{script}")


def copy_data(cluster: EnduringCluster, database: str, node: str) -> None:
    if database == "postgres":
        cluster.attempt(node, "rhapsody cluster stop --force")
        copy_postgres(cluster, node)
    elif database == "mariadb":
        dump, load = recipes.mariadb_copy(SHARED)
        for primary in cluster.holders(database):
            with suppress(Refused):
                cluster.must(primary, dump)
                cluster.must(node, load)


def bring_back_nodes(cluster: EnduringCluster) -> None:
    if len(cluster.powered()) < len(NODES):
        # The failover is the cluster's business, so the node stays off until that is over.
        cluster.silent_services(60)
    for node in NODES:
        cluster.boot(node)
    stopped = [node for node in NODES if cluster.cib(node) is None]
    running = [node for node in NODES if node not in stopped]
    for node in stopped:
        confs = [cluster.read(name, "etc/corosync/corosync.conf") for name in (node, *running)]
        is_member = all(f"name: {node}" in conf for conf in confs)
        if running and not is_member:
            cluster.attempt(node, "rhapsody cluster destroy --yes")
        if has_crashed_primary(cluster, node) and cluster.holders("postgres"):
            copy_postgres(cluster, node)
        if running and not is_member:
            finish_changes(cluster, running[0])
            with suppress(Refused):
                join(cluster, node, running[0])
        else:
            cluster.attempt(node, "rhapsody cluster start --wait=60")


def finish_changes(cluster: EnduringCluster, node: str) -> None:
    """The status names the command for each change that was interrupted."""
    for command in re.findall(r"is not finished.*?; run '(rhapsody [^']+)'", cluster.query(node, "rhapsody status")):
        if not command.startswith(f"rhapsody cluster node remove {node}"):
            cluster.attempt(node, command + " --yes --force" * (" copy " in command))


def end_planned_work(cluster: EnduringCluster) -> None:
    for node in NODES:
        finish_changes(cluster, node)
    status = cluster.query("n1", "rhapsody status")
    if "Rolling reboot" in status:
        cluster.attempt("n1", "rhapsody cluster reboot cancel")
    if "rehearse --end" in status:
        cluster.attempt("n1", "rhapsody cluster rehearse --end")
    for command in set(re.findall(r"rhapsody cluster disable n\d --wait", status)):
        cluster.attempt("n1", f"{command}=90")
    for node in sorted(set(re.findall(r"rhapsody node return (n\d)", status))):
        clean_up(cluster)
        cluster.attempt("n1", f"rhapsody node return {node} --wait=90")


def clean_up(cluster: EnduringCluster) -> None:
    if "Failed Resource Actions" in cluster.query("n1", "rhapsody status"):
        cluster.attempt("n1", "rhapsody status wait 120; rhapsody status; rhapsody resource cleanup")


def detached_replicas(cluster: EnduringCluster) -> list[tuple[str, str]]:
    """A second primary is among them, since it follows none."""
    pairs = [(name, node) for name, hosts in recipes.HOSTS.items() for node in hosts]
    return [
        (name, node)
        for name, node in pairs
        if node not in cluster.holders(name) and not cluster.query(node, FOLLOWS[name])
    ]


def unsettled(cluster: EnduringCluster) -> list[str]:
    status = cluster.query("n1", "rhapsody status wait 10 >/dev/null; rhapsody status")
    problems = [f"{name} has no address" for name in ADDRESSES if not cluster.holders(name)]
    if "Online: [ n1 n2 n3 ]" not in status:
        problems.append("the cluster is not idle with all nodes online")
    return problems + re.findall(
        r".*(?:is not finished|node return|[Rr]olling reboot|[Rr]ehearsal|Failed Resource).*", status
    )
