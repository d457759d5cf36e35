"""Lists the new public types that cannot get a field or a variant without breaking a program.

Usage: exhaustive.py OLD NEW, two directories of rustdoc's JSON files.
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

Item = dict[str, Any]
# They exist only for the tests.
UNRELEASED = {"rhapsody_sim", "rhapsody_tests", "rhapsody_needs"}


def public_types(file: Path) -> Iterator[tuple[str, Item, dict[str, Item]]]:
    """Each struct and enum that another crate can name, with that name and the crate's index."""
    crate = json.loads(file.read_text())
    index: dict[str, Item] = crate["index"]

    def walk(item: Item, path: str, parents: frozenset[int]) -> Iterator[tuple[str, Item]]:
        inner = item["inner"]
        if "struct" in inner or "enum" in inner:
            yield path, item
        if "module" not in inner or item["id"] in parents:
            return
        for child in (index.get(str(number)) for number in inner["module"]["items"]):
            if child is None or child["visibility"] != "public":
                continue
            use = child["inner"].get("use")
            target = index.get(str(use["id"])) if use else child
            if target is not None:
                name = path if use and use["is_glob"] else f"{path}::{(use or child)['name']}"
                yield from walk(target, name, parents | {item["id"]})

    for path, item in walk(index[str(crate["root"])], file.stem, frozenset()):
        yield path, item, index


def can_grow(item: Item, index: dict[str, Item]) -> bool:
    def is_open(one: Item) -> bool:
        return any("non_exhaustive" in str(attribute) for attribute in one["attrs"])

    if "enum" in item["inner"]:
        variants = (index[str(number)] for number in item["inner"]["enum"]["variants"])
        with_fields = (one for one in variants if "struct" in one["inner"]["variant"]["kind"])
        return is_open(item) and all(is_open(one) for one in with_fields)
    kind = item["inner"]["struct"]["kind"]
    fields = [] if kind == "unit" else kind["tuple"] if "tuple" in kind else kind["plain"]["fields"]
    return is_open(item) or any(index[str(number)]["visibility"] != "public" for number in fields)


def main(old: Path, new: Path) -> None:
    released = {path for file in old.glob("*.json") for path, _, _ in public_types(file)}
    for file in sorted(new.glob("*.json")):
        types = [] if file.stem in UNRELEASED else list(public_types(file))
        # A released type may have gained a second name.
        seen = {item["id"] for path, item, _ in types if path in released}
        for path, item, index in types:
            if item["id"] not in seen and not can_grow(item, index):
                seen.add(item["id"])
                print(file.stem, "new_exhaustive_type:", path)


if __name__ == "__main__":
    main(Path(sys.argv[1]), Path(sys.argv[2]))
