"""Turns a seed into a scenario. No time lies near a limit of either stack, so that each step has one right outcome."""

import xml.etree.ElementTree as xml
from random import Random

from ..cib import Configuration
from ..scenario import Step
from .scenario import REPORT_INTERVAL_S, REPORT_THRESHOLD, Devices, Extra, InstalledScenario

NAME = "installed"
UNITS = "db", "app", "report"
NODE_LOSSES = "crash", "freeze"
# Events that leave failures behind, which would decide the outcome of a second one.
ONCE = "backend-outage", "break-node"


def generate(seed: int) -> InstalledScenario:
    random = Random(f"{NAME} {seed}")
    nodes = ("n1", "n2", "n3")[: random.choice([2, 2, 3])]
    devices = Devices(
        kind=random.choice(["boards", "hypervisor"]),
        delay_s=random.choice([0, 0, 2]),
        one_login=random.random() < 0.3,
        status_switches=random.random() < 0.08,
    )
    # `shop` is a group of the units db and app, `report` a unit that can run on one node, `store` an OCF resource.
    services = ["shop", *(name for name in ("report", "store") if random.random() < 0.55)]
    rare_db_monitor = random.random() < 0.4
    cib = Configuration(nodes)
    # The load of the machine must not throttle actions. A fenced node stays off, so that it can be seen.
    cib.properties(stonith_action="off", load_threshold="10000%", node_action_limit=16)
    add_devices(cib, devices)
    add_services(cib, services, random, db_interval_s=600 if rare_db_monitor else 5)
    steps = draw_steps(random, nodes, services, devices, rare_db_monitor=rare_db_monitor)
    extras = draw_extras(Random(f"{NAME} extras {seed}"), nodes, steps)
    return InstalledScenario("+".join(services), nodes, "power", False, str(cib), steps, devices, extras)


def add_primitive(
    cib: Configuration, parent: xml.Element, name: str, agent: dict[str, str], interval_s: int, timeout_s: int = 60
) -> xml.Element:
    primitive = cib.add(parent, "primitive", id=name, **agent)
    operations = xml.SubElement(primitive, "operations")
    cib.add(operations, "op", name="monitor", interval=interval_s, timeout=timeout_s)
    for action in "start", "stop":
        cib.add(operations, "op", name=action, interval=0, timeout=60)
    return primitive


def add_devices(cib: Configuration, devices: Devices) -> None:
    """The agents are real, and their tools are scripts that use no network."""

    def add(name: str, agent: str, **parameters: str) -> None:
        device = add_primitive(cib, cib.sections["resources"], name, {"class": "stonith", "type": agent}, 15)
        mistake = {"pcmk_status_action": "off"} if devices.status_switches else {}
        cib.values(device, "instance_attributes", ip="127.0.0.1", username=name, **parameters, **mistake)

    if devices.kind == "hypervisor":
        login = {"ssh_path": "/usr/lib/twin/ssh", "identity_file": "/etc/hostname"}
        add("hypervisor", "fence_virsh", pcmk_host_list=" ".join(cib.nodes), **login)
        return
    for port, node in enumerate(cib.nodes, 6231):
        board = {"ipport": str(port), "ipmitool_path": "/usr/lib/twin/ipmitool"}
        add(f"board-{node}", "fence_ipmilan", pcmk_host_list=node, **board)
        cib.constraint("location", rsc=f"board-{node}", node=node, score="-INFINITY")


def add_services(cib: Configuration, services: list[str], random: Random, db_interval_s: int) -> None:
    def add_unit(parent: xml.Element, name: str, interval_s: int) -> xml.Element:
        return add_primitive(cib, parent, name, {"class": "systemd", "type": name}, interval_s)

    resources = cib.sections["resources"]
    shop = cib.add(resources, "group", id="shop")
    # The restart in place is compared too. Only `store` has the default, and Pacemaker ignores the attribute.
    cib.values(shop, "meta_attributes", early_monitor="auto")
    add_unit(shop, "db", db_interval_s)
    add_unit(shop, "app", 5)
    if "report" in services:
        report = add_unit(resources, "report", REPORT_INTERVAL_S)
        cib.values(report, "meta_attributes", migration_threshold=REPORT_THRESHOLD, early_monitor="auto")
    if "store" in services:
        store = add_primitive(cib, resources, "store", {"class": "ocf", "provider": "twin", "type": "daemon"}, 5, 10)
        cib.values(store, "instance_attributes", pidfile="/run/store.pid")
    # With a preference among all nodes, the order of events does not decide the placement.
    for name in services:
        for rank, node in enumerate(random.sample(list(cib.nodes), len(cib.nodes))):
            score = "-INFINITY" if name == "report" and rank else 3000 - 1000 * rank
            cib.constraint("location", rsc=name, node=node, score=score)


def draw_steps(
    random: Random, nodes: tuple[str, ...], services: list[str], devices: Devices, *, rare_db_monitor: bool
) -> tuple[Step, ...]:
    """Corosync's defaults ride out more than 6 s of silence."""
    weights = {
        Step("kill", "app"): 2,
        Step("hang-and-move", "app", "shop"): 2,
        Step("break-node", "app"): 5 if rare_db_monitor else 1,
        Step("pause", "app", "1"): 1,
        Step("pause", random.choice(nodes), "3.5"): 3,
        Step("carrier-loss", random.choice(nodes), "1.5"): 1,
        Step("carrier-flaps", random.choice(nodes)): 2,
    }
    if not rare_db_monitor:
        weights |= {Step("kill", "db"): 1, Step("start-waits", "db"): 3}
    if "report" in services:
        weights |= {Step("backend-outage", "report"): 5}
    if "store" in services:
        weights |= {Step("kill", "store"): 2, Step("hang", "store"): 2, Step("move", "store", "store"): 3}
        weights |= {Step("edit-in-maintenance", "store"): 4}
    if devices.kind == "hypervisor":
        weights |= {Step("migrate", "app", "3.5"): 6}
    steps = [Step("configure")]
    for _ in range(2):
        steps += random.choices(list(weights), list(weights.values()))
        if steps[-1].event in ONCE:
            del weights[steps[-1]]
    if random.random() < 0.5:
        steps.append(Step(random.choice(NODE_LOSSES), random.choice(["app", *nodes])))
    return tuple(steps)


def draw_extras(random: Random, nodes: tuple[str, ...], steps: tuple[Step, ...]) -> tuple[Extra, ...]:
    extras = []
    for number, step in enumerate(steps):
        kind = random.choice(["check", "upgrade", None] if number else ["check", None, None])
        offset_s = round(random.uniform(-2 if number else 1, 4), 1)
        if kind == "check" or step.event == "edit-in-maintenance" and not kind:
            extras.append(Extra(number, "check", random.choice(nodes), offset_s))
        elif kind and step.event in NODE_LOSSES:
            # To take out a second node would be a double fault, which Pacemaker's side does not have.
            extras.append(Extra(number, "upgrade", None, -random.choice([0.5, 2, 3]), detached_s=4))
        elif kind:
            extras.append(Extra(number, "upgrade", random.choice([None, *nodes]), offset_s, random.choice([0, 0, 4])))
    return tuple(extras)
