"""Takes one seed to its verdict."""

import os
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, NamedTuple

from .cluster import Cluster
from .engines import EMBEDDED, PACEMAKER, Engine
from .families import generate
from .lab import Lab, LabError
from .outcome import Outcome, worse
from .play import Player
from .recordings import Recordings


class Verdict(NamedTuple):
    kind: Literal["same", "different", "worse", "recorded", "not run"]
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
        self.recordings.store(cluster.scenario, outcomes)
        return outcomes

    def compare(self, seed: int) -> Verdict:
        """Ends at the first difference, since later steps would not meet the same situation."""
        cluster = self.cluster(seed, EMBEDDED)
        scenario, player = cluster.scenario, Player(cluster)
        recording = self.recordings.load(scenario) or self.record(seed)
        with cluster.running():
            for number, (step, theirs) in enumerate(zip(scenario.steps, recording, strict=False)):
                ours = player.play(step, theirs)
                reasons = list(worse(ours, theirs))
                if reasons or not ours.same_state(theirs) or theirs.is_stuck() != ours.is_stuck():
                    lines = [
                        str(scenario),
                        f"step {number}: {step}",
                        *reasons,
                        f"ours:      {ours}",
                        f"Pacemaker: {theirs}",
                    ]
                    return Verdict("worse" if reasons else "different", "\n    ".join(lines))
        shutil.rmtree(cluster.directory)
        return Verdict("same", f"{scenario}, {len(recording) - 1} of {len(scenario.steps) - 1} steps")
