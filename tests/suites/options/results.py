"""Runs one command line in a fresh directory, and reduces what it did to a comparable form."""

import re
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from pairs import HERE, Line

SECONDS_MAX = 120
CIB = (HERE / "cib.xml").read_text()
OTHER = CIB.replace('epoch="5"', 'epoch="6"').replace('"g2"', '"g3"').replace('fake="1"', 'fake="2"')
INPUTS = {
    "cib.xml": CIB,
    "other.xml": OTHER,
    "shadow.copy": OTHER,
    "new.xml": '<primitive id="new" class="ocf" provider="pacemaker" type="Dummy"/>',
    "b.xml": '<primitive id="b" class="ocf" provider="pacemaker" type="Stateful"/>',
    "patch.xml": '<diff format="2"><change operation="delete" path="/cib/configuration/rsc_defaults"/></diff>',
}
UNSEEN = ("id", "crm-debug-origin")
# The time of the call, and the command line that XML repeats.
VOLATILE = re.compile(
    r"""\ request="[^"]*" | \w{3}\ \w{3}\ +\d+\ [\d:]{8}\ \d{4} | 20(?!19|2[01])\d\d-\d\d-\d\d\ [\d:]{8}(Z|\ \+00:00)?
    | (?<=last-granted=")\d+ | (?<=execution-date=")\d+""",
    re.VERBOSE,
)


class Result(NamedTuple):
    code: int
    printed: str
    # The lines that each file has gained and lost.
    changes: list[str]
    errors: str

    @property
    def is_xml(self) -> bool:
        return self.printed.startswith("<pacemaker-result")


def elements(text: str) -> set[str]:
    """Describes each element of a CIB with its place. The counters of the root and the operation history are left out."""

    def below(parent: ElementTree.Element, path: str) -> set[str]:
        found = set()
        for child in parent:
            place = f"{path}/{child.get('id', child.tag)}"
            if child.tag != "lrm":
                settings = " ".join(f"{name}={value}" for name, value in sorted(child.items()) if name not in UNSEEN)
                found |= {f"{place} {child.tag} {settings}"} | below(child, place)
        return found

    return below(ElementTree.fromstring(VOLATILE.sub("", text)), "")


def changes_in(work: Path) -> list[str]:
    files = {file.name: file.read_text() for file in work.iterdir() if file.is_file()}
    changes = [f"{name} is removed" for name in INPUTS if name not in files]
    for name, text in files.items():
        if name not in INPUTS:
            changes += [f"{name} is written"] if text else []
        elif text != INPUTS[name]:
            old, new = elements(INPUTS[name]), elements(text)
            changes += [f"{name} - {line}" for line in old - new] + [f"{name} + {line}" for line in new - old]
    return sorted(changes)


def run(directory: Path, line: Line) -> Result:
    with tempfile.TemporaryDirectory(dir="/run") as work:
        for name, text in INPUTS.items():
            Path(work, name).write_text(text)
        Path(work, "none").mkdir()
        environment = {
            "PATH": f"{directory}:/usr/bin",
            "EDITOR": "true",
            "SHELL": "/bin/true",
            "TZ": "UTC",
            "CIB_file": "cib.xml",
            **dict.fromkeys(["HOME", "CIB_shadow_dir"], work),
            **({"CIB_shadow": "copy"} if line[0] == "crm_shadow" else {}),
        }
        ended = subprocess.run(
            line, cwd=work, env=environment, input=OTHER, capture_output=True, text=True, timeout=SECONDS_MAX, check=False
        )
        printed = " ".join(VOLATILE.sub("", ended.stdout.replace(work, "")).split())
        return Result(ended.returncode, printed, changes_in(Path(work)), ended.stderr)
