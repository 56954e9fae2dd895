"""Tests the choice of suites, their records, the verdicts of a run, and the file .ci/suites."""

import argparse
import contextlib
import io
import math
import os
import pathlib
import re
import signal
import tempfile
import unittest
import unittest.mock

import git
import plan
import records
import runner
import runs
import seeds
import suites
import surefire
import tools
from suites import Suite

CLASSES = {"a.OneTest": "a", "a.TwoTest": "a", "a.b.ThreeTest": "a", "c.FourTest": "c"}
SUITES = suites.parse("""
    [build]
    when = needed
    minutes = 3
    [base]
    when = always
    minutes = 12
    contains = build
    [launcher]
    when = always
    minutes = 8
    paths = launcher
    only-paths = yes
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
    minutes = 1
    paths = scenarios
    only-paths = yes
    [long]
    when = hunt
    minutes = 1
    paths = long
    [older-upgrade]
    when = release
    minutes = 1
    """, CLASSES)


class Changed:
    """Records by which every suite has passed, and then these files have changed."""

    def __init__(self, *files):
        self.files = files
        self.passed = {}

    def seconds(self, suite):
        return self.passed.get(suite.name, 0)

    def counts_for_release(self, suite):
        return not self.files

    def paths_changed(self, suite):
        return any(map(suite.concerns, self.files))

    def is_current(self, suite):
        return not (self.paths_changed(suite) if suite.only_paths else self.files)


def names(planned):
    return [suite.name for suite in planned]


def by_name(some):
    return {suite.name: suite for suite in some}


def chosen(*changed_files):
    return set(names(plan.ordinary(SUITES, Changed(*changed_files))))


class ChoiceTest(unittest.TestCase):

    def test_a_class_belongs_to_the_suite_that_names_it_or_to_the_first_pattern(self):
        self.assertEqual(SUITES["named"].tests, {"a.OneTest": "a"})
        self.assertEqual(SUITES["inner"].tests, {"a.b.ThreeTest": "a"})
        self.assertEqual(SUITES["rest"].tests, {"a.TwoTest": "a", "c.FourTest": "c"})

    def test_a_name_without_a_class_is_an_error(self):
        for key in ["proofs", "quick"]:
            with self.assertRaisesRegex(ValueError, "a.GoneTest"):
                suites.parse(f"[s]\nminutes = 1\n{key} = a.GoneTest", CLASSES)

    def test_a_mistake_names_its_suite(self):
        for text in ["minutes = 1\nwen = always", "minutes = soon", "when = hunt", "minutes = 1\nshards.minutes = 1"]:
            with self.assertRaisesRegex(ValueError, "the suite s "):
                suites.parse(f"[s]\n{text}", CLASSES)

    def test_each_shape_and_part_is_a_suite_with_its_own_keys_over_those_of_its_section(self):
        found = suites.parse("""
            [s]
            minutes = 1
            proofs = a.OneTest
            options = -Dx
            shapes = cluster shards
            cluster.minutes = 2
            cluster.proofs = a.TwoTest
            shards.minutes = 3
            shards.when = hunt
            shards.options = -Dy
            shards.parts = 2
            """, CLASSES)
        self.assertEqual([(each.name, each.minutes, each.when, each.options, *each.tests) for each in found.values()], [
            ("s", 1, "chosen", "-Dx", "a.OneTest"),
            ("s-on-cluster", 2, "chosen", "-Dx", "a.TwoTest"),
            ("s-on-shards-1", 3, "hunt", "-Dx -Dvarve.shards=true -Dy -Dvarve.part=1/2", "a.OneTest"),
            ("s-on-shards-2", 3, "hunt", "-Dx -Dvarve.shards=true -Dy -Dvarve.part=2/2", "a.OneTest")])
        with self.assertRaisesRegex(ValueError, "no shape zones"):
            suites.parse("[s]\nminutes = 1\nshapes = zones", CLASSES)

    def test_changed_suites_come_first(self):
        self.assertEqual(chosen("a/X.java", "s/format/Y.java"), {"build", "base", "inner", "rest"})
        self.assertIn("named", chosen("m/src/test/java/dev/varve/a/OneTest.java"))

    def test_a_directory_is_no_prefix_of_a_name(self):
        self.assertFalse(SUITES["inner"].concerns("ab/X.java"))

    def test_the_minutes_include_what_a_suite_needs(self):
        self.assertEqual(chosen("upgrade"), {"base", "old", "upgrade"})

    def test_the_oldest_pass_comes_first_so_each_suite_gets_its_turn(self):
        passes = Changed()
        for second in range(1, 4):
            passes.passed |= dict.fromkeys(names(plan.ordinary(SUITES, passes)), second)
        self.assertEqual(set(passes.passed), set(SUITES) - {"launcher", "scenarios", "long", "older-upgrade"})
        self.assertIn("scenarios", chosen("scenarios/queue.py"))

    def test_a_suite_of_every_run_takes_the_time_of_chosen_ones(self):
        self.assertEqual(chosen("launcher", "a/X.java"), {"base", "launcher"})

    def test_lanes_run_at_the_same_time(self):
        lanes = [Suite("s", minutes, lane=lane) for minutes, lane in [(1, ""), (2, "a"), (2, "a"), (3, "b")]]
        self.assertEqual(plan.minutes(lanes), 5)

    def test_the_gate_has_all_but_the_long_suites_until_they_have_passed(self):
        self.assertEqual(names(plan.gate(SUITES, Changed())), [])
        self.assertEqual(set(SUITES) - set(names(plan.gate(SUITES, Changed("x")))), {"build", "old", "long"})

    def test_the_hunt_has_the_long_suites_whose_own_paths_have_changed(self):
        self.assertEqual(names(plan.hunt(SUITES, Changed("a/X.java"))), [])
        self.assertEqual(names(plan.hunt(SUITES, Changed("long/X.java"))), ["long"])

    def test_a_limit_passes_over_long_suites_and_counts_the_build(self):
        wanted = [SUITES[name] for name in ["base", "inner", "rest", "long"]]
        self.assertEqual(names(plan.fill(SUITES, [], wanted, 10)), ["build", "inner", "long"])

    def test_only_suites_with_equal_options_and_other_classes_share_maven(self):
        def suite(name, minutes=1, test=None, **fields):
            return Suite(name, minutes, tests={test or name: "m"}, **({"proofs": "*"} | fields))

        later = [suite("options", options="-Dx"), suite("same class", test="first#method"), suite("long", 6),
                 suite("quick", proofs="", quick="*"), Suite("script", 1, command="true"), suite("equal")]
        self.assertEqual(names(plan.batch(suite("first"), later, math.inf)), ["first", "equal"])
        self.assertEqual(names(plan.batch(suite("first"), later, 1.5)), ["first"])


class InClone(unittest.TestCase):
    """Runs in a new clone, in which the module `program/cli` needs `a`."""

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.chdir(self.root))
        self.enterContext(unittest.mock.patch.object(suites, "ROOT", self.root))
        self.output = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        for cached in [suites.modules, suites.with_dependencies, suites.with_fixtures, suites.tests_that_others_use]:
            cached.cache_clear()
            self.addCleanup(cached.cache_clear)
        git.ask("init", "--quiet")
        self.write(".gitignore", "target/")
        for module in ["a", "c", "m", "program/cli"]:
            self.write("pom.xml", f"<module>{module}</module>\n")
            self.write(f"{module}/pom.xml", f"<artifactId>varve-{module.rpartition('/')[2]}</artifactId>\n")
        self.write("program/cli/pom.xml", "<artifactId>varve-a</artifactId>")
        self.write("c/pom.xml", "<artifactId>varve-m</artifactId>\n<version/>\n<type>test-jar</type>")
        self.write("a/src/test/java/dev/varve/a/OneTest.java", "class OneTest extends BaseTest")
        self.commit(".ci/suites", "a/pom.xml", "c/pom.xml", "a/src/main/A.java")

    def write(self, file, text="\n"):
        (self.root / file).parent.mkdir(parents=True, exist_ok=True)
        with (self.root / file).open("a") as opened:
            opened.write(text)

    def commit(self, *files):
        for file in files:
            self.write(file)
        git.ask("add", "--all")
        git.ask("-c", "user.name=T", "-c", "user.email=t@example.org", "-c", "commit.gpgsign=false", "commit",
                "--quiet", "--message=change")


class RecordsTest(InClone):
    SOME = [Suite("a", 1, paths="a docs/a.md", tests={"a.OneTest": "a"}), Suite("c", 1, tests={"c.FourTest": "c"}),
            Suite("script", 1, paths="a scripts", command="true"), Suite("everything", 1, paths="*"),
            Suite("chart", 1, paths="chart", only_paths="yes")]

    def pass_all(self):
        return [records.Records().write(suite) for suite in self.SOME]

    def stale(self):
        now = records.Records()
        return " ".join(suite.name for suite in self.SOME if not now.is_current(suite))

    def test_a_change_makes_only_the_suites_stale_that_depend_on_it(self):
        self.assertEqual(self.stale(), "a c script everything chart")
        for file, stale in {
            ".ci/verified": "",
            "README.md": "everything",
            "scripts/README.md": "everything",
            "docs/a.md": "a everything",
            "a/src/test/java/dev/varve/a/OneTest.java": "a everything",
            "a/src/test/java/dev/varve/a/BaseTest.java": "a everything",
            "a/src/test/java/dev/varve/a/Helper.java": "a everything",
            "a/src/test/resources/golden.bin": "a everything",
            "a/src/test/java/dev/varve/a/TwoTest.java": "everything",
            "a/src/main/A.java": "a script everything",
            "c/src/main/C.java": "c everything",
            "m/src/test/java/dev/varve/m/Fixture.java": "c everything",
            "program/cli/src/main/Main.java": "script everything",
            "scripts/run": "script everything",
            "packaging/varve": "script everything",
            "pom.xml": "a c script everything",
            "chart/values.yaml": "everything chart",
        }.items():
            with self.subTest(file):
                self.pass_all()
                self.write(file)
                self.assertEqual(self.stale(), stale, "before the commit")
                self.commit()
                self.assertEqual(self.stale(), stale)

    def test_a_pass_on_uncommitted_sources_is_not_recorded(self):
        self.write("c/src/main/C.java")
        self.assertEqual(self.pass_all(), ["c/src/main/C.java"] * 5)
        self.assertIsNone(records.Records().write(Suite("long", 1, "hunt", tests={"a.OneTest": "a"})))
        (self.root / "c/src/main/C.java").unlink()
        self.assertEqual(self.stale(), "a c script everything chart")

    def test_a_change_during_the_run_is_noticed(self):
        started = records.Records()
        os.utime("a/src/main/A.java", (1, 1))  # As after a change that was taken back.
        self.assertEqual(started.write(self.SOME[0]), "a/src/main/A.java")

    def test_a_record_counts_only_for_the_suite_and_commit_for_which_it_was_written(self):
        self.pass_all()
        self.assertFalse(records.Records().is_current(Suite("script", 1, command="true --more")))
        self.assertTrue(records.Records().is_current(Suite("script", 2, command="true")))
        old = git.ask("rev-parse", "HEAD")
        self.commit("pom.xml", "chart/values.yaml")
        file = pathlib.Path(records.FILE)
        file.write_text(file.read_text().replace(old, git.ask("rev-parse", "HEAD")))
        self.assertEqual(self.stale(), "a c script everything chart")

    def test_a_commit_that_the_clone_lacks_counts_as_no_pass(self):
        records.Records().replace(self.SOME[0], ["1" * 40, records.checksum(self.SOME[0], "1" * 40)])
        self.assertFalse(records.Records().is_current(self.SOME[0]))

    def test_the_gate_counts_only_passes_on_this_commit_apart_from_documents(self):
        for file, due in {
            ".ci/verified": "",
            "docs/chart.svg": "everything",
            "docs/a.md": "a everything",
            "c/src/main/C.java": "a c script everything chart",
            "a/src/test/java/dev/varve/a/TwoTest.java": "a c script everything chart",
        }.items():
            self.pass_all()
            self.commit(file)
            self.assertEqual(names(plan.gate(by_name(self.SOME), records.Records())), due.split(), file)

    def test_all_parts_of_a_check_name_the_same_commit(self):
        checked = git.ask("rev-parse", "HEAD")
        for suite in self.SOME:
            records.Records().write(suite)
            self.commit()
        self.assertEqual({commit for commit, _ in records.read().values()}, {checked})

    def test_a_new_feature_makes_the_long_suites_due(self):
        def some(feature):
            return [Suite(when, 1, when, last_feature=feature) for when in ["hunt", "chosen"]]

        for suite in some("merges"):
            records.Records().write(suite)
        self.commit("a/src/main/A.java")
        self.assertEqual(list(map(records.Records().paths_changed, some("merges"))), [False, False])
        self.assertEqual(list(map(records.Records().paths_changed, some("zones"))), [True, False])

    def test_the_gate_has_fixed_seeds_and_a_hunt_keeps_its_fresh_ones_until_it_ends(self):
        def samples(*named, hunt=True, sample=None):
            options = argparse.Namespace(names=named, release=not named, hunt=hunt, sample=sample)
            chosen_seeds = runner.choose(SUITES, records.Records(), options)[1]
            return [chosen_seeds.of(SUITES[name]) for name in ["inner", "long"]]

        self.enterContext(unittest.mock.patch.object(seeds, "draw", side_effect=range(11, 20)))
        self.assertEqual(samples(), [seeds.FIXED, 11])
        self.commit("a/src/main/A.java")
        self.assertEqual([samples(), samples("long")], [[seeds.FIXED, 11]] * 2)
        self.assertEqual(samples("inner"), [12, seeds.FIXED])
        self.assertEqual(samples("inner", "long", hunt=False), [seeds.FIXED] * 2)
        self.assertEqual(samples("inner", "long", sample=5), [5, 5])
        seeds.end_hunt()
        self.assertEqual(samples(), [seeds.FIXED, 13])


class VerdictTest(InClone):

    def run_suites(self, planned, keep_going=True, hunted=(), **options):
        run = runs.Run(by_name(planned), planned, records.Records(), tools.Conda([], self.root),
                       seeds.Seeds(hunted, 7), keep_going, **options)
        run.run_all()
        return list(run.verdicts.values())

    def verdicts(self, keep_going):
        return self.run_suites([Suite("good", 1, command="true"), Suite("bad", 1, command="false | true"),
                                Suite("dependent", 1, needs="bad", command="true"),
                                Suite("good-lane", 1, lane="a", command="true"),
                                Suite("bad-lane", 1, lane="b", command="false")], keep_going)

    def test_a_run_ends_at_the_first_failure(self):
        self.assertEqual(self.verdicts(False), ["passed", "FAILED", "not run", "not run", "not run"])

    def test_a_run_that_goes_on_leaves_out_only_dependent_suites(self):
        self.assertEqual(self.verdicts(True), ["passed", "FAILED", "not run", "passed", "FAILED"])
        self.assertEqual(set(records.read()), {"good", "good-lane"})

    def test_an_interrupted_run_keeps_its_records_and_continues(self):
        # A background job ignores this signal.
        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        some = [Suite("first", 1, command="true"),
                Suite("second", 1, command="mkdir target 2>&- || exit 0; kill -INT $PPID; sleep 600"),
                Suite("third", 1, command="true")]
        self.assertEqual(self.run_suites(some), ["passed", "not run", "not run"])
        rest = plan.gate(by_name(some), records.Records())
        self.assertEqual(names(rest), ["second", "third"])
        self.assertEqual(self.run_suites(rest), ["passed", "passed"])

    def test_no_suite_starts_that_would_end_too_late(self):
        some = [Suite("long", 2000, command="true"), Suite("short", 1, command="true")]
        self.assertEqual(self.run_suites(some, limit=1000), ["not run", "passed"])

    def test_required_suites_always_run_and_keep_their_time_free(self):
        some = [Suite("short", 1, command="true"), Suite("long", 2000, command="true")]
        self.assertEqual(self.run_suites(some, optional=some[:1]), ["not run", "passed"])

    def test_only_fixed_seeds_count_for_the_gate_and_only_fresh_ones_for_the_hunt(self):
        some = [Suite("gate", 1, command="((SAMPLE != 7))"), Suite("long", 1, "hunt", command="[[ ! -e target ]]")]
        self.assertEqual(self.run_suites(some), ["passed", "passed"])
        self.assertEqual(set(records.read()), {"gate"})
        self.assertEqual(self.run_suites(some, hunted=some), ["FAILED", "passed"])
        self.assertEqual(set(records.read()), {"gate", "long"})
        self.commit("a/src/main/A.java", "target/fault")
        self.assertEqual(self.run_suites(some, hunted=some), ["FAILED", "FAILED"])
        self.assertEqual(set(records.read()), {"gate"})

    def test_a_failure_takes_back_an_earlier_pass(self):
        once = [Suite("once", 1, command="mkdir target 2>&-")]
        self.assertEqual(self.run_suites(once), ["passed"])
        self.assertEqual(self.run_suites(once), ["FAILED"])
        self.assertEqual(records.read(), {})

    def test_a_build_runs_only_while_it_has_no_result(self):
        def build(result, command):
            return self.run_suites([Suite("build", 1, "needed", result=f"target/build/{result}", command=command)])

        self.assertEqual(build("one", "false") + build("one", "true"), ["FAILED", "passed"])
        self.assertEqual(build("one", "false"), ["passed"])
        self.assertEqual(build("two", "true") + build("one", "false"), ["passed", "FAILED"])

    def test_each_suite_must_run_a_test_and_none_may_fail(self):
        batch = [Suite(name, 1, tests={f"{name}#method": "m"}) for name in ["a", "b"]]

        def passed(name="a", written=20, failures=0, errors=0, skipped=0):
            report = self.root / f"m/target/surefire-reports/TEST-dev.varve.{name}.xml"
            self.write(report, f'<testsuite tests="2" failures="{failures}" errors="{errors}" skipped="{skipped}"/>')
            os.utime(report, (written, written))
            objections = [surefire.objection(suite, batch, surefire.reports(since=10)) for suite in batch]
            if name != "b":
                report.unlink()
            return [objection is None for objection in objections]

        self.assertEqual(passed("b"), [False, True])
        self.assertEqual(passed(skipped=1), [True, True])
        for fault in [{"failures": 1}, {"errors": 1}, {"skipped": 2}, {"written": 5}]:
            self.assertEqual(passed(**fault), [False, True], fault)
        self.assertEqual(passed("a$Nested", failures=1), [False, True])
        self.assertEqual(passed("unknown", failures=1), [False, False])


PROOF = '@Tag("proof")'
CLASS_MODULES = suites.test_classes()


def source(name):
    return (suites.ROOT / f"{CLASS_MODULES[name]}/src/test/java/dev/varve/{name.replace('.', '/')}.java").read_text()


class SuitesFileTest(unittest.TestCase):
    suites = suites.read()

    def test_each_suite_is_complete(self):
        earlier = set()
        for suite in self.suites.values():
            with self.subTest(suite.name):
                self.assertIn(suite.when, ["always", "chosen", "release", "hunt", "needed"])
                self.assertTrue(suite.paths or suite.when not in ["chosen", "hunt"], "it needs paths")
                self.assertIn(suite.only_paths, ["", "yes"])
                self.assertEqual(sum(map(bool, [suite.tests, suite.maven, suite.command])), 1)
                self.assertEqual(bool(suite.result), suite.when == "needed")
                self.assertLessEqual(set(suite.contains.split()), set(self.suites))
                self.assertLessEqual(set(suite.needed()), earlier, "it needs a later suite, or one with a lane")
            if not suite.lane:
                earlier.add(suite.name)

    def test_only_one_lane_has_java_tests(self):
        self.assertLessEqual(len({suite.lane for suite in self.suites.values() if not suite.command} - {""}), 1)

    def test_each_path_exists(self):
        files = git.all_files()
        for path in {path for suite in self.suites.values() for path in suite.paths.split()}:
            self.assertTrue(any(suites.matches(file, path) for file in files), path)

    def test_each_suite_depends_on_its_scripts_and_on_the_pages_that_its_tests_read(self):
        files = set(git.all_files())
        for suite in self.suites.values():
            read = {page for name in suite.classes() if suite.proofs and PROOF in source(name)
                    for page in re.findall(r'Checkout\.file\("([\w./-]+)"', source(name))}
            for file in (read | set(suite.command.split() if suite.when != "needed" else [])) & files - {"varve"}:
                self.assertTrue(suite.depends_on(file), f"the paths of {suite.name} lack {file}")

    def test_each_quick_test_with_two_sizes_runs_at_the_larger_one(self):
        large = {name for suite in self.suites.values() if suite.quick for name in suite.classes()}
        self.assertEqual([name for name in CLASS_MODULES if name not in large and "\n" + PROOF not in source(name)
                          and re.search(r"Seeds\.(count|stride)", source(name))], [])

    def test_each_suite_can_be_chosen(self):
        for suite in self.suites.values():
            if suite.when == "chosen":
                wanted = unittest.mock.Mock(paths_changed=lambda other: other is suite,
                                            is_current=lambda other: other is not suite, seconds=lambda other: 0)
                self.assertIn(suite.name, names(plan.ordinary(self.suites, wanted)), "set `when = release`")

    def test_the_gate_has_all_upgrades_and_fits_its_time(self):
        gate = plan.with_needs(self.suites, plan.gate(self.suites, Changed("x")))
        self.assertLessEqual({name for name in self.suites if name.startswith("upgrade")}, set(names(gate)))
        with unittest.mock.patch.object(Suite, "has_result", return_value=False):
            self.assertLessEqual(plan.minutes(gate), plan.GATE_MINUTES, "move a suite to the hunt")

    def test_the_readme_has_the_test_command(self):
        command = re.search(r"TEST_COMMAND='(.*)'", (suites.ROOT / ".ci/run").read_text())[1]
        self.assertIn(f"run `{command}`", (suites.ROOT / "README.md").read_text())
        self.assertEqual((self.suites["verify"].maven, self.suites["verify"].options), ("$TEST_COMMAND", ""))


if __name__ == "__main__":
    os.chdir(suites.ROOT)
    unittest.main()
