"""The draw, the recipes' blocks and the audit's rules, without a lab."""

import itertools
import unittest

from ..scenario import Step
from . import recipes
from .audit import judge_record, lost_writes
from .rounds import KINDS, NODE_LOSSES, Round, draw


class Endurance(unittest.TestCase):
    def test_a_seed_draws_every_kind_before_it_repeats_one(self) -> None:
        for seed in range(50):
            rounds, again = (list(itertools.islice(draw(seed), 40)) for _ in range(2))
            self.assertEqual(rounds, again)
            self.assertCountEqual([step.event for played in rounds for step in played.steps][: len(KINDS)], KINDS)
            self.assertTrue(all(len(played.kinds & NODE_LOSSES) <= 1 for played in rounds))

    def test_the_recipes_get_names_of_their_own(self) -> None:
        for name in recipes.PAGES:
            script = "".join(script for _, script in recipes.blocks(name, "Set up"))
            self.assertIn(f"group add {name}-primary {name}-address {name}-jobs", script)
            self.assertEqual("10.77.0.100" in script, name == "postgres")

    def test_only_a_forced_failover_excuses_the_loss_of_a_write_without_a_replica(self) -> None:
        writes = [("safe", "1"), ("safe", "2"), ("alone", "3"), ("safe", "4"), ("missing", "4")]
        self.assertEqual(lost_writes(writes, {"1", "4"}, was_forced=True), ["2", "4"])
        self.assertEqual(lost_writes(writes, {"1", "4"}, was_forced=False), ["2", "3", "4"])

    def test_fencings_and_restarts_need_a_cause(self) -> None:
        for kind, lines, lost_nodes, count in [
            ("split", ["fenced n2 n1"], ["n2"], 0),
            ("split", ["fenced n1 n2", "twice shop n2"], ["n2"], 2),
            ("slow-recovery", ["interrupted worker n1"], [], 1),
            ("backend-outage", ["started shop n1"] * 3, [], 0),
            ("backend-outage", ["started shop n1"] * 4, [], 1),
            ("backend-outage", ["started worker n1"] * 4, [], 1),
            ("killed-pcsd", ["started shop n1"], [], 1),
        ]:
            found = judge_record([line.split() for line in lines], Round((Step(kind),), 0), lost_nodes)
            self.assertEqual(len(found), count, found)
