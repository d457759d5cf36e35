"""Applies the steps, and on our side runs `cluster check` and upgrades beside them."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import replace

from ....lab import sleep
from ..cluster import CommandFailed
from ..outcome import CommandResult, Outcome
from ..play import Player
from ..scenario import Step
from .cluster import InstalledCluster
from .events import EVENTS, SURROUNDINGS
from .scenario import Extra
from .services import overlaps, switched

# The exit code 2 means "not ready".
CHECK = "rhapsody cluster check || [ $? = 2 ]"
# A refusal does no harm, so it is no failure.
UPGRADE = "if rhapsody-core detach; then sleep {}; systemctl start rhapsody-core; else echo 'detach is refused'; fi"


class InstalledPlayer(Player):
    cluster: InstalledCluster

    def act(self, step: Step, node: str) -> None:
        cluster, number = self.cluster, len(self.nodes_of_steps) - 1
        with ExitStack() as stack:
            if step.event in SURROUNDINGS:
                stack.enter_context(SURROUNDINGS[step.event](cluster, step))
            for extra in cluster.scenario.extras:
                if extra.step == number and cluster.is_ours:
                    stack.enter_context(self.beside(extra, extra.node or node))
            EVENTS[step.event](cluster, node, step)

    @contextmanager
    def beside(self, extra: Extra, node: str) -> Iterator[None]:
        cluster = self.cluster

        def run() -> None:
            sleep(max(0, extra.offset_s))
            cluster.note(f"{node}: {extra.kind} begins")
            cluster.command(CHECK if extra.kind == "check" else UPGRADE.format(extra.detached_s), node)

        cluster.upgrading = node if extra.kind == "upgrade" else None
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(run)
            sleep(max(0, -extra.offset_s))
            yield
        cluster.upgrading = None
        try:
            running.result()
        except CommandFailed:
            # Its processes end before a node counts as off, and only the end of the event waits for that.
            if cluster.lab.is_on(node):
                raise

    def observe(self, command: CommandResult = "succeeds", *, settled: bool = True) -> Outcome:
        calls = self.cluster.services.calls()[self.calls_seen :]
        return replace(super().observe(command, settled=settled), overlaps=overlaps(calls), switched=switched(calls))
