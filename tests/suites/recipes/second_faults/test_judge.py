"""The parts that need no lab: python3 -m unittest tests.suites.recipes.second_faults.test_judge"""

import subprocess
import unittest
from pathlib import Path

from . import services
from .judge import Cost, Result, faults, outage_s, recorded
from .rows import ROWS


def result(fenced=(), problems=(), **cost):
    return Result({"pgsql": Cost(**cost)}, list(fenced), list(problems))


class Verdicts(unittest.TestCase):
    def test_what_costs_more_than_on_pacemaker_fails(self):
        theirs = result(outage_s=60)
        for ours, fault in [
            (result(outage_s=70), "pgsql was out for 70 s, and on Pacemaker for 60 s"),
            (result(lost=1), "pgsql has lost 1 acknowledged writes"),
            (result(stops=1), "pgsql was stopped 1 times, and on Pacemaker 0 times"),
            (result(fenced=["n1"]), "n1 was fenced"),
            (result(problems=["RESOURCE_FAILS pgsql"]), "the status still has RESOURCE_FAILS pgsql"),
        ]:
            self.assertEqual(faults(ours, theirs), [fault])

    def test_what_pacemaker_costs_too_passes(self):
        same = {"fenced": ["n2"], "problems": ["RESOURCE_FAILS pgsql"], "stops": 1}
        self.assertEqual(faults(result(outage_s=69, lost=9, **same), result(outage_s=60, lost=5, **same)), [])

    def test_pacemaker_excuses_no_second_copy_and_no_stale_warning(self):
        both = result(ran_twice=True, problems=["FENCING_FAILS"])
        self.assertEqual(faults(both, both), ["pgsql ran twice", "the status still has FENCING_FAILS"])

    def test_an_outage_is_the_sum_of_the_long_gaps_outside_the_excused_time(self):
        times = [0, 1, 31, 33, 43]
        self.assertEqual([outage_s(times, excused) for excused in [(0, 0), (25, 32), (50, 60)]], [40, 34, 40])


class Table(unittest.TestCase):
    def test_each_row_is_a_case_and_has_a_result_of_pacemaker(self):
        cases = subprocess.check_output([Path(__file__).parents[1] / "run", "--list"], text=True).split()
        self.assertEqual([case.split("::")[2] for case in cases if case.startswith("second-faults::")], list(ROWS))
        self.assertEqual(recorded().keys(), ROWS.keys())
        for name, theirs in recorded().items():
            self.assertEqual(theirs.costs.keys(), services.ADDRESSES.keys(), name)

    def test_the_recipes_share_no_resource(self):
        nodes = ("n1", "n2")
        scripts = [script for name in services.ADDRESSES for _, script in services.blocks(name, "Set up", nodes, {})]
        lines = [line.split() for script in scripts for line in script.splitlines()]
        names = [words[3] for words in lines if words[:3] == ["rhapsody", "resource", "create"]]
        self.assertEqual(len(names), 14)
        self.assertEqual(len(set(names)), 14)
