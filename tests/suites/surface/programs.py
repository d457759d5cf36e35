"""Runs one command line in a fresh directory, and caches what the originals answer."""

import atexit
import contextlib
import functools
import hashlib
import json
import os
import re
import runpy
import shutil
import signal
import sys
import traceback
from pathlib import Path
from typing import NamedTuple, NoReturn

HERE = Path(__file__).parent
WORK = Path("/run/surface")
SECONDS_MAX = 120
ENVIRONMENT = {
    "PATH": "/usr/sbin:/usr/bin",
    "EDITOR": "true",
    "PAGER": "cat",
    "SHELL": "/bin/true",
    **dict.fromkeys(["HOME", "CIB_shadow_dir", "TMPDIR"], str(WORK)),
}
# Loading takes most of their time, so they are loaded once and forked.
FORKED = ("pcs", "crm")
INPUTS = {
    "script.crm": "primitive new ocf:pacemaker:Dummy\n",
    "empty": "",
    "new.xml": '<primitive id="new" class="ocf" provider="pacemaker" type="Dummy"/>',
    "b.xml": '<primitive id="b" class="ocf" provider="pacemaker" type="Dummy"/>',
    "patch.xml": '<diff format="2"><change operation="delete" path="/cib/configuration/alerts"/></diff>',
    "corosync.conf": (HERE / "corosync.conf").read_text(),
    **dict.fromkeys(["cib.xml", "copy.xml", "shadow.copy"], (HERE / "cib.xml").read_text()),
}


class Result(NamedTuple):
    code: int
    output: str
    cib: str
    created: list[str]


def run(words: list[str], on_file: bool) -> Result:
    shutil.rmtree(WORK, ignore_errors=True)
    WORK.mkdir()
    files = INPUTS | {"stdin": INPUTS["cib.xml"] if {"-", "-p", "--xml-pipe"} & set(words) else "", "printed": ""}
    if "fencing_topology" in words:
        files["cib.xml"] = re.sub("(?s)<fencing-topology>.*</fencing-topology>", "", files["cib.xml"])
    for name, text in files.items():
        (WORK / name).write_text(text)
    os.chdir(WORK)
    os.environ.clear()
    os.environ.update(ENVIRONMENT)
    if on_file:
        os.environ["CIB_file"] = f"{WORK}/cib.xml"
    if "crm_shadow" in words:
        os.environ["CIB_shadow"] = "copy"
    if words[0] in FORKED:
        load(words[0])
    child = os.fork() or become(words)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    created = sorted(file.name for file in WORK.glob("out*"))
    return Result(code, (WORK / "printed").read_text(errors="replace"), (WORK / "cib.xml").read_text(), created)


@functools.cache
def load(program: str) -> None:
    sys.argv = [program, "--version"]
    with contextlib.suppress(SystemExit):
        runpy.run_path(f"/usr/sbin/{program}", run_name="__main__")
    sys.stdout.flush()
    # crmsh cannot start twice in one process, so only its libraries stay loaded.
    for name in [name for name in sys.modules if name.startswith(("crmsh", "logging")) and program == "crm"]:
        del sys.modules[name]


def become(words: list[str]) -> NoReturn:
    code = 1
    try:
        for descriptor, name in enumerate(["stdin", "printed", "printed"]):
            os.dup2(os.open(name, os.O_RDWR | os.O_APPEND), descriptor)
        signal.alarm(SECONDS_MAX)
        if words[0] not in FORKED:
            os.execvp(words[0], words)
        sys.argv = words
        runpy.run_path(f"/usr/sbin/{words[0]}", run_name="__main__")
        code = 0
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else int(end.code is not None)
    except Exception:  # noqa: BLE001 (as the interpreter would)
        traceback.print_exc(limit=0)
    finally:
        atexit._run_exitfuncs()
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)


def original(words: list[str], cache: Path) -> Result:
    file = cache / hashlib.sha256(repr((words, INPUTS)).encode()).hexdigest()
    if file.exists():
        return Result(*json.loads(file.read_text()))
    result = run(words, words[0] != "pcs")
    if result.code >= 0:
        file.write_text(json.dumps(result))
    return result
