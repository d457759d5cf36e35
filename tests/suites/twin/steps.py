"""Draws the faults and operator commands of a scenario."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from random import Random

from .cib import Configuration
from .layouts import Commands
from .scenario import TOKEN_S, Fault, Scope, Step


@dataclass
class Draft:
    random: Random
    cib: Configuration
    layout_commands: Commands
    steps: list[Step] = field(default_factory=list)
    # Steps that would undo earlier ones.
    repairs: list[Step] = field(default_factory=list)

    def resource(self) -> str:
        return self.random.choice(list(self.cib.primitives))

    def target(self) -> str:
        return self.resource() if self.random.random() < 0.7 else self.random.choice(list(self.cib.nodes))

    def later(self, step: Step) -> None:
        if step not in self.repairs:
            self.repairs.append(step)

    def fault(self, resource: str, action: str, scope: Scope) -> Fault:
        mode = self.random.choice(["fail", "fail", "hang", "slow"])
        if action in ("start", "probe") and self.random.random() < 0.25:
            mode = self.random.choice(["not-installed", "not-configured"])
        if mode != "slow" and action != "notify":
            self.later(Step("rejoin" if action == "stop" else "cleanup"))
        return Fault(resource, action, mode, scope, lasting=mode == "fail" and self.random.random() < 0.6)

    def faults_of_a_move(self) -> tuple[Fault, ...]:
        """Often one fault, in an action that takes resources away from the node of the step."""
        cib = self.cib
        actions: list[tuple[list[str], str, Scope]] = [
            (list(cib.primitives), "start", "elsewhere"),
            (list(cib.primitives), "stop", "there"),
            (cib.promotable, "promote", "elsewhere"),
            (cib.promotable, "demote", "there"),
            (cib.notified, "notify", "everywhere"),
            (cib.migratable, "migrate_to", "there"),
            (cib.migratable, "migrate_from", "elsewhere"),
        ]
        names, action, scope = self.random.choice([row for row in actions if row[0]])
        return (self.fault(self.random.choice(names), action, scope),) if self.random.random() < 0.65 else ()

    def command(self, target: str, command: str, undo: str) -> Step:
        self.later(Step("command", len(self.steps), undo))
        return Step("command", target, command, self.faults_of_a_move())


Draw = Callable[[Draft], Step]


def failed_monitor(draft: Draft) -> Step:
    resource = draft.resource()
    draft.later(Step("cleanup"))
    fault = Fault(resource, "monitor", draft.random.choice(["crash", "crash", "fail", "fail", "hang", "slow"]))
    more = (draft.fault(resource, "start", "there"),) if draft.random.random() < 0.3 else draft.faults_of_a_move()
    return Step("monitor", resource, faults=(fault, *more))


def ban(draft: Draft) -> Step:
    resource = draft.resource()
    name = draft.cib.top[resource]
    if not name.endswith("-clone"):
        name = draft.random.choice([name, resource])
    role = " --promoted" * (resource in draft.cib.promotable and draft.random.random() < 0.7)
    return draft.command(resource, f"crm_resource --ban -r {name} -N {{node}}{role}", f"crm_resource --clear -r {name}")


def standby(draft: Draft) -> Step:
    command = "crm_attribute -N {node} -n standby -v "
    return draft.command(draft.target(), command + "on", command + "off")


def maintenance(draft: Draft) -> Step:
    resource = draft.resource()
    command = draft.random.choice(
        [
            "crm_attribute -n maintenance-mode",
            "crm_attribute -N {node} -n maintenance",
            f"crm_resource -r {draft.cib.top[resource]} --meta -p maintenance",
        ]
    )
    draft.later(Step("command", len(draft.steps), f"{command} -v false"))
    return Step("command", resource, f"{command} -v true")


def disable(draft: Draft) -> Step:
    resource = draft.resource()
    command = f"crm_resource -r {resource} --meta -p target-role"
    return draft.command(resource, f"{command} -v Stopped", f"{command} -v Started")


def parameter(draft: Draft) -> Step:
    resource = draft.resource()
    name, action = draft.random.choice([("tunable", "reload-agent"), ("tunable", "reload-agent"), ("fixed", "start")])
    faults = (draft.fault(resource, action, "there"),) if draft.random.random() < 0.6 else ()
    return Step("command", resource, f"crm_resource -r {resource} -p {name} -v {len(draft.steps)}", faults)


def refresh(draft: Draft) -> Step:
    resource = draft.resource()
    faults = (draft.fault(resource, "probe", "there"),) if draft.random.random() < 0.7 else ()
    return Step("command", draft.target(), f"crm_resource --refresh -r {resource} -N {{node}}", faults)


def layout_command(draft: Draft) -> Step:
    if not draft.layout_commands:
        return ban(draft)
    return draft.command("app", *draft.random.choice(draft.layout_commands))


def lost_node(draft: Draft) -> Step:
    probe = Fault(draft.resource(), "probe", draft.random.choice(["fail", "hang", "slow"]))
    draft.later(Step("rejoin", len(draft.steps), faults=(probe,) if draft.random.random() < 0.4 else ()))
    event = draft.random.choice(["crash", "crash", "shutdown", "shutdown", "isolate", "freeze"])
    # An isolated node stops its resources in a race with its fencing, so a fault in that has no certain outcome.
    return Step(event, draft.target(), faults=() if event == "isolate" else draft.faults_of_a_move())


def pause(draft: Draft) -> Step:
    """The longest outlasts the token, but not the wait for consensus."""
    return Step("pause", draft.target(), str(draft.random.choice([2, TOKEN_S - 1, TOKEN_S + 3])))


def carrier_loss(draft: Draft) -> Step:
    return Step("carrier-loss", draft.target(), str(draft.random.choice([0.3, 2, TOKEN_S])))


def witness_outage(draft: Draft) -> Step:
    return Step("witness-outage", argument=str(draft.random.choice([2, 2, 30])))


def sbd_disk_outage(draft: Draft) -> Step:
    return Step("sbd-disk-outage", argument=str(draft.random.choice([3, 30])))


def narrow_links(draft: Draft) -> Step:
    step = Step("restart", draft.target()) if draft.random.random() < 0.7 else standby(draft)
    return replace(step, condition=("narrow-links", draft.random.choice(["512kbit", "1mbit"])))


def stalling_disk(draft: Draft) -> Step:
    step = draft.random.choice([ban, standby, failed_monitor])(draft)
    if step.event == "monitor":
        # A stalled engine may overlook a failure that the next monitor no longer finds.
        step = replace(step, faults=(replace(step.faults[0], mode="crash"), *step.faults[1:]))
    return replace(
        step, condition=(draft.random.choice(["disk-stalls", "all-disks-stall"]), draft.random.choice(["4", "10"]))
    )
