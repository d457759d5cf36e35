"""Plays one round: its steps, the repairs and the audit."""

import time
from concurrent.futures import ThreadPoolExecutor, wait

from ....lab import LabError, sleep
from ..events import DETECTION_S
from ..scenario import TOKEN_S, Step
from .audit import Audit
from .cluster import NODES, EnduringCluster, Refused, Violation
from .faults import FAULTS
from .repair import repair
from .rounds import HARMLESS, NODE_LOSSES, Round
from .work import WORK


class Play:
    def __init__(self, cluster: EnduringCluster, audit: Audit, played: Round) -> None:
        self.cluster = cluster
        self.audit = audit
        self.round = played
        self.violations: list[str] = []
        # The steps that ran to their end.
        self.completed: list[str] = []
        # The nodes whose fencing has a cause.
        self.lost_nodes: set[str] = set()
        self.is_repaired = False

    def run(self) -> None:
        with ThreadPoolExecutor(1) as pool:
            playing = pool.submit(self.steps_and_repairs)
            while not wait([playing], 0.5).done:
                self.audit.watch_addresses()
            playing.result()
        self.violations += self.audit.of_record(self.round, self.lost_nodes)
        if self.is_repaired:
            self.violations += self.audit.of_state(self.round)

    def steps_and_repairs(self) -> None:
        kinds = self.round.kinds
        self.cluster.is_disturbed = len(kinds - HARMLESS) > 1
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.step, self.round.steps, (0, self.round.delay_s)))
        try:
            repair(self.cluster, after_fault=bool(kinds & FAULTS.keys() or self.violations))
            self.is_repaired = True
        except Violation as violation:
            self.violations.append(str(violation))

    def step(self, step: Step, delay_s: int) -> None:
        sleep(delay_s)
        cluster, target, began = self.cluster, str(step.target), time.monotonic()
        node = target if target in NODES else next(iter(cluster.holders(target) + cluster.powered()), "n1")
        cluster.note(f"step: {step} ({node})")
        if step.event in NODE_LOSSES:
            self.lost_nodes.add(node)
        try:
            (FAULTS | WORK)[step.event](cluster, node, step)
            self.completed.append(step.event)
        except Violation as violation:
            self.violations.append(f"{step.event}: {violation}")
        except Refused as refusal:
            if not self.round.excuses(step.event):
                self.violations.append(f"{step.event} has failed without a cause: {refusal}")
        except LabError:
            # A node that reboots can be neither paused nor switched off.
            if "rolling-reboot" not in self.round.kinds:
                raise
        if step.event == "pause" and time.monotonic() - began > DETECTION_S + TOKEN_S:
            cluster.note("the machine is so busy that the pause has outlasted the token")
            self.lost_nodes.add(node)
