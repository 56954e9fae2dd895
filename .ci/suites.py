"""Reads .ci/suites, and knows on which files each suite depends."""

import configparser
import dataclasses
import fnmatch
import functools
import os
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent

# Every build depends on these.
BUILD_FILES = ["pom.xml", ".mvn"]

# Scripts and system tests start the program with the options of this launcher.
LAUNCHER = "packaging/varve"

# The shapes that a suite can list, with the options that each adds.
SHAPES = {"cluster": "", "shards": "-Dvarve.shards=true"}


@dataclasses.dataclass(eq=False)
class Suite:
    """A section of .ci/suites, which explains the fields. `tests` has the module of each test that it runs."""

    name: str
    minutes: float
    when: str = "chosen"
    paths: str = ""
    only_paths: str = ""
    last_feature: str = ""
    needs: str = ""
    contains: str = ""
    result: str = ""
    lane: str = ""
    debian: str = ""
    conda: str = ""
    proofs: str = ""
    quick: str = ""
    sizes: str = ""
    options: str = ""
    maven: str = ""
    command: str = ""
    tests: dict[str, str] = dataclasses.field(default_factory=dict)

    def needed(self) -> list[str]:
        modules = set(self.tests.values())
        return self.needs.split() + ["build"] * bool(modules) + ["bench"] * ("bench" in modules)

    def is_in_gate(self) -> bool:
        return self.when in ["always", "chosen", "release"]

    def classes(self) -> set[str]:
        return {name.partition("#")[0] for name in self.tests}

    def definition(self) -> str:
        """Returns all that decides what the suite checks."""
        return repr([self.name, sorted(self.tests), self.sizes.split() if self.tests else [],
                     *(text.split() for text in [self.options, self.conda, self.maven, self.command]),
                     *[self.last_feature] * (self.when == "hunt")])

    def result_file(self) -> pathlib.Path:
        return ROOT / os.path.expandvars(self.result)

    def has_result(self) -> bool:
        return bool(self.result) and self.result_file().exists()

    def concerns(self, file: str) -> bool:
        """Returns whether a file is among the paths of the suite, or is one of its test classes."""
        return any(matches(file, path) for path in self.paths.split()) or test_class(file) in self.classes()

    def depends_on(self, file: str) -> bool:
        """Returns whether a change of this file can change the verdict."""
        if self.concerns(file):
            return True
        if self.only_paths:
            return False
        tested = set(self.tests.values())
        for module in tested.union(*map(with_fixtures, tested)):
            if file.startswith(f"{module}/src/test/"):
                name = test_class(file)
                return name is None or name.rpartition(".")[2] in tests_that_others_use(module)
        inputs = BUILD_FILES + [LAUNCHER] * (not tested or "tests/system" in tested)
        for module in set().union(*map(with_dependencies, tested or {"program/cli"})):
            inputs += [f"{module}/pom.xml", f"{module}/src/main"]
        return any(file == path or file.startswith(path + "/") for path in inputs)


Suites = dict[str, Suite]


def matches(file: str, path: str) -> bool:
    """Returns whether a directory or pattern has a file. It has documents and Java tests only if it says so."""
    if path != "*" and any(mark in file and mark not in path for mark in [".md", "/src/test"]):
        return False
    return fnmatch.fnmatchcase(file, path) or file.startswith(path + "/")


def test_class(file: str) -> str | None:
    """Returns the name of a test class without `dev.varve.`, or None for any other file."""
    match = re.fullmatch(r".+/src/test/java/dev/varve/(.*(?:Test|FuzzTargets))\.java", file)
    return match[1].replace("/", ".") if match else None


@functools.cache
def modules() -> dict[str, str]:
    """Returns the folder of each Maven module, by its artifact."""
    folders = re.findall(r"<module>(.*)</module>", (ROOT / "pom.xml").read_text())
    return {artifacts(folder)[0]: folder for folder in folders}


def artifacts(module: str, suffix: str = "") -> list[str]:
    """Returns our artifacts that the POM of a module names, if a pattern follows them. The first is its own."""
    return re.findall(r"<artifactId>(varve(?!-parent)[\w-]*)<" + suffix, (ROOT / module / "pom.xml").read_text())


def test_classes() -> dict[str, str]:
    """Returns the module of each test class."""
    return {name: module for module in modules().values()
            for file in sorted(ROOT.glob(f"{module}/src/test/java/**/*.java")) if (name := test_class(str(file)))}


@functools.cache
def tests_that_others_use(module: str) -> set[str]:
    """Returns the simple names of the test classes that other test sources of the module mention."""
    return {name for file in ROOT.glob(f"{module}/src/test/java/**/*.java")
            for name in re.findall(r"\b[A-Z]\w*(?:Test|FuzzTargets)\b", file.read_text()) if name != file.stem}


@functools.cache
def with_dependencies(module: str) -> frozenset[str]:
    """Returns a module and all that it or its tests need."""
    return frozenset({module}).union(*(with_dependencies(modules()[used]) for used in artifacts(module)[1:]))


@functools.cache
def with_fixtures(module: str) -> frozenset[str]:
    """Returns the modules whose test sources the tests of a module use."""
    return frozenset(modules()[used] for used in artifacts(module, r".*\n.*\n\s*<type>test-jar"))


def shaped(name: str, section: dict[str, str]) -> dict[str, dict[str, str]]:
    """Returns the keys of the suite of a section, and of one suite for each of its shapes and their parts."""
    plain = {key: value for key, value in section.items() if key.partition(".")[0] not in ["shapes", *shapes(section)]}
    found = {name: plain}
    for shape in shapes(section):
        own = {key.partition(".")[2]: value for key, value in section.items() if key.startswith(f"{shape}.")}
        parts = int(own.pop("parts", "1"))
        for part in range(1, parts + 1):
            options = [plain.get("options", ""), "" if "command" in plain else SHAPES[shape], own.get("options", ""),
                       f"-Dvarve.part={part}/{parts}" * (parts > 1)]
            found[f"{name}-on-{shape}" + f"-{part}" * (parts > 1)] = (
                plain | {"minutes": ""} | own | {"options": " ".join(filter(None, options))})
    return found


def shapes(section: dict[str, str]) -> list[str]:
    if unknown := set(listed := section.get("shapes", "").split()) - set(SHAPES):
        raise ValueError(f"there is no shape {min(unknown)}. The shapes are {', '.join(SHAPES)}")
    return listed


def parse(text: str, classes: dict[str, str]) -> Suites:
    """Returns the suites by name, in their order."""
    parser = configparser.ConfigParser(interpolation=None)
    parser.read_string(text)
    suites = {}
    for name, keys in [each for name in parser.sections() for each in shaped(name, dict(parser[name])).items()]:
        fields = {key.replace("-", "_"): value.replace("\n", " ") for key, value in keys.items()}
        try:
            suites[name] = Suite(name, float(fields.pop("minutes", "")), tests={}, **fields)
        except (TypeError, ValueError) as e:
            raise ValueError(f"the suite {name} has an unknown key, or no number for `minutes`: {e}") from e
    free = set(classes) - {name for suite in suites.values() for name in suite.proofs.split()}
    for suite in suites.values():
        names = [name for pattern in suite.quick.split() for name in fnmatch.filter(classes, pattern) or [pattern]]
        for pattern in suite.proofs.split():
            names += sorted(fnmatch.filter(free, pattern)) if "*" in pattern else [pattern]
            free -= set(names)
        for name in names:
            if not (module := classes.get(name.partition("#")[0])):
                raise ValueError(f"the suite {suite.name} names {name}, but there is no such test class")
            suite.tests[name] = module
    return suites


def read() -> Suites:
    try:
        return parse((ROOT / ".ci/suites").read_text(), test_classes())
    except (ValueError, configparser.Error) as e:
        sys.exit(f"ci: correct .ci/suites: {e}")
