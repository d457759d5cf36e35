"""usage: compare.py RHAPSODY DIRECTORY-OF-ORIGINALS 2|3 [-v] [PATTERN]

Runs each pair of an action and an option with our tools and with Pacemaker's, on files. The exit code and the changed
files must be equal. So must the output, if it is equal without the option. Otherwise the wording is our own, and the option
must change the output of both tools or of neither. differences.txt has the exceptions, which -v prints too.

Pacemaker 3 gets all pairs, and Pacemaker 2 the quick comparison.
"""

import os
import re
import shlex
import sys
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from pathlib import Path

from pairs import HERE, Line, name_of, tools
from results import Result, run

OURS = Path("/run/our-tools")
Both = tuple[Result, Result]


def run_both(originals: Path, line: Line) -> Both:
    return run(OURS, line), run(originals, line)


def difference(results: Both, plain: Both, is_new_action: bool) -> str | None:
    """Names the kind of difference. `plain` has the results without the added option."""
    (ours, theirs), (our_plain, their_plain) = results, plain
    # This version of the original lacks the option, or crashes.
    if re.search("Unknown option|unrecognized option", theirs.errors) or not 0 <= theirs.code < 128:
        return None
    if ours.code != theirs.code:
        return f"exit {ours.code}/{theirs.code}"
    if ours.changes != theirs.changes:
        return "files"
    if ours.printed == theirs.printed or ours.code > 1:
        return None
    if (ours.printed == our_plain.printed) != (theirs.printed == their_plain.printed):
        return "effect"
    if ours.is_xml != theirs.is_xml or bool(ours.printed) != bool(theirs.printed):
        return "format"
    return "output" if our_plain.printed == their_plain.printed and not (ours.is_xml or is_new_action) else None


def exceptions(version: str) -> list[str]:
    rows = [line.split(" ", 1) for line in (HERE / "differences.txt").read_text().splitlines() if line[:1].isdigit()]
    return [pattern for versions, pattern in rows if version in versions.split(",")]


def describe(finding: str, results: Both) -> None:
    print(finding)
    start = max(0, len(os.path.commonprefix([result.printed for result in results])) - 20)
    for side, result in zip(("ours", "theirs"), results, strict=True):
        print(f"  {side}: {result.printed[start:][:120]!r} {result.errors[:120]!r} {result.changes[:4]}")


def main() -> int:
    program, originals, version, *rest = sys.argv[1:]
    selected = next((word for word in rest if word != "-v"), "")
    OURS.mkdir()
    plain_of: dict[Line, Line] = {}
    for tool in tools():
        (OURS / tool.name).symlink_to(program)
        for call, options in tool.calls(is_quick=version == "2"):
            if re.search(selected, " ".join(call)):
                plain_of |= {call: call} | {(*call, option): call for option in options}
    with ProcessPoolExecutor() as pool:
        results = dict(zip(plain_of, pool.map(partial(run_both, Path(originals)), plain_of, chunksize=16), strict=True))

    actions = {tool.name: tool.words("actions") for tool in tools()}
    patterns, used, known, unknown = exceptions(version), set(), 0, 0
    for line, plain in plain_of.items():
        if kind := difference(results[line], results[plain], name_of(line[-1]) in actions[line[0]]):
            finding = f"{kind}: {shlex.join(line)}"
            matching = {pattern for pattern in patterns if re.match(pattern, finding)}
            used |= matching
            known, unknown = known + bool(matching), unknown + (not matching)
            if not matching or "-v" in rest:
                describe(finding, results[line])
    stale = [] if selected else [pattern for pattern in patterns if pattern not in used]
    for pattern in stale:
        print(f"no longer differs: {pattern}")
    print(f"{len(results)} command lines, {known} known differences, {unknown} new ones")
    return int(bool(unknown or stale or not results))


if __name__ == "__main__":
    sys.exit(main())
