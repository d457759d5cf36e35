"""The parts that need no lab: python3 -m unittest tests.twin.test_twin"""

import unittest
import xml.etree.ElementTree as xml
from dataclasses import replace

from .events import CONDITIONS, EVENTS
from .families import FAMILIES, generate
from .outcome import Outcome, worse

HEALTHY = Outcome({"db": {"n1": "Promoted", "n2": "Started"}})


class Verdicts(unittest.TestCase):
    def test_a_harm_counts_only_if_pacemaker_avoids_it(self) -> None:
        harms = {
            "db is down": Outcome({"db": {"n1": "Promoted"}}),
            "db is not promoted": Outcome({"db": {"n1": "Started", "n2": "Started"}}),
            "db runs twice": replace(HEALTHY, twice=["db"]),
            "db restarts needlessly": replace(HEALTHY, stops={"db": 1}),
            "db is demoted needlessly": replace(HEALTHY, demotions={"db": 1}),
            "n3 is fenced": replace(HEALTHY, off=["n3"]),
            "the command hangs": replace(HEALTHY, command="hangs"),
            "the command fails": replace(HEALTHY, command="fails"),
            "the cluster does not settle": replace(HEALTHY, settled=False),
        }
        for reason, harmed in harms.items():
            with self.subTest(reason):
                self.assertEqual(list(worse(harmed, HEALTHY)), [reason])
                self.assertEqual(list(worse(harmed, harmed)), [])
                self.assertEqual(list(worse(HEALTHY, harmed)), [])

    def test_one_copy_is_enough_where_pacemaker_runs_two(self) -> None:
        doubled = Outcome({"app": {"n1": "Started", "n2": "Started"}}, twice=["app"])
        self.assertEqual(list(worse(Outcome({"app": {"n1": "Started"}}, stops={"app": 1}), doubled)), [])
        self.assertEqual(list(worse(Outcome({}), doubled)), ["app is down"])

    def test_another_node_is_different_but_not_worse(self) -> None:
        swapped = Outcome({"db": {"n1": "Started", "n2": "Promoted"}})
        self.assertEqual(list(worse(swapped, HEALTHY)), [])
        self.assertFalse(swapped.same_state(HEALTHY))


class Scenarios(unittest.TestCase):
    def test_steps_are_repeatable_and_name_what_exists(self) -> None:
        for family in FAMILIES:
            for seed in range(40):
                scenario = generate(family, seed)
                self.assertEqual(scenario, generate(family, seed))
                resources = [element.get("id") for element in xml.fromstring(scenario.configuration).iter("primitive")]
                for number, step in enumerate(scenario.steps):
                    self.assertIn(step.event, EVENTS)
                    self.assertIn(step.target, [*resources, *scenario.nodes, *range(number)])
                    self.assertTrue(step.condition is None or step.condition[0] in CONDITIONS)

    def test_a_hundred_seeds_disturb_every_action(self) -> None:
        actions = {
            fault.action for seed in range(1, 101) for step in generate("general", seed).steps for fault in step.faults
        }
        usual = {"start", "stop", "monitor", "promote", "demote"}
        self.assertEqual(actions, usual | {"probe", "notify", "reload-agent", "migrate_to", "migrate_from"})
