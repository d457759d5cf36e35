"""Chooses among the tests of a tier."""

import re
from typing import NamedTuple

SUITES = "rhapsody-tests::suites"


class Refusal(Exception):
    """The run cannot begin."""


class Test(NamedTuple):
    binary: str
    name: str

    def __str__(self) -> str:
        return f"{self.binary} {self.name}"

    @property
    def suite(self) -> str | None:
        """The directory in tests/suites, if the test is a case of a script."""
        return self.name.partition("::")[0] if self.binary == SUITES else None


def matching(tests: list[Test], filters: list[str]) -> list[Test]:
    """A filter is a whole name, or else begins a component of names. Each must match, so that no typo drops tests."""
    chosen: set[Test] = set()
    for word in filters:
        found = [test for test in tests if word == test.name] or [test for test in tests if f"::{word}" in f"::{test.name}"]
        if not found:
            raise Refusal(f"no test matches '{word}'; 'make test-system LIST=1' and 'make test-long LIST=1' print the names")
        chosen.update(found)
    return [test for test in tests if test in chosen or not filters]


def part_of(tests: list[Test], part: str) -> list[Test]:
    """Deals the tests out in turn, so that each part gets some of every suite."""
    match = re.fullmatch(r"([0-9]+)/([0-9]+)", part)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise Refusal(f"PART is '{part}', but must look like 2/6")
    chosen = tests[int(match[1]) - 1 :: int(match[2])]
    if not chosen:
        raise Refusal(f"part {part} of {len(tests)} tests is empty")
    return chosen
