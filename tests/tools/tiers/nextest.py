"""Lists and runs tests with cargo-nextest, which .config/nextest.toml tells how many at once, and for how long."""

import json
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

from .programs import output
from .selection import Test

RESULT = re.compile(r" *([A-Z][A-Z0-9+ -]*) \[ *([0-9.]+)s\] +\( *[0-9]+/[0-9]+\) +(\S+) +(\S+)")
# A test that leaves a process behind has passed, as it would in `cargo test`.
SUCCESSES = {"PASS", "LEAK"}


class Build:
    """The test programs. Creating this builds them, and cargo is not called again."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.binaries = json.loads(
            output("tests/tools/cargo-with-clippy", "nextest", "list", "--list-type=binaries-only", "--message-format=json")
        )
        self.built = Path(self.binaries["rust-build-meta"]["target-directory"]) / "debug"
        # Rustc replaces its output with a new file, so a link keeps the old one. Tests find others by relative paths.
        for binary in self.binaries["rust-binaries"].values():
            binary["binary-path"] = self.keep(Path(binary["binary-path"]))
        self.keep(self.built / "examples/lab")
        (directory / "binaries.json").write_text(json.dumps(self.binaries))
        (directory / "crates.json").write_text(output("cargo", "metadata", "--format-version=1", "--no-deps"))

    def keep(self, path: Path) -> str:
        kept = self.directory / "bin" / path.relative_to(self.built)
        kept.parent.mkdir(parents=True, exist_ok=True)
        try:
            os.link(path, kept)
        except OSError:
            shutil.copy2(path, kept)
        return str(kept)

    def command(self, verb: str, *words: str) -> list[str]:
        reused = [f"--binaries-metadata={self.directory}/binaries.json", f"--cargo-metadata={self.directory}/crates.json"]
        return ["cargo-nextest", "nextest", verb, *reused, "--user-config-file=none", "--run-ignored=only", *words]

    def tests(self, tier: str) -> list[Test]:
        listed = json.loads(output(*self.command("list", "--profile", tier, "--message-format=json")))
        return [
            Test(binary, name)
            for binary, suite in listed["rust-suites"].items()
            for name, case in suite.get("testcases", {}).items()
            if case["filter-match"]["status"] == "matches"
        ]

    def run(self, tests: list[Test], variables: dict[str, str], log: Path) -> Iterator[tuple[Test, str, float]]:
        """Yields each test as it ends, with its status and seconds. Prints the output of those that fail."""
        options = [
            f"--test-threads={len(os.sched_getaffinity(0)) + 1}",
            *["--color=never", "--show-progress=counter", "--status-level=pass", "--final-status-level=none"],
            *["--retries=0", "--success-output=immediate", "--failure-output=immediate"],
            *(f"--filterset=binary_id(={test.binary}) & test(={escaped(test.name)})" for test in tests),
        ]
        # In a session of its own, nextest gets one signal for each Ctrl-C. A second one would end the grace period.
        with log.open("a", buffering=1) as file, subprocess.Popen(
            ["setpriv", "--pdeathsig=TERM", *self.command("run", *options)],
            env=variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            start_new_session=True,
        ) as process:
            signals: list[int] = []

            def interrupt(number: int, _: object) -> None:
                if not signals:
                    process.terminate()
                signals.append(number)

            for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
                signal.signal(number, interrupt)
            is_shown = False
            for line in process.stdout or []:
                file.write(line)
                if (match := RESULT.fullmatch(line.rstrip())) and (test := Test(match[3], match[4])) in tests:
                    # A test that is interrupted has no result, whatever its exit code.
                    is_shown = match[1] not in SUCCESSES and not signals
                    if not signals:
                        yield test, match[1], float(match[2])
                elif line.startswith("─"):
                    is_shown = False
                elif is_shown or re.match(r" *(SLOW|TERMINATING|Cancelling) |error", line):
                    print(line, end="", flush=True)


def escaped(name: str) -> str:
    return re.sub(r"[\\,)]", r"\\\g<0>", name)
