"""Turns a seed into a scenario.

Each family has its own random numbers and its own table of steps. A new family therefore leaves the scenarios of the
others, and their recordings, as they are; a change to a table replaces all scenarios of its family.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from random import Random

from . import steps
from .cib import Configuration
from .installed import family as installed
from .layouts import TEXTBOOK
from .scenario import SBD_DISK, WATCHDOG_S, Fencing, Scenario, Step


@dataclass(frozen=True)
class Site:
    nodes: int
    fencing: Fencing = "power"
    quorum_device: bool = False


@dataclass(frozen=True)
class Family:
    sites: Sequence[Site]
    weights: dict[steps.Draw, int]


SWITCHED = [Site(2)] * 10 + [Site(3)] * 8 + [Site(4), Site(5)]
RECOVERY: dict[steps.Draw, int] = {
    steps.failed_monitor: 7,
    steps.lost_node: 6,
    steps.ban: 2,
    steps.standby: 3,
    steps.layout_command: 2,
    steps.parameter: 3,
    steps.refresh: 2,
    steps.maintenance: 1,
    steps.disable: 1,
}
SLOWNESS: dict[steps.Draw, int] = {steps.pause: 1, steps.carrier_loss: 1, steps.narrow_links: 1, steps.stalling_disk: 1}
FENCING: dict[steps.Draw, int] = {steps.lost_node: 6, steps.failed_monitor: 1, steps.standby: 1} | SLOWNESS
FAMILIES = {
    "general": Family(SWITCHED, RECOVERY | SLOWNESS),
    "slowness": Family(SWITCHED, SLOWNESS),
    "watchdog": Family([Site(3, "watchdog")], FENCING),
    "sbd-disk": Family([Site(2, "disk"), Site(3, "disk")], FENCING | {steps.sbd_disk_outage: 4}),
    "qdevice": Family(
        [Site(2, quorum_device=True), Site(2, "watchdog", quorum_device=True)], FENCING | {steps.witness_outage: 4}
    ),
}
NAMES = [*FAMILIES, installed.NAME]


def packages(family: str) -> list[str]:
    """Those whose versions decide Pacemaker's outcomes."""
    more = ["pcs", "systemd", "fence-agents"] if family == installed.NAME else ["sbd", "corosync-qdevice"]
    return ["pacemaker", "corosync", *more]


def generate(family: str, seed: int) -> Scenario:
    if family == installed.NAME:
        return installed.generate(seed)
    random = Random(f"{family} {seed}")
    site, layout = random.choice(FAMILIES[family].sites), random.choice(TEXTBOOK)
    nodes = tuple(f"n{number + 1}" for number in range(site.nodes))
    cib = Configuration(nodes)
    draft = steps.Draft(random, cib, layout(cib, random))
    draw_steps(draft, FAMILIES[family].weights)
    configure_resources(draft)
    configure_site(cib, site)
    return Scenario(layout.__name__, nodes, site.fencing, site.quorum_device, str(cib), tuple(draft.steps))


def draw_steps(draft: steps.Draft, weights: dict[steps.Draw, int]) -> None:
    random = draft.random
    draft.steps.append(Step("configure"))
    for _ in range(random.randint(3, 6)):
        # Without repairs, the later steps would often find nothing running.
        if random.random() < min(0.7, 0.35 * len(draft.repairs)):
            draft.steps.append(draft.repairs.pop(random.randrange(len(draft.repairs))))
        else:
            draft.steps.append(random.choices(list(weights), list(weights.values()))[0](draft))


def configure_resources(draft: steps.Draft) -> None:
    cib, random = draft.cib, draft.random
    # Without a threshold, Pacemaker retries a lasting failure for ever.
    threshold, stickiness = random.choice([1, 1, 2, 3]), random.choice([0, 1, 100, 100, "INFINITY"])
    cib.values(
        cib.sections["rsc_defaults"], "meta_attributes", resource_stickiness=stickiness, migration_threshold=threshold
    )
    cib.values(cib.sections["op_defaults"], "meta_attributes", timeout=60)
    faults = [fault for step in draft.steps for fault in step.faults]
    for name in cib.primitives:
        unusual = ["block", "stop", "standby", "fence", "ignore"] + ["demote"] * 3 * (name in cib.promotable)
        cib.operations(name, faults, random.choice(unusual) if random.random() < 0.2 else "restart")
    if any(step.condition and step.condition[0] == "narrow-links" for step in draft.steps):
        # A CIB that takes seconds to send, without the cost of more resources.
        for primitive in cib.primitives.values():
            primitive.set("description", random.randbytes(20_000).hex())


def configure_site(cib: Configuration, site: Site) -> None:
    # The load of the machine must not throttle actions, or the outcome would depend on it.
    cib.properties(stonith_enabled="true", stonith_action="off", load_threshold="10000%", node_action_limit=16)
    # The delay decides the race of two nodes.
    delay_s = 20 if site.fencing == "disk" else 5
    delay = {"pcmk_delay_base": f"n1:{delay_s}s"} if site.nodes == 2 and not site.quorum_device else {}
    if site.fencing == "power":
        cib.fence_device("fence_rhapsody_lab", pcmk_host_list=" ".join(cib.nodes), **delay)
    elif site.fencing == "disk":
        timeouts = {"power_timeout": 4 * WATCHDOG_S["disk"], "pcmk_off_timeout": 6 * WATCHDOG_S["disk"]}
        cib.fence_device("fence_sbd", devices=SBD_DISK, pcmk_host_list=" ".join(cib.nodes), **timeouts, **delay)
    else:
        cib.properties(have_watchdog="true", stonith_watchdog_timeout=2 * WATCHDOG_S["watchdog"])
