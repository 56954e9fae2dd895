package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Every proof and every test script belongs to a suite of {@code .ci/suites}. Otherwise no CI would ever run it. */
class SuitesTest {

    private static final Path ROOT = Checkout.ROOT;

    private static final Pattern PROOF = Pattern.compile("@Tag\\(\"proof\"\\)");

    /** The scripts that take screenshots or measure, and give no verdict. {@code upgrade} only starts a proof. */
    private static final Set<String> TOOLS = Set.of(
            "tests/system/console/screenshots",
            "tests/system/console/tree-bench",
            "tests/system/upgrade",
            "tests/system/redis-suite",
            "tests/system/redis-py-suite");

    /** Returns the words that the suites have for a key. */
    private static List<String> words(String key) throws IOException {
        return Pattern.compile("(?m)^" + key + " = (.*(\n +.*)*)")
                .matcher(Files.readString(ROOT.resolve(".ci/suites")))
                .results()
                .flatMap(value -> Stream.of(value.group(1).split("\\s+")))
                .toList();
    }

    private static List<Path> files(Path directory, int depth) throws IOException {
        try (Stream<Path> files = Files.walk(directory, depth)) {
            return files.toList();
        }
    }

    /** Returns the names of the classes that have the tag, without {@code dev.varve.}. */
    private static List<String> proofs() throws IOException {
        List<String> proofs = new ArrayList<>();
        for (Path module : Checkout.modules()) {
            Path sources = module.resolve("src/test/java/dev/varve");
            for (Path file : Files.isDirectory(sources) ? files(sources, Integer.MAX_VALUE) : List.<Path>of()) {
                String name = sources.relativize(file).toString();
                String source = name.endsWith(".java") ? Files.readString(file) : "";
                // The proofs of an abstract class run with its subclasses.
                if (PROOF.matcher(source).find() && !source.contains("\nabstract class ")) {
                    proofs.add(name.replace(".java", "").replace('/', '.'));
                }
            }
        }
        return proofs;
    }

    @Test
    void everyProofBelongsToASuite() throws IOException {
        List<String> patterns = words("proofs").stream()
                .map(pattern -> pattern.replace(".", "\\.").replace("*", ".*"))
                .toList();
        List<String> proofs = proofs();
        assertThat(proofs).contains("systemtests.chaos.ChaosTest", "testkit.CrashAtEveryCallTest");

        assertThat(proofs)
                .filteredOn(proof -> !proof.matches(".*(Test|FuzzTargets)"))
                .as("proofs that CI does not find, since their names do not end with Test")
                .isEmpty();
        assertThat(proofs)
                .filteredOn(proof -> patterns.stream().noneMatch(proof::matches))
                .as("proofs that are missing in .ci/suites")
                .isEmpty();
    }

    @Test
    void everyTestScriptBelongsToASuite() throws IOException {
        List<String> called = new ArrayList<>(words("command"));
        assertThat(called).contains("packaging/tests/all");
        Pattern.compile("(?m)^\"\\$tests/([\\w-]+)\"")
                .matcher(Files.readString(ROOT.resolve("packaging/tests/all")))
                .results()
                .forEach(call -> called.add("packaging/tests/" + call.group(1)));

        List<String> scripts = Stream.concat(
                        files(ROOT.resolve("tests/system"), 2).stream(),
                        files(ROOT.resolve("packaging/tests"), 1).stream())
                .filter(file -> Files.isRegularFile(file) && Files.isExecutable(file))
                .map(file -> ROOT.relativize(file).toString())
                .filter(script -> !script.startsWith("tests/system/target/"))
                .toList();
        assertThat(scripts).contains("tests/system/upgrade", "tests/system/console/run");
        assertThat(scripts)
                .filteredOn(script -> !called.contains(script) && !TOOLS.contains(script))
                .as("scripts that are missing in .ci/suites")
                .isEmpty();
    }
}
