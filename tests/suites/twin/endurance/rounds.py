"""Draws the rounds of a seed. They are dealt like cards, so that every kind of step comes before any comes again."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from random import Random

from ..scenario import Step
from .clients import ADDRESSES
from .cluster import NODES
from .faults import FAULTS
from .recipes import PAGES
from .work import WORK

KINDS = (*FAULTS, *WORK)
NODE_LOSSES = {"power-cut", "freeze", "split"}
# These move nothing, so they disturb no other step.
HARMLESS = {"tokens", "api-changes", "log-rotation"}
# These can take away the node or the pcsd that a command needs.
HIT_A_NODE = NODE_LOSSES | {"pause", "full-disk", "killed-pcsd", "rolling-reboot", "removal-and-join"}
TARGETS = {
    "database-crash": list(PAGES),
    "slow-recovery": ["shop", "worker", "worker"],
    "backend-outage": ["shop"],
    "rehearsal": list(ADDRESSES),
    "copy": ["worker"],
}
ARGUMENTS = {"pause": ["1", "2"], "backend-outage": ["1", "4"], "full-disk": ["20", "60"]}


@dataclass(frozen=True)
class Round:
    steps: tuple[Step, ...]
    # From the beginning of the first step to that of the second.
    delay_s: int

    @property
    def kinds(self) -> set[str]:
        return {step.event for step in self.steps}

    def excuses(self, kind: str) -> bool:
        """Whether the other step may make the commands of this one fail."""
        others = self.kinds - {kind}
        return bool(others & HIT_A_NODE if kind in HARMLESS else others - HARMLESS)

    def __str__(self) -> str:
        return f", and after {self.delay_s} s ".join(map(str, self.steps))


def may_overlap(first: str, second: str) -> bool:
    """No recipe promises to survive the loss of two nodes, and an administrator does one large thing at a time."""
    return not any({first, second} <= group for group in (NODE_LOSSES | {"pause"}, WORK.keys() - HARMLESS))


def draw_step(random: Random, kind: str) -> Step:
    """The argument of work is a number that makes its names and values unique."""
    unique = [str(random.randrange(10**6))] if kind in HARMLESS | {"copy"} else [""]
    target = random.choice(TARGETS.get(kind, [*NODES, *ADDRESSES]))
    return Step(kind, target, random.choice(ARGUMENTS.get(kind, unique)))


def draw(seed: int, kinds: Sequence[str] = KINDS) -> Iterator[Round]:
    random, deck = Random(seed), list[str]()
    while deck := deck or random.sample(kinds, len(kinds)):
        hand = [deck.pop()]
        partners = [kind for kind in deck if may_overlap(hand[0], kind)]
        if partners and random.random() < 0.6:
            hand.append(partners[-1])
            deck.remove(partners[-1])
        # Mostly the fault hits work that has begun.
        hand.sort(key=lambda kind: kind in FAULTS, reverse=random.random() < 0.25)
        yield Round(tuple(draw_step(random, kind) for kind in hand), random.choice([0, 2, 5, 10, 20, 30]))
