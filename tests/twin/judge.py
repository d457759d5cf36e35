"""Takes one seed to its verdict."""

import os
import shutil
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Literal, NamedTuple

from .cluster import Cluster
from .engines import EMBEDDED, PACEMAKER, Engine
from .families import generate
from .lab import Lab, LabError
from .outcome import Outcome, matches, worse
from .play import Player
from .recordings import Recordings

# How often Pacemaker runs a scenario before ours counts as worse.
PACEMAKER_RUNS = 3


class MispredictionError(Exception):
    pass


class Verdict(NamedTuple):
    kind: Literal["same", "different", "race", "worse", "mispredicted", "recorded", "not run"]
    detail: str


@dataclass(frozen=True)
class Judge:
    programs: Path
    runs: Path
    recordings: Recordings
    family: str

    def cluster(self, seed: int, engine: Engine) -> Cluster:
        directory = self.runs / f"{self.family}-{seed}" / engine.name
        shutil.rmtree(directory, ignore_errors=True)
        return Cluster(Lab(self.programs, f"twin-{os.getpid()}-{seed}"), engine, generate(self.family, seed), directory)

    def record(self, seed: int) -> list[Outcome]:
        cluster = self.cluster(seed, PACEMAKER)
        player, outcomes = Player(cluster), []
        with cluster.running():
            for step in cluster.scenario.steps:
                outcomes.append(player.play(step))
                if not outcomes[0].roles or outcomes[0].off or outcomes[0].is_stuck():
                    raise LabError(f"Pacemaker does not run the layout; see {cluster.directory}")
                if outcomes[-1].is_stuck():
                    break
        if player.mispredictions:
            raise MispredictionError(f"on Pacemaker, {player.mispredictions[0]}; see {cluster.directory}")
        self.recordings.add(cluster.scenario, outcomes)
        return outcomes

    def compare(self, seed: int) -> Verdict:
        """Ends at the first difference, since later steps would not meet the same situation."""
        cluster = self.cluster(seed, EMBEDDED)
        scenario, player = cluster.scenario, Player(cluster)
        recording = next(iter(self.recordings.load(scenario)), None) or self.record(seed)
        outcomes = []
        with cluster.running():
            for step, theirs in zip(scenario.steps, recording, strict=False):
                outcomes.append(ours := player.play(step, theirs))
                if not matches(ours, theirs):
                    break
        if player.mispredictions:
            raise MispredictionError(f"on the embedded engine, {player.mispredictions[0]}; see {cluster.directory}")
        if matches(ours, theirs):
            shutil.rmtree(cluster.directory)
            steps = f"{len(outcomes) - 1} of {len(scenario.steps) - 1} steps"
            return Verdict("same", f"{scenario}, {steps}, {player.predictions} predicted")
        reasons = list(worse(ours, theirs))
        lines = [str(scenario), f"step {len(outcomes) - 1}: {step}", *reasons]
        detail = "\n    ".join([*lines, f"ours:      {ours}", f"Pacemaker: {theirs}"])
        if not reasons:
            return Verdict("different", detail)
        return Verdict("race" if not ours.twice and self.pacemaker_can_reach(seed, outcomes) else "worse", detail)

    def pacemaker_can_reach(self, seed: int, ours: list[Outcome]) -> bool:
        known = self.recordings.load(generate(self.family, seed))
        runs = chain(known, (self.record(seed) for _ in range(len(known), PACEMAKER_RUNS)))
        return any(len(theirs) >= len(ours) and all(map(matches, ours, theirs)) for theirs in runs)
