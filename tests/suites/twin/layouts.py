"""The layouts that sites run. Each returns the commands that only make sense with it, and what undoes them."""

from collections.abc import Callable
from random import Random

from .cib import Configuration

Commands = list[tuple[str, str]]
Layout = Callable[[Configuration, Random], Commands]


def ranked(cib: Configuration, random: Random, unit: int) -> dict[str, int]:
    """A different score for each node, so that timing does not decide a tie."""
    return {node: unit * rank for rank, node in enumerate(random.sample(list(cib.nodes), len(cib.nodes)), 1)}


def prefer(cib: Configuration, random: Random, resource: str) -> str:
    for node, score in ranked(cib, random, 7).items():
        cib.constraint("location", rsc=resource, node=node, score=score)
    return resource


def promotable(cib: Configuration, random: Random, name: str, promoted_max: int = 1) -> str:
    clone = cib.clone(name, notify=random.random() < 0.7, promoted_max=promoted_max, interleave="true")
    scores = ranked(cib, random, random.choice([5, 1000]))
    if random.random() < 0.5:
        cib.values(cib.primitives[name], "instance_attributes", scores=" ".join(f"{n}:{s}" for n, s in scores.items()))
    else:
        for node, score in scores.items():
            cib.values(cib.nodes[node], "instance_attributes", **{f"master-{name}": score})
    return clone


def group_on_primary(cib: Configuration, random: Random) -> Commands:
    cib.depends(cib.group("shop", "fs", "ip", "app"), promotable(cib, random, "db"), promoted=True)
    return []


def chain_on_primary(cib: Configuration, random: Random) -> Commands:
    cib.depends(cib.primitive("fs"), promotable(cib, random, "db"), promoted=True)
    cib.depends(cib.primitive("app"), "fs")
    return []


def group_on_two_primaries(cib: Configuration, random: Random) -> Commands:
    data, logs = promotable(cib, random, "data"), promotable(cib, random, "logs")
    cib.constraint(
        "colocation", rsc=logs, rsc_role="Promoted", with_rsc=data, with_rsc_role="Promoted", score="INFINITY"
    )
    cib.depends(cib.group("shop", "fs", "app"), data, promoted=True)
    cib.depends("shop", logs, promoted=True)
    return []


def primary_follows_group(cib: Configuration, random: Random) -> Commands:
    group, clone = prefer(cib, random, cib.group("front", "ip", "app")), promotable(cib, random, "db")
    cib.constraint("colocation", rsc=clone, rsc_role="Promoted", with_rsc=group, score="INFINITY")
    cib.constraint("order", first=group, first_action="start", then=clone, then_action="promote")
    return []


def group_on_clones(cib: Configuration, random: Random) -> Commands:
    locks = cib.clone("locks", notify=False, interleave="true", ordered=random.choice(["true", "false"]))
    volume = cib.clone("volume", notify=random.random() < 0.5, interleave=random.choice(["true", "true", "false"]))
    cib.depends(volume, locks)
    cib.depends(prefer(cib, random, cib.group("shop", "ip", "app")), volume)
    return []


def machines_on_dual_primary(cib: Configuration, random: Random) -> Commands:
    storage = promotable(cib, random, "disk", promoted_max=2)
    for name in "vm1", "vm2":
        cib.depends(prefer(cib, random, cib.machine(name)), storage, promoted=True)
    return []


def pair_apart(cib: Configuration, random: Random) -> Commands:
    main, spare = prefer(cib, random, cib.group("main", "ip", "app")), prefer(cib, random, cib.primitive("spare"))
    cib.constraint("colocation", rsc=spare, with_rsc=main, score=random.choice([-5000, "-INFINITY"]))
    cib.constraint("order", first=main, then=spare, then_action="stop", kind="Optional", symmetrical="false")
    rule = cib.add(cib.constraint("location", rsc=main), "rule", score=2000)
    cib.add(rule, "expression", attribute="has-copy", operation="eq", value=1)
    return [("attrd_updater -N {other} -n has-copy -U 1", "attrd_updater -N {other} -n has-copy -D")]


def ping_rule(cib: Configuration, random: Random) -> Commands:
    cib.clone("ping", notify=False)
    group = prefer(cib, random, cib.group("shop", "ip", "app"))
    rule = cib.add(cib.constraint("location", rsc=group), "rule", score="-INFINITY")
    cib.add(rule, "expression", attribute="pingd", operation="defined")
    cib.add(rule, "expression", attribute="pingd", operation="lt", value=1, type="integer")
    return [("attrd_updater -N {node} -n pingd -U 0", "attrd_updater -N {node} -n pingd -U 1000")]


def sets(cib: Configuration, random: Random) -> Commands:
    names = [cib.primitive(name) for name in ("fs", "ip", "app")]
    prefer(cib, random, "fs")
    for constraint in cib.constraint("colocation", score="INFINITY"), cib.constraint("order"):
        members = cib.add(constraint, "resource_set")
        for name in names:
            cib.add(members, "resource_ref", id=name)
    return []


def ticket(cib: Configuration, random: Random) -> Commands:
    chain_on_primary(cib, random)
    cib.constraint(
        "ticket", rsc="db-clone", rsc_role="Promoted", ticket="site", loss_policy=random.choice(["demote", "stop"])
    )
    return [("crm_ticket -t site --revoke --force", "crm_ticket -t site --grant --force")]


def utilization(cib: Configuration, random: Random) -> Commands:
    cib.properties(placement_strategy=random.choice(["utilization", "balanced", "minimal"]))
    for node in list(cib.nodes.values())[: max(2, len(cib.nodes) - 1)]:
        cib.values(node, "utilization", cpu=random.choice([3, 4, 6]))
    for size, name in enumerate(["vm1", "vm2", "vm3"], 1):
        prefer(cib, random, cib.machine(name))
        cib.values(cib.primitives[name], "utilization", cpu=size)
        cib.values(cib.primitives[name], "meta_attributes", priority=size)
    return []


TEXTBOOK: list[Layout] = [
    *[group_on_primary] * 3,
    *[machines_on_dual_primary] * 2,
    chain_on_primary,
    group_on_two_primaries,
    primary_follows_group,
    group_on_clones,
    pair_apart,
    ping_rule,
    sets,
    ticket,
    utilization,
]
