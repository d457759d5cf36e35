"""A scenario is plain data, and its hash names its recording."""

from dataclasses import asdict, dataclass
from typing import Literal

# Long enough for a machine that is busy with many labs.
TOKEN_S = 5
MONITOR_INTERVAL_S = 3
# The timeout of an action that will hang, and the time that the agent takes for a slow one.
HANG_S = 6
SLOW_S = 3
# Without a disk, the watchdog has to outlast a change of membership and the vote of the quorum device.
WATCHDOG_S = {"power": 0, "disk": 15, "watchdog": 30}
SBD_DISK = "/run/rhapsody-lab/sbd-disk"

Fencing = Literal["power", "watchdog", "disk"]
Scope = Literal["there", "elsewhere", "everywhere"]


@dataclass(frozen=True)
class Fault:
    """An action of the agent misbehaves, once in its step or until the next cleanup."""

    resource: str
    action: str
    mode: str
    # Relative to the node of the step.
    scope: Scope = "there"
    lasting: bool = False

    def __str__(self) -> str:
        return f"{self.resource} {self.action}: {self.mode} {self.scope}{', lasting' * self.lasting}"


@dataclass(frozen=True)
class Step:
    # A key of `events.EVENTS`.
    event: str
    # A node, a resource for the node that it runs on, or the number of an earlier step for its node.
    target: str | int = "n1"
    argument: str = ""
    faults: tuple[Fault, ...] = ()
    # A key of `events.CONDITIONS` and its argument. It holds during the event.
    condition: tuple[str, str] | None = None

    def __str__(self) -> str:
        target = f"the node of step {self.target}" if isinstance(self.target, int) else self.target
        parts = [f"{self.event} at {target} {self.argument}".strip(), *map(str, self.faults)]
        return "; ".join([*parts, " ".join(self.condition)] if self.condition else parts)


@dataclass(frozen=True)
class Scenario:
    layout: str
    nodes: tuple[str, ...]
    fencing: Fencing
    quorum_device: bool
    configuration: str
    steps: tuple[Step, ...]

    @property
    def witness(self) -> str:
        """The host of the quorum device's server."""
        return f"n{len(self.nodes) + 1}"

    def seen_by_pacemaker(self) -> dict[str, object]:
        return asdict(self)

    def describe(self, number: int) -> str:
        return f"step {number}: {self.steps[number]}"

    def __str__(self) -> str:
        device = ", quorum device" * self.quorum_device
        return f"{self.layout} on {len(self.nodes)} nodes, fencing by {self.fencing}{device}"
