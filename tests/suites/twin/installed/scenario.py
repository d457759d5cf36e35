"""A scenario with what only this family has: the kind of its fence devices, and what is done on our side only."""

from dataclasses import dataclass
from typing import Literal

from ..scenario import Scenario

# The backend is away for less than one interval, so regular monitors count two failures at most.
REPORT_INTERVAL_S = 15
BACKEND_OUTAGE_S = 14
REPORT_THRESHOLD = 3


@dataclass(frozen=True)
class Devices:
    kind: Literal["boards", "hypervisor"]
    delay_s: int = 0
    one_login: bool = False
    # `pcmk_status_action=off`, a mistake that Pacemaker never notices in a device with a host list.
    status_switches: bool = False

    def __str__(self) -> str:
        traits = {"slow": self.delay_s, "one login": self.one_login, "pcmk_status_action=off": self.status_switches}
        return ", ".join([self.kind, *(name for name, present in traits.items() if present)])


@dataclass(frozen=True)
class Extra:
    """An operation that Pacemaker does not have. It runs beside a step, on our side only."""

    step: int
    kind: Literal["check", "upgrade"]
    # Without one, the node of the step.
    node: str | None
    # From the event of the step; negative if it comes first.
    offset_s: float
    # How long an upgrade leaves the node detached.
    detached_s: int = 0

    def __str__(self) -> str:
        return f"{self.kind} on {self.node or 'its node'} at {self.offset_s:+} s"


@dataclass(frozen=True)
class InstalledScenario(Scenario):
    devices: Devices
    extras: tuple[Extra, ...]

    def seen_by_pacemaker(self) -> dict[str, object]:
        return {name: value for name, value in super().seen_by_pacemaker().items() if name != "extras"}

    def describe(self, number: int) -> str:
        extras = [f"ours only: {extra}" for extra in self.extras if extra.step == number]
        return "; ".join([super().describe(number), *extras])

    def __str__(self) -> str:
        return f"{self.layout} on {len(self.nodes)} nodes, fencing by {self.devices}"
