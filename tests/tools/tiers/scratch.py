"""The directory of a run, which is removed together with the labs that run its programs."""

import fcntl
import json
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

LABS = Path("/run/rhapsody-lab")


@contextmanager
def directory_in(parent: Path) -> Iterator[Path]:
    """First removes those of killed runs, which hold their lock no longer."""
    parent.mkdir(parents=True, exist_ok=True)
    for path in parent.glob("*/lock"):
        with suppress(BlockingIOError, FileNotFoundError), path.open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            remove(path.parent)
    directory = Path(tempfile.mkdtemp(dir=parent))
    # Some tests run the programs as other users.
    directory.chmod(0o755)
    with (directory / "lock.new").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        os.rename(lock.name, directory / "lock")
        try:
            yield directory
        finally:
            remove(directory)


def remove(directory: Path) -> None:
    """A Rust test that a signal ends leaves its lab behind."""
    for state in LABS.glob("*/state.json"):
        try:
            program = Path(json.loads(state.read_text())["program"])
        except (OSError, ValueError, KeyError):
            # Someone else is making or removing that lab.
            continue
        if program.is_relative_to(directory):
            # In a session of its own, so that another Ctrl-C does not leave half a lab.
            subprocess.run([program, "lab", "down", "--name", state.parent.name], start_new_session=True, check=False)
    shutil.rmtree(directory)
