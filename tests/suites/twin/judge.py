"""Takes one seed to its verdict."""

import os
import shutil
from dataclasses import dataclass
from itertools import chain
from pathlib import Path
from typing import Literal, NamedTuple

from ...lab import Lab, LabError
from .cluster import Cluster
from .engines import EMBEDDED, PACEMAKER, Engine
from .families import generate
from .installed.cluster import InstalledCluster
from .installed.play import InstalledPlayer
from .installed.scenario import InstalledScenario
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
    pacemaker_runs: int = PACEMAKER_RUNS

    def player(self, seed: int, engine: Engine) -> Player:
        directory = self.runs / f"{self.family}-{seed}" / engine.name
        shutil.rmtree(directory, ignore_errors=True)
        lab, scenario = Lab(self.programs, f"twin-{os.getpid()}-{seed}"), generate(self.family, seed)
        if isinstance(scenario, InstalledScenario):
            return InstalledPlayer(InstalledCluster(lab, engine, scenario, directory))
        return Player(Cluster(lab, engine, scenario, directory))

    def record(self, seed: int) -> list[Outcome]:
        player = self.player(seed, PACEMAKER)
        cluster, outcomes = player.cluster, []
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
        player = self.player(seed, EMBEDDED)
        cluster, scenario = player.cluster, player.cluster.scenario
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
        lines = [str(scenario), scenario.describe(len(outcomes) - 1), *reasons]
        detail = "\n    ".join([*lines, f"ours:      {ours}", f"Pacemaker: {theirs}"])
        if not reasons:
            return Verdict("different", detail)
        is_race = not ours.twice and not ours.overlaps and self.pacemaker_can_reach(seed, outcomes)
        return Verdict("race" if is_race else "worse", detail)

    def pacemaker_can_reach(self, seed: int, ours: list[Outcome]) -> bool:
        known = self.recordings.load(generate(self.family, seed))
        runs = chain(known, (self.record(seed) for _ in range(len(known), self.pacemaker_runs)))
        return any(len(theirs) >= len(ours) and all(map(matches, ours, theirs)) for theirs in runs)
