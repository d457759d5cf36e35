"""What must hold after each round. The clients, the kernels and the power switch are the judges."""

import re
import xml.etree.ElementTree as xml
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress

from ....lab import wait_until
from .clients import ADDRESSES
from .cluster import NODES, EnduringCluster
from .recipes import PAGES
from .rounds import HARMLESS, NODE_LOSSES, Round
from .work import KEY, api

MIB = 1 << 20
# The bounds of docs/reference/growth.md: a pattern, the most files, and the largest size with room for a last line.
FILE_BOUNDS = [
    ("var/log/rhapsody/journal.jsonl*", 4, 17 * MIB),
    ("var/log/rhapsody/audit.jsonl*", 8, 4 * MIB),
    ("var/log/rhapsody/core.log*", 2, 9 * MIB),
    ("var/log/rhapsody/agents.log*", 2, 9 * MIB),
    # Each of the 10 configurations with only a new budget has a mark beside it.
    ("var/lib/rhapsody/cib/*", 130, MIB),
    ("var/lib/rhapsody/transitions/*", 410, MIB),
    ("var/lib/rhapsody/*", 50, MIB),
    ("var/lib/rhapsody/pcsd/*", 50, MIB),
]
# How much a daemon may have beyond the most that any of its kind had in the first rounds.
ALLOWANCES = {"kB of memory": 16_000, "descriptors": 12, "threads": 8}
WARM_UP_ROUNDS = 3
# One restart, and one try on each other node.
CHECK_BUDGET = len(NODES)


def lost_writes(writes: Sequence[Sequence[str]], stored: Collection[str], was_forced: bool) -> list[str]:
    """Only a failover that a fault has forced may lose a write that no replica had."""
    return [
        number
        for word, number in writes
        if word == "missing" or (number not in stored and (word == "safe" or not was_forced))
    ]


def judge_record(record: Sequence[Sequence[str]], played: Round, lost_nodes: Collection[str]) -> list[str]:
    """Judges what the units and the power switch have recorded in one round."""
    found = []
    for action, subject, node in record:
        if action == "twice":
            found.append(f"{subject} was started on {node} while it ran")
        elif action == "interrupted" and node not in lost_nodes:
            found.append(f"the recovery of {subject} on {node} was ended before the timeout of its start")
        elif action == "fenced" and subject not in lost_nodes:
            found.append(f"{node} has fenced {subject} without a cause")
    kinds = played.kinds - HARMLESS - {"killed-pcsd", "new-key", "pause"}
    for unit in "shop", "worker":
        starts = sum(list(line[:2]) == ["started", unit] for line in record)
        if kinds <= {"backend-outage"} and not lost_nodes and starts > CHECK_BUDGET * len(kinds):
            found.append(f"{unit} was started {starts} times, although no restart could help")
    return found


def eventually(find: Callable[[], list[str]]) -> list[str]:
    """Replication and idle threads get a minute."""
    return [] if wait_until(lambda: not find(), 60, 10) else find()


class Audit:
    def __init__(self, cluster: EnduringCluster) -> None:
        self.cluster = cluster
        self.rounds = 0
        self.judged_lines = len(cluster.lines("record"))
        # The numbers that each service is known to have lost, with or without an excuse.
        self.gone: dict[str, set[str]] = {name: set() for name in ADDRESSES}
        self.usual: dict[tuple[str, str], int] = {}
        self.doubled: set[str] = set()

    def watch_addresses(self) -> None:
        """The nodes are read one after the other, so only a second look tells a move from two holders."""
        for name in ADDRESSES:
            if len(holders := self.cluster.holders(name)) > 1 and holders == self.cluster.holders(name):
                self.doubled.add(f"{' and '.join(holders)} had the address of {name} at the same time")

    def of_record(self, played: Round, lost_nodes: Collection[str]) -> list[str]:
        record = self.cluster.lines("record")[self.judged_lines :]
        self.judged_lines += len(record)
        doubled, self.doubled = self.doubled, set()
        return judge_record(record, played, lost_nodes) + sorted(doubled)

    def of_state(self, played: Round) -> list[str]:
        self.rounds += 1
        found = self.writes(bool(played.kinds & (NODE_LOSSES | {"database-crash"})))
        return found + eventually(self.agreement) + eventually(self.tokens) + self.files() + eventually(self.growth)

    def writes(self, was_forced: bool) -> list[str]:
        found = []
        for name, gone in self.gone.items():
            writes = [line for line in self.cluster.lines(f"{name}.writes") if line[1] not in gone]
            text = self.cluster.contents(name) if name in PAGES else (self.cluster.shared / f"{name}.data").read_text()
            stored = set(text.split())
            if lost := lost_writes(writes, stored, was_forced):
                kinds = sorted({word for word, number in writes if number in lost})
                found.append(f"{name} has lost {len(set(lost))} writes ({', '.join(kinds)}): {lost[0]} to {lost[-1]}")
            gone.update(lost_writes(writes, stored, False))
        return found

    def agreement(self) -> list[str]:
        cluster, found = self.cluster, []
        queries = {
            "CIB": "cibadmin -Q -o configuration",
            "corosync.conf": "cat /etc/corosync/corosync.conf",
            "key": KEY,
        }
        for name, query in queries.items():
            answers = {cluster.query(node, query) for node in NODES}
            if "" in answers or len({xml.canonicalize(text) if name == "CIB" else text for text in answers}) > 1:
                found.append(f"the nodes differ in their {name}")
        cib = cluster.cib("n1")
        for name, value in cluster.changes.items():
            if cib is None or cib.find(f".//nvpair[@name='{name}'][@value='{value}']") is None:
                found.append(f"the acknowledged change {name}={value} is lost")
        return found

    def tokens(self) -> list[str]:
        """The oldest and the newest ones, so that the audit does not grow with the rounds."""
        tokens = list(self.cluster.tokens.items())
        return [
            f"{node} answers {status} to a {'valid' if is_valid else 'revoked'} token"
            for token, is_valid in dict(tokens[:1] + tokens[-4:]).items()
            for node in NODES
            if (status := api(self.cluster, node, token, "nodes")) != ("200" if is_valid else "401")
        ]

    def files(self) -> list[str]:
        found = []
        for node in NODES:
            logs = "journalctl -q -u 'rhapsody*' | grep -ah 'panicked' - /var/log/rhapsody/* | head -n 1"
            if panic := self.cluster.query(node, logs):
                found.append(f"a log of {node} has a panic: {panic}")
            for pattern, count_max, bytes_max in FILE_BOUNDS:
                # A temporary file can vanish. The next round looks again.
                with suppress(FileNotFoundError):
                    sizes = [path.stat().st_size for path in self.cluster.disk(node).glob(pattern)]
                    if len(sizes) > count_max or max(sizes, default=0) > bytes_max:
                        found.append(f"{node} has {len(sizes)} files /{pattern}, of up to {max(sizes)} bytes")
        return found

    def growth(self) -> list[str]:
        found = []
        for node in NODES:
            usage = self.usage(node)
            self.cluster.note(f"{node} uses {usage}")
            for key, value in usage.items():
                if self.rounds <= WARM_UP_ROUNDS:
                    self.usual[key] = max(value, self.usual.get(key, 0))
                elif value > self.usual.setdefault(key, value) + ALLOWANCES[key[1]]:
                    found.append(f"{key[0]} on {node} has grown from {self.usual[key]} to {value} {key[1]}")
        return found

    def usage(self, node: str) -> dict[tuple[str, str], int]:
        """The most that a process of each of our daemons has."""
        usage: dict[tuple[str, str], int] = {}
        root = self.cluster.lab.root(node)
        for process in (root / "proc").glob("[0-9]*") if root else ():
            with suppress(OSError, KeyError):
                program, *arguments = (process / "cmdline").read_text(errors="replace").split("\0")
                if program.endswith(("rhapsody-core", "rhapsody-pcsd")):
                    status = dict(re.findall(r"(\w+):\s+(\d+)", (process / "status").read_text()))
                    values = int(status["RssAnon"]), len(list((process / "fd").iterdir())), int(status["Threads"])
                    name = f"{program.rpartition('/')[2]} {arguments[0]}".strip()
                    for unit, value in zip(ALLOWANCES, values, strict=True):
                        usage[name, unit] = max(value, usage.get((name, unit), 0))
        return usage
