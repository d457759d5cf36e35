"""Samples the nodes' addresses, so that neither engine's status has to be believed."""

import threading
from collections import Counter
from typing import Self

from .cluster import Cluster
from .services import ADDRESSES

INTERVAL_S = 0.1


class Watch:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        # How often each service's address has left a node that had power.
        self.stops = Counter[str]()
        self.twice = set[str]()
        self._has_ended = threading.Event()
        self._thread = threading.Thread(target=self._sample)

    def __enter__(self) -> Self:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._has_ended.set()
        self._thread.join()

    def _sample(self) -> None:
        before: dict[str, set[str]] = {}
        while not self._has_ended.wait(INTERVAL_S):
            now = {node: names for node in self.cluster.nodes if (names := self.cluster.addresses(node)) is not None}
            for node in before.keys() & now.keys():
                for name in before[node] - now[node]:
                    self.cluster.note(f"the address of {name} has left {node}")
                    self.stops[name] += 1
            for name in ADDRESSES:
                # It may have moved between two readings.
                if sum(name in names for names in now.values()) > 1 and len(self.cluster.holders(name)) > 1:
                    self.twice.add(name)
            before = now
