"""Applies the steps of a scenario to a cluster, and observes the outcome of each."""

import subprocess
from collections import Counter
from contextlib import ExitStack

from ...lab import sleep, wait_until
from .cluster import Cluster, CommandFailed, NeedsQuorum
from .events import CONDITIONS, EVENTS
from .outcome import CommandResult, Outcome
from .prediction import predict
from .scenario import WATCHDOG_S, Step

# An idle engine may still be backing off before a retry, and only the outcome counts.
GRACE_S = 20


class Player:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.nodes_of_steps: list[str] = []
        self.calls_seen = 0
        self.predictions = 0
        self.mispredictions: list[str] = []

    def play(self, step: Step, expected: Outcome | None = None) -> Outcome:
        cluster, number, node = self.cluster, len(self.nodes_of_steps), self.resolve(step.target)
        self.nodes_of_steps.append(node)
        cluster.note(f"step {number} ({node}): {step}")
        prediction = predict(cluster, step, node, self.observe())
        with ExitStack() as stack:
            if step.condition:
                stack.enter_context(CONDITIONS[step.condition[0]](cluster, node, step.condition[1]))
            self.arm(step, node)
            command = self.trigger(step, node)
            settled = cluster.settle()
        # A watchdog that this step has starved must expire within it.
        watchdog_s = WATCHDOG_S[cluster.scenario.fencing]
        if settled and (step.condition or watchdog_s):
            sleep(watchdog_s)
            settled = cluster.settle()
        if settled and expected and not self.observe().same_state(expected):
            wait_until(lambda: self.observe().same_state(expected), GRACE_S, 2)
            settled = cluster.settle()
        cluster.services.disarm("once")
        outcome = self.observe(command, settled=settled)
        if prediction and settled:
            self.predictions += 1
            self.mispredictions += filter(None, [prediction.difference(outcome)])
        calls = cluster.services.calls()[self.calls_seen :]
        self.calls_seen += len(calls)
        cluster.note("\n    ".join([str(outcome), *map(" ".join, calls)]))
        if cluster.last_cib:
            (cluster.directory / f"cib-{number}.xml").write_text(cluster.last_cib)
        return outcome

    def resolve(self, target: str | int) -> str:
        cluster = self.cluster
        if isinstance(target, int):
            return self.nodes_of_steps[target]
        if target in cluster.scenario.nodes:
            return target
        roles = cluster.services.roles(cluster.powered()).get(target, {})
        promoted = [node for node, role in roles.items() if role == "Promoted"]
        return (promoted or list(roles) or cluster.members() or cluster.scenario.nodes)[0]

    def arm(self, step: Step, there: str) -> None:
        # A monitor can run at any moment, so what follows it is armed first.
        for fault in sorted(step.faults, key=lambda fault: fault.action == "monitor"):
            for node in self.cluster.scenario.nodes:
                if fault.scope in ("everywhere", "there" if node == there else "elsewhere"):
                    self.cluster.services.arm(fault, node)

    def trigger(self, step: Step, node: str) -> CommandResult:
        try:
            self.act(step, node)
        except NeedsQuorum:
            return "needs quorum"
        except CommandFailed:
            return "fails"
        except subprocess.TimeoutExpired:
            return "hangs"
        return "succeeds"

    def act(self, step: Step, node: str) -> None:
        EVENTS[step.event](self.cluster, node, step.argument)

    def observe(self, command: CommandResult = "succeeds", *, settled: bool = True) -> Outcome:
        cluster = self.cluster
        powered, calls = cluster.powered(), cluster.services.calls()[self.calls_seen :]
        # How far a node gets before it is fenced is a matter of timing.
        done = [call for call in calls if call.node in powered and call.mode in ("ok", "slow")]
        return Outcome(
            roles=cluster.services.roles(powered),
            off=[node for node in cluster.scenario.nodes if node not in powered],
            twice=sorted({call.resource for call in calls if call.action == "twice"}),
            stops=dict(Counter(c.resource for c in done if c.action == "stop" and c.role_before != "Stopped")),
            demotions=dict(
                Counter(c.resource for c in done if c.action in ("demote", "stop") and c.role_before == "Promoted")
            ),
            command=command,
            settled=settled,
        )
