"""The output of the script `blocks`, for the suites that are written in Python."""

from pathlib import Path

from ...lab import checked, run

BLOCKS = Path(__file__).with_name("blocks")
DOCS = Path(__file__).parents[3] / "docs"


def steps(page: str, title: str) -> list[str]:
    return checked(run(BLOCKS, DOCS / page, title, "--steps")).splitlines()


def blocks(page: str, title: str, step: str = "") -> list[tuple[list[str], str]]:
    """The nodes and the script of each block."""
    found = (block.partition("\n") for block in checked(run(BLOCKS, DOCS / page, title, step)).split("\0")[:-1])
    return [(first_line.split()[2:], script) for first_line, _, script in found]
