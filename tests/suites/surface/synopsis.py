"""From a synopsis to command lines: the shortest one, and one more for each optional part and alternative."""

import re
from collections.abc import Iterator
from pathlib import Path

CLOSING = {"[": "]", "(": ")", "{": "}"}


def expand(synopsis: str) -> list[str]:
    """A bracket in quotes stands for itself."""
    text = re.sub(r"[\w-]+(\|[\w-]+)+", r"(\g<0>)", synopsis.replace("...", ""))
    lines = alternatives(iter(re.findall(r"""["'][][(){}]["']|.""", text, re.DOTALL)), "")
    return list(dict.fromkeys(" ".join(line.split()) for line in lines))


def alternatives(tokens: Iterator[str], end: str) -> list[str]:
    done: list[str] = []
    lines = [""]
    for token in tokens:
        if token == end:
            break
        if token == "|":
            done, lines = done + lines, [""]
        elif token in CLOSING:
            first, *others = ([""] if token == "[" else []) + alternatives(tokens, CLOSING[token])
            lines = [line + first for line in lines] + [lines[0] + other for other in others]
        elif token not in CLOSING.values():
            lines = [line + token for line in lines]
    return done + lines


def read_values() -> list[tuple[str, dict[str, str]]]:
    sections: list[tuple[str, dict[str, str]]] = []
    for line in Path(__file__).with_name("values.txt").read_text().splitlines():
        if line.startswith("@ "):
            sections.append((line[2:], {}))
        elif line and not line.startswith("#"):
            names, value = line.split(" =>")
            sections[-1][1].update(dict.fromkeys(names.split(" ; "), value.strip()))
    return sections


VALUES = read_values()


def values_for(command: str) -> dict[str, str]:
    return {name: value for pattern, values in VALUES if re.match(pattern, command) for name, value in values.items()}


def substitute(text: str, values: dict[str, str]) -> str:
    """One pass, in which the longest name wins and no word is split."""

    def whole(name: str) -> str:
        before = r"(?<![\w<$-])" if name[0].isalnum() else ""
        return before + re.escape(name) + (r"(?![\w>-])" if name[-1].isalnum() else "")

    def value(found: re.Match[str]) -> str:
        return f"({values[found[0]]})" if re.fullmatch("<[^<>]*>", found[0]) else values[found[0]]

    pattern = "|".join(map(whole, sorted(values, key=len, reverse=True)))
    return re.sub(pattern, value, text) if values else text
