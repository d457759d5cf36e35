"""What a step has led to, and when ours is worse. Times are no part of it."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Literal

CommandResult = Literal["succeeds", "needs quorum", "fails", "hangs"]


@dataclass(frozen=True)
class Outcome:
    # Resource, node, role.
    roles: dict[str, dict[str, str]]
    off: list[str] = field(default_factory=list)
    twice: list[str] = field(default_factory=list)
    # How often each resource has stopped or was demoted in this step, on the nodes that still have power.
    stops: dict[str, int] = field(default_factory=dict)
    demotions: dict[str, int] = field(default_factory=dict)
    command: CommandResult = "succeeds"
    settled: bool = True
    # Only the family `installed` observes these: a device or RESOURCE@NODE, and "DEVICE for NODE".
    overlaps: list[str] = field(default_factory=list)
    switched: list[str] = field(default_factory=list)

    def instances(self, resource: str) -> int:
        return len(self.roles.get(resource, {}))

    def promoted(self, resource: str) -> int:
        return list(self.roles.get(resource, {}).values()).count("Promoted")

    def is_stuck(self) -> bool:
        return self.command == "hangs" or not self.settled

    def same_state(self, other: "Outcome") -> bool:
        return (self.roles, self.off) == (other.roles, other.off)

    def __str__(self) -> str:
        places = [
            f"{resource}={','.join(node + '*' * (role == 'Promoted') for node, role in nodes.items())}"
            for resource, nodes in self.roles.items()
        ]
        notes = [f"({node} off)" for node in self.off]
        notes += [f"(the command {self.command})"] * (self.command != "succeeds") + ["(unsettled)"] * (not self.settled)
        return " ".join((places or ["nothing runs"]) + notes)


def matches(ours: Outcome, theirs: Outcome) -> bool:
    """Whether ours is no worse, and the next step would meet the same situation."""
    comparable = ours.same_state(theirs) and (ours.command, ours.settled) == (theirs.command, theirs.settled)
    return comparable and not any(worse(ours, theirs))


def worse(ours: Outcome, theirs: Outcome) -> Iterator[str]:
    yield from (f"{resource} runs twice" for resource in ours.twice if resource not in theirs.twice)
    yield from (f"{node} is fenced" for node in ours.off if node not in theirs.off)
    yield from (f"calls of {subject} overlap" for subject in ours.overlaps if subject not in theirs.overlaps)
    yield from (f"{device} is switched" for device in ours.switched if device not in theirs.switched)
    if ours.command in ("fails", "hangs") and theirs.command not in (ours.command, "hangs"):
        yield f"the command {ours.command}"
    if theirs.settled and not ours.settled:
        yield "the cluster does not settle"
    for resource in theirs.roles:
        instances, promoted = theirs.instances(resource), theirs.promoted(resource)
        if resource in theirs.twice:
            # The second copy is not one to match.
            instances, promoted = (instances, 1) if promoted else (1, 0)
        if ours.instances(resource) < instances:
            yield f"{resource} is down"
        elif ours.promoted(resource) < promoted:
            yield f"{resource} is not promoted"
        elif resource in theirs.twice:
            # A stop that avoids the second copy is needed.
            continue
        elif ours.stops.get(resource, 0) > theirs.stops.get(resource, 0):
            yield f"{resource} restarts needlessly"
        elif ours.demotions.get(resource, 0) > theirs.demotions.get(resource, 0):
            yield f"{resource} is demoted needlessly"
