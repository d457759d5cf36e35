"""The parts that need no lab: python3 -m unittest tests.suites.twin.test_twin"""

import subprocess
import tempfile
import unittest
import xml.etree.ElementTree as xml
from dataclasses import replace
from pathlib import Path

from .events import CONDITIONS, EVENTS
from .families import FAMILIES, generate
from .installed import events as installed
from .installed.services import Processes, overlaps, switched
from .outcome import Outcome, matches, worse
from .services import Call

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
            "calls of db@n1 overlap": replace(HEALTHY, overlaps=["db@n1"]),
            "board-n1 for n1 is switched": replace(HEALTHY, switched=["board-n1 for n1"]),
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

    def test_a_switch_counts_although_the_node_keeps_its_power(self) -> None:
        theirs = replace(HEALTHY, switched=["hypervisor for n3"])
        ours = replace(HEALTHY, switched=["hypervisor for n2", "hypervisor for n3"])
        self.assertEqual(list(worse(ours, theirs)), ["hypervisor for n2 is switched"])
        self.assertFalse(matches(ours, theirs))
        self.assertTrue(matches(theirs, ours))


class AgentCalls(unittest.TestCase):
    def test_only_a_fencing_may_meet_a_monitor_or_another_fencing(self) -> None:
        counts = {
            "monitor+off": False,
            "reboot+monitor": False,
            "off+off": False,
            "monitor+monitor": True,
            "status+monitor": True,
            "status+off": True,
            "start+validate-all": True,
        }
        for pair, expected in counts.items():
            with self.subTest(pair):
                self.assertEqual(overlaps([Call("1", "n1", "x", "overlap", "-", pair)]), ["x"] * expected)

    def test_a_device_and_its_target_name_a_switch(self) -> None:
        calls = [Call("1", node, "hypervisor", "switch", "-", "n3") for node in ("n1", "n2")]
        self.assertEqual(switched([*calls, Call("2", "n1", "db", "stop", "Started", "ok")]), ["hypervisor for n3"])

    def test_the_scripts_see_a_call_for_as_long_as_it_runs(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        services = Processes(directory)
        services.install(generate("installed", 1).devices)

        def command(node: str, subject: str, then: str = "") -> list[str]:
            script = f'. "$0/node/common.sh"; dir=$0 node={node}; begin_call {subject} status || exit 1; {then}'
            return ["bash", "-c", script, str(directory)]

        def is_alone(subject: str) -> bool:
            return subprocess.run(command("n2", subject), check=False).returncode == 0

        with subprocess.Popen(
            command("n1", "board", "echo; read"), stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as first:
            first.stdout.readline()
            self.assertTrue(is_alone("strip"))
            with services.during("paused", "n1"):
                self.assertTrue(is_alone("board"))
            self.assertEqual(overlaps(services.calls()), [])
            self.assertFalse(is_alone("board"))
            first.kill()
        self.assertTrue(is_alone("board"))
        self.assertEqual([(call.resource, call.mode) for call in services.calls()], [("board", "status+status")])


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

    def test_a_hundred_installed_seeds_have_every_event(self) -> None:
        scenarios = [generate("installed", seed) for seed in range(1, 101)]
        self.assertEqual(scenarios, [generate("installed", seed) for seed in range(1, 101)])
        self.assertEqual({step.event for scenario in scenarios for step in scenario.steps}, set(installed.EVENTS))
        self.assertEqual({extra.kind for scenario in scenarios for extra in scenario.extras}, {"check", "upgrade"})
        for scenario in scenarios:
            resources = [element.get("id") for element in xml.fromstring(scenario.configuration).iter("primitive")]
            self.assertLessEqual({step.target for step in scenario.steps}, {*resources, *scenario.nodes})

    def test_what_only_our_side_does_is_no_part_of_a_recording(self) -> None:
        scenario = next(filter(lambda drawn: drawn.extras, (generate("installed", seed) for seed in range(20))))
        self.assertEqual(scenario.seen_by_pacemaker(), replace(scenario, extras=()).seen_by_pacemaker())
        slower = replace(scenario, devices=replace(scenario.devices, delay_s=9))
        self.assertNotEqual(scenario.seen_by_pacemaker(), slower.seen_by_pacemaker())
