"""An administrator's work. Each function holds the success of its commands against what can be seen from outside."""

import json
import shlex

from ....lab import address, sleep, wait_until
from ..scenario import Step
from .clients import ADDRESSES
from .cluster import NODES, EnduringCluster, Refused, Violation
from .faults import Event

WATCH = "--watch 15s"
# A client needs that long to give up a connection and to write on a new one.
RECONNECT_S = 30
KEY = "sha256sum /etc/corosync/authkey"
UNIT = "/etc/systemd/system/worker.service"
LOGFILE = "/var/log/corosync/corosync.log"


def other(node: str) -> str:
    return NODES[NODES.index(node) - 1]


def claim(holds: object, contradiction: str) -> None:
    if not holds:
        raise Violation(f"a command has reported success, but {contradiction}")


def claim_service(cluster: EnduringCluster, after: str) -> None:
    if not cluster.is_disturbed:
        silent = cluster.silent_services(RECONNECT_S)
        claim(not silent, f"after {after} there are no writes to {', '.join(silent)}")


def claim_empty(cluster: EnduringCluster, node: str) -> None:
    left = [name for name in ADDRESSES if node in cluster.holders(name)]
    claim(not left, f"{node} still has the address of {', '.join(left)}")


def drain(cluster: EnduringCluster, node: str, _step: Step) -> None:
    cluster.must(other(node), f"rhapsody node drain {node} {WATCH} --wait=200")
    claim_empty(cluster, node)
    claim_service(cluster, "the drain")
    cluster.must(other(node), f"rhapsody node return {node} --wait=200")
    claim_service(cluster, "the return")


def rolling_reboot(cluster: EnduringCluster, node: str, _step: Step) -> None:
    boots = {name: cluster.lab.root(name) for name in NODES}
    # The command ends with the reboot of its own node, and the nodes go on.
    cluster.attempt(node, f"rhapsody cluster reboot --yes {WATCH} --wait=240", 1200)
    if cluster.lab.root(node) == boots[node] and not wait_until(lambda: cluster.lab.root(node) != boots[node], 60):
        raise Refused(f"the rolling reboot has ended before that of {node}")
    status = ""

    def has_ended() -> bool:
        nonlocal status
        statuses = (cluster.query(name, "rhapsody cluster reboot status") for name in cluster.powered())
        status = next(filter(None, statuses), "")
        return any(word in status for word in ("finished", "stopped", "No rolling"))

    wait_until(has_ended, 300 if cluster.is_disturbed else 1200, 10)
    if "finished" not in status:
        raise Refused(f"the rolling reboot has not finished: {status}")
    # After a fault, the status may be that of an earlier round.
    if not cluster.is_disturbed:
        claim(all(cluster.lab.root(name) != boot for name, boot in boots.items()), "a node has not rebooted")
    claim_service(cluster, "the rolling reboot")


def rehearsal(cluster: EnduringCluster, node: str, step: Step) -> None:
    name = str(step.target)
    resource = name if name in ("shop", "worker") else f"{name}-clone"
    cluster.must(other(node), f"rhapsody cluster rehearse {resource} --yes {WATCH}", 900)
    claim(cluster.is_disturbed or cluster.holders(name) == [node], f"{name} is not back on {node}")
    claim_service(cluster, "the rehearsal")


def timed_standby(cluster: EnduringCluster, node: str, _step: Step) -> None:
    cluster.must(other(node), f"rhapsody node standby {node} --reason endurance --until 60s")
    sleep(60)
    query = f"crm_attribute -N {node} -n standby -G -q -d off"
    has_ended = wait_until(lambda: cluster.query(other(node), query).strip() != "on", 60, 5)
    claim(has_ended or cluster.is_disturbed, f"the standby of {node} has not ended")


def copy(cluster: EnduringCluster, node: str, step: Step) -> None:
    """Changes the unit where it runs, copies it, and moves the service to a node that has got the copy."""
    version = f"version-{step.argument}"
    cluster.must(node, f"sed -i 's/version-.*/{version}/' {UNIT}; systemctl daemon-reload")
    cluster.must(node, f"rhapsody cluster copy {UNIT} --yes --force")
    copies = [cluster.read(name, UNIT[1:]) for name in NODES]
    claim(all(version in text for text in copies if text), "a node lacks the copy")
    cluster.must(node, f"rhapsody resource move worker {other(node)} --wait=200")
    claim_service(cluster, "the move")
    claim(cluster.is_disturbed or cluster.contents("worker") == version, "the spare has started the old unit")


def new_key(cluster: EnduringCluster, node: str, _step: Step) -> None:
    old = cluster.query(node, KEY)
    cluster.must(node, "rhapsody cluster authkey corosync")
    keys = {cluster.query(name, KEY) for name in NODES} - {""}
    claim(cluster.is_disturbed or (len(keys) == 1 and old not in keys), "a node lacks the new key")
    claim_service(cluster, "the change of the key")


def join(cluster: EnduringCluster, node: str, member: str) -> None:
    token = cluster.must(member, f"rhapsody cluster join-token create {node}")
    try:
        cluster.must(node, f"echo {shlex.quote(token)} | rhapsody cluster join")
    finally:
        # The recipes' clusters do not start at boot.
        cluster.attempt(node, "rhapsody cluster disable")


def removal_and_join(cluster: EnduringCluster, node: str, _step: Step) -> None:
    cluster.must(other(node), f"rhapsody cluster node remove {node}")
    claim_empty(cluster, node)
    # A removal does not wait for the services to start elsewhere.
    cluster.silent_services(90)
    join(cluster, node, other(node))


def api(cluster: EnduringCluster, node: str, token: str, path: str, options: str = "") -> str:
    """The HTTP status, which is 000 without an answer."""
    curl = f"curl -sk --noproxy '*' -m 60 -o /dev/null -w '%{{http_code}}' --oauth2-bearer {token}"
    return cluster.lab.shell("client", f"{curl} {options} https://{address(node)}:2224/v1/{path}").stdout


def new_token(cluster: EnduringCluster, node: str, name: str) -> str:
    token = cluster.must(node, f"rhapsody token create {name} scope=write").split()[-1]
    cluster.tokens[token] = True
    return token


def tokens(cluster: EnduringCluster, node: str, step: Step) -> None:
    """The audit tries them on every node."""
    for count in range(3):
        name = f"job-{step.argument}-{count}"
        token = new_token(cluster, node, name)
        sleep(5)
        # A revocation that fails may or may not have happened.
        del cluster.tokens[token]
        cluster.must(other(node), f"rhapsody token revoke {name}")
        cluster.tokens[token] = False
        claim(api(cluster, other(node), token, "nodes") != "200", "a revoked token is accepted")


def api_changes(cluster: EnduringCluster, node: str, step: Step) -> None:
    """Changes one attribute through each node. The audit looks for the last acknowledged values."""
    token, failed = new_token(cluster, node, f"api-{step.argument}"), []
    for count, name in enumerate(NODES * 4):
        attribute, value = f"changed-through-{name}", f"{step.argument}-{count}"
        body = shlex.quote(json.dumps({"meta": {attribute: value}}))
        cluster.changes.pop(attribute, None)
        status = api(
            cluster, name, token, "resources/shop-unit", f"-X PATCH -H 'Idempotency-Key: {value}' --json {body}"
        )
        if status == "200":
            cluster.changes[attribute] = value
        else:
            failed.append(f"{name}: {status}")
        sleep(2)
    if failed:
        raise Refused(f"changes through the API have failed: {', '.join(failed)}")


def log_rotation(cluster: EnduringCluster, node: str, step: Step) -> None:
    """As the rule for logrotate does that Debian's corosync leaves behind."""
    cluster.must(node, f"mv {LOGFILE} {LOGFILE}.1; corosync-cfgtool -L")
    cluster.must(node, f"rhapsody resource meta shop-unit rotated={step.argument}")
    if not wait_until((cluster.disk(node) / LOGFILE[1:]).exists, 20):
        raise Refused(f"{LOGFILE} is not written again")


WORK: dict[str, Event] = {
    "drain": drain,
    "rolling-reboot": rolling_reboot,
    "rehearsal": rehearsal,
    "timed-standby": timed_standby,
    "copy": copy,
    "new-key": new_key,
    "removal-and-join": removal_and_join,
    "tokens": tokens,
    "api-changes": api_changes,
    "log-rotation": log_rotation,
}
