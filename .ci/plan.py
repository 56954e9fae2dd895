"""Reads .ci/suites, and decides which suites a run has."""

import collections
import configparser
import dataclasses
import fnmatch
import hashlib
import pathlib

ROOT = pathlib.Path(__file__).resolve().parent.parent

# The time for chosen suites, beyond that for the suites of every run.
CHOSEN_MINUTES = 5


@dataclasses.dataclass(eq=False)
class Suite:
    """A section of .ci/suites, which explains the fields. `tests` has the module of each test class that it runs."""

    name: str
    minutes: float
    when: str = "chosen"
    paths: str = ""
    needs: str = ""
    lane: str = ""
    debian: str = ""
    conda: str = ""
    proofs: str = ""
    quick: str = ""
    sizes: str = ""
    options: str = ""
    maven: str = ""
    command: str = ""
    tests: dict = dataclasses.field(default_factory=dict)

    def needed(self):
        return self.needs.split() + (["build"] if self.proofs or self.quick else [])

    def concerns(self, file):
        own = [f"*/dev/varve/{name.partition('#')[0].replace('.', '/')}.java" for name in self.tests]
        return any(fnmatch.fnmatchcase(file, path) or file.startswith(path + "/") for path in self.paths.split() + own)


def test_classes():
    """Returns the module of each test class, by its name without `dev.varve.`."""
    classes = {}
    for sources in sorted(ROOT.glob("*/src/test/java/dev/varve")):
        for file in sorted([*sources.rglob("*Test.java"), *sources.rglob("*FuzzTargets.java")]):
            classes[".".join(file.relative_to(sources).with_suffix("").parts)] = sources.relative_to(ROOT).parts[0]
    return classes


def parse(text, classes):
    """Returns the suites by name, in their order."""
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string(text)
    suites = {}
    for name in parser.sections():
        fields = {key: value.replace("\n", " ") for key, value in parser[name].items()}
        suites[name] = Suite(name, float(fields.pop("minutes")), **fields)
    free = set(classes) - {name for suite in suites.values() for name in suite.proofs.split()}
    for suite in suites.values():
        names = [name for pattern in suite.quick.split() for name in fnmatch.filter(classes, pattern)]
        for pattern in suite.proofs.split():
            names += sorted(fnmatch.filter(free, pattern)) if "*" in pattern else [pattern]
            free -= set(names)
        for name in names:
            if not (module := classes.get(name.partition("#")[0])):
                raise ValueError(f"the suite {suite.name} names {name}, but there is no such test class")
            suite.tests[name] = module
    return suites


def read():
    return parse((ROOT / ".ci/suites").read_text(), test_classes())


def with_needs(suites, wanted):
    """Returns these suites and those that they need, in the order of the file."""
    names = {suite.name for suite in wanted}
    for suite in reversed(suites.values()):
        if suite.name in names:
            names.update(suite.needed())
    return [suite for suite in suites.values() if suite.name in names]


def minutes(plan):
    """Returns how long the suites take. The lanes run at the same time, after the other suites."""
    lanes = collections.Counter()
    for suite in plan:
        lanes[suite.lane] += suite.minutes
    return lanes.pop("", 0) + max(lanes.values(), default=0)


def choose(suites, commit, changed_files, chosen_minutes=CHOSEN_MINUTES):
    """Returns the suites of an ordinary run. `changed_files` is None if any file may have changed."""
    def changed(suite):
        return changed_files is None or any(map(suite.concerns, changed_files))

    def rank(suite):
        return not changed(suite), hashlib.sha256(f"{commit} {suite.name}".encode()).digest()

    plan = with_needs(suites, [suite for suite in suites.values() if suite.when == "always"])
    limit = minutes(plan) + chosen_minutes
    for suite in sorted(suites.values(), key=rank):
        if suite.when == "chosen" or (suite.when == "changed" and changed(suite)):
            longer = with_needs(suites, [*plan, suite])
            if minutes(longer) <= limit:
                plan = longer
    return plan


def sample(commit):
    """Returns the number by which the tests shift their seeds and offsets. See the class Seeds."""
    return int(commit, 16)
