"""Compares what `rhapsody cluster check` predicts for the loss of a node with what the engine then does."""

import json
from dataclasses import dataclass

from ...lab import run
from .cluster import Cluster
from .outcome import Outcome
from .scenario import Step

# The kind of failure that each event is for `--fail`.
KINDS = {"crash": "node", "freeze": "node", "shutdown": "stop"}


@dataclass(frozen=True)
class Prediction:
    node: str
    lost: list[str]
    before: Outcome

    def difference(self, after: Outcome) -> str | None:
        before = self.before
        lost = sorted(
            resource
            for resource in before.roles
            if before.instances(resource)
            and (not after.instances(resource) or (before.promoted(resource) and not after.promoted(resource)))
        )
        if lost == self.lost:
            return None
        return f"the loss of {self.node} was predicted to cost {self.lost}, and cost {lost}"


def predict(cluster: Cluster, step: Step, node: str, before: Outcome) -> Prediction | None:
    """Only for the loss of a node and nothing else: the CIB does not show the faults that an agent is armed with."""
    if step.event not in KINDS or step.faults or step.condition or node not in cluster.members():
        return None
    if cluster.services.is_armed() or not cluster.last_cib:
        return None
    cib = cluster.directory / "before-crash.xml"
    cib.write_text(cluster.last_cib)
    conf = cluster.directory / "etc/corosync/corosync.conf"
    failure = f"{KINDS[step.event]}:{node}"
    words = ["cluster", "check", "--corosync_conf", str(conf), "--fail", failure, "--output-format", "json"]
    result = run(cluster.lab.programs / "rhapsody", "-f", cib, *words)
    cluster.note(f"prediction: {result.stdout}{result.stderr}".strip())
    lost = json.loads(result.stdout)["failures"][0]["lost"] if result.stdout else [result.stderr.strip()]
    return Prediction(node, lost, before)
