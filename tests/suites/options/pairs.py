"""Combines the calls of calls.txt with each option in the tables of our tools."""

import re
import shlex
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

HERE = Path(__file__).parent
SOURCE = HERE.parents[2] / "cli/src"
ROW = re.compile(r"""\((?:'.'|NO_LETTER), "([\w-]+)", Arg::(\w+)\)""")
COMMON_VALUES = ["output-as=xml", "output-as=none", "output-to=out"]
# They replace the action.
INFORMATIVE = ["help", "help-all", "version"]

Line = tuple[str, ...]


def name_of(word: str) -> str:
    return word.removeprefix("--").partition("=")[0]


@dataclass
class Tool:
    name: str
    table: dict[str, str]
    rows: dict[str, list[list[str]]] = field(default_factory=dict)

    def words(self, kind: str) -> list[str]:
        return [word for row in self.rows.get(kind, []) for word in row]

    def samples(self) -> Iterator[str]:
        for option, takes_value in self.table.items():
            if option in self.words("without") + INFORMATIVE:
                continue
            values = [value for value in self.words("values") + COMMON_VALUES if name_of(value) == option]
            assert values or takes_value == "No", f"calls.txt has no value for {self.name} --{option}"
            yield from (f"--{word}" for word in values or [option])

    def calls(self, is_quick: bool) -> Iterator[tuple[Line, list[str]]]:
        """Yields each call with the options to add. The quick comparison adds no second action."""
        actions = set(self.words("actions"))
        uncalled = actions - set(map(name_of, self.words("call") + self.words("rare")))
        assert self.table and not uncalled, f"{self.name} has no table, or no call for {uncalled}"
        for kind in ("call", "rare"):
            for call in self.rows.get(kind, []):
                options = [word for word in self.samples() if word not in call]
                if is_quick:
                    options = [word for word in options if kind == "call" and name_of(word) not in actions]
                yield (self.name, *call), options


def tools() -> list[Tool]:
    found: list[Tool] = []
    for line in (HERE / "calls.txt").read_text().splitlines():
        match shlex.split(line, comments=True):
            case ["tool", name, file]:
                found.append(Tool(name, dict(ROW.findall((SOURCE / file).read_text()))))
            case [kind, *words]:
                found[-1].rows.setdefault(kind, []).append(words)
    return found
