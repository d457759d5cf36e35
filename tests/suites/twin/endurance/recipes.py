"""The command blocks of docs/recipes, changed so that three databases fit into one cluster."""

import re

from ...recipes import page
from .clients import ADDRESSES

PAGES = {"mariadb": "recipes/mariadb.md", "redis": "recipes/redis.md", "postgres": "recipes/paf.md"}
HOSTS = {"mariadb": ("n1", "n2"), "redis": ("n1", "n2"), "postgres": ("n1", "n2", "n3")}


def blocks(database: str, heading: str) -> list[tuple[list[str], str]]:
    """Each block below a heading of the recipe, with the nodes that run it."""
    found = page.blocks(PAGES[database], "", heading)
    return [(nodes, renamed(database, script)) for nodes, script in found]


def mariadb_copy(directory: str) -> tuple[str, str]:
    """The scripts for the primary and for the replica, with the dump in a directory that both see."""
    found = page.blocks("replicas.md", "A new copy for a MariaDB replica")
    dump, load = (script.replace("/root", directory) for _, script in found[:2])
    return dump, load


def renamed(database: str, script: str) -> str:
    """All recipes use the same address, link and names."""
    script = script.replace("10.77.0.100", ADDRESSES[database])
    script = re.sub(r"\blink=\S+", rf"\g<0>-{database}", script)
    script = script.replace(" promotable ", f" promotable clone-max={len(HOSTS[database])} ")
    return re.sub(r"(?<= )(address|jobs|primary)(?=\s)", rf"{database}-\1", script)
