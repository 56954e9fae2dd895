"""Tests the choice of suites, the verdicts of a run, and the file .ci/suites."""

import contextlib
import io
import os
import pathlib
import tempfile
import unittest
import unittest.mock

import plan
import runner

COMMITS = [f"{number * 2_654_435_761 % 16 ** 7:07x}" for number in range(1, 201)]
CLASSES = {"a.OneTest": "a", "a.TwoTest": "a", "a.b.ThreeTest": "a", "c.FourTest": "c"}
SUITES = plan.parse("""
    [build]
    when = needed
    minutes = 0
    [base]
    when = always
    minutes = 17
    [inner]
    minutes = 4
    paths = a
    proofs = a.b.*
    [rest]
    minutes = 4
    paths = */format/*
    proofs = a.* c.*
    [named]
    minutes = 4
    proofs = a.OneTest
    [old]
    when = needed
    minutes = 3
    [upgrade]
    minutes = 4
    paths = upgrade
    needs = old
    [scenarios]
    when = changed
    minutes = 1
    paths = scenarios
    [long]
    when = all
    minutes = 1
    """, CLASSES)


def chosen(commit, *changed_files):
    return {suite.name for suite in plan.choose(SUITES, commit, changed_files, chosen_minutes=8)}


class ChoiceTest(unittest.TestCase):

    def test_a_class_belongs_to_the_suite_that_names_it_or_to_the_first_pattern(self):
        self.assertEqual(SUITES["named"].tests, {"a.OneTest": "a"})
        self.assertEqual(SUITES["inner"].tests, {"a.b.ThreeTest": "a"})
        self.assertEqual(SUITES["rest"].tests, {"a.TwoTest": "a", "c.FourTest": "c"})

    def test_a_name_without_a_class_is_an_error(self):
        with self.assertRaisesRegex(ValueError, "a.GoneTest"):
            plan.parse("[s]\nminutes = 1\nproofs = a.GoneTest", CLASSES)

    def test_changed_suites_come_first(self):
        for commit in COMMITS:
            self.assertEqual(chosen(commit, "a/X.java", "s/format/Y.java"), {"build", "base", "inner", "rest"})
            self.assertIn("named", chosen(commit, "m/src/test/java/dev/varve/a/OneTest.java"))

    def test_a_directory_is_no_prefix_of_a_name(self):
        self.assertFalse(SUITES["inner"].concerns("ab/X.java"))

    def test_the_minutes_include_what_a_suite_needs(self):
        for commit in COMMITS:
            self.assertEqual(chosen(commit, "upgrade"), {"base", "old", "upgrade"})

    def test_the_hash_gives_each_suite_its_turn(self):
        self.assertEqual(set().union(*map(chosen, COMMITS)), set(SUITES) - {"scenarios", "long"})
        self.assertIn("scenarios", chosen(COMMITS[0], "scenarios/queue.py"))

    def test_lanes_run_at_the_same_time(self):
        lanes = [plan.Suite("s", minutes, lane=lane) for minutes, lane in [(1, ""), (2, "a"), (2, "a"), (3, "b")]]
        self.assertEqual(plan.minutes(lanes), 5)


class VerdictTest(unittest.TestCase):

    def setUp(self):
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))

    def verdicts(self, keep_going):
        suites = [plan.Suite("good", 1, command="true"), plan.Suite("bad", 1, command="false | true"),
                  plan.Suite("dependent", 1, needs="bad", command="true"),
                  plan.Suite("good lane", 1, lane="a", command="true"),
                  plan.Suite("bad lane", 1, lane="b", command="false")]
        run = runner.Run(suites, COMMITS[0], keep_going, runner.Conda([], plan.ROOT))
        run.run_all()
        return list(run.verdicts.values())

    def test_a_run_ends_at_the_first_failure(self):
        self.assertEqual(self.verdicts(False), ["passed", "FAILED", "not run", "not run", "not run"])

    def test_a_run_that_goes_on_leaves_out_only_dependent_suites(self):
        self.assertEqual(self.verdicts(True), ["passed", "FAILED", "not run", "passed", "FAILED"])

    def test_maven_must_run_a_test_and_none_may_fail(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(unittest.mock.patch.object(plan, "ROOT", root))
        report = root / "module/target/surefire-reports/TEST-a.xml"
        report.parent.mkdir(parents=True)

        def passed(written=20, failures=0, errors=0, skipped=0):
            report.write_text(
                f'<testsuite name="a" tests="2" failures="{failures}" errors="{errors}" skipped="{skipped}"/>')
            os.utime(report, (written, written))
            return runner.tests_passed(since=10)

        self.assertTrue(passed(skipped=1))
        self.assertFalse(passed(failures=1) or passed(errors=1) or passed(skipped=2) or passed(written=5))


class SuitesFileTest(unittest.TestCase):
    suites = plan.read()

    def test_each_suite_is_complete(self):
        earlier = set()
        for suite in self.suites.values():
            with self.subTest(suite.name):
                self.assertIn(suite.when, ["always", "chosen", "changed", "all", "needed"])
                self.assertEqual(sum(map(bool, [suite.tests, suite.maven, suite.command])), 1)
                self.assertLessEqual(set(suite.needed()), earlier, "it needs a later suite, or one with a lane")
                self.assertFalse(suite.lane and not suite.command, "only a script can have a lane")
            if not suite.lane:
                earlier.add(suite.name)

    def test_each_path_exists(self):
        files = runner.git_files("ls-files")
        for path in {path for suite in self.suites.values() for path in suite.paths.split()}:
            self.assertTrue(any(map(plan.Suite("s", 0, paths=path).concerns, files)), path)

    def test_each_suite_can_be_chosen(self):
        ever = {suite for commit in COMMITS for suite in plan.choose(self.suites, commit, None)}
        never = [suite.name for suite in self.suites.values() if suite not in ever and suite.when != "all"]
        self.assertEqual(never, [])


if __name__ == "__main__":
    os.chdir(plan.ROOT)
    unittest.main()
