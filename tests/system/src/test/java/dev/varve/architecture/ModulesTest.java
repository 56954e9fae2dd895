package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The core uses no feature, and a feature uses no other one. This test checks the dependencies in the POMs, also those
 * of tests. The compiler keeps the code to them.
 */
class ModulesTest {

    private static final Pattern ARTIFACT = Pattern.compile("<artifactId>(varve-(?!parent)[\\w-]+)<");

    /** The folders that each part may use, besides itself and the test kit. The first match decides. */
    private static final List<Map.Entry<String, String>> USES = List.of(
            Map.entry("core/.*", "core/.*|libraries/protocol"),
            Map.entry("features/\\w+/tests", "program/server"),
            // Only the tests of this library use shards, which the rule "backup library" checks.
            Map.entry("features/backup/library", "core/(storage|sequencer)|libraries/.*|features/shards/sharding"),
            Map.entry("features/backup/server", "core/.*|libraries/protocol|features/shards/.*"),
            Map.entry("features/.*", "core/.*|libraries/protocol"),
            Map.entry("libraries/(protocol|database)", ""),
            Map.entry("libraries/client", "libraries/(protocol|database)"),
            Map.entry("libraries/embedded", "core/(storage|sequencer)|libraries/database"),
            Map.entry("libraries/tests", "program/server|libraries/.*"),
            Map.entry("libraries/.*", "libraries/(database|client|embedded)"),
            Map.entry("tests/testkit", "core/storage"),
            Map.entry(".*", ".*"));

    private static boolean mayUse(String user, String used) {
        boolean isSameFeature = user.startsWith("features/")
                && Path.of(used).startsWith(Path.of(user).subpath(0, 2));
        return isSameFeature
                || used.equals("tests/testkit")
                || USES.stream()
                        .filter(rule -> user.matches(rule.getKey()))
                        .limit(1)
                        .anyMatch(rule -> used.matches(rule.getValue()));
    }

    /** Returns the artifacts of this project that a POM names. The first is its own. */
    private static List<String> artifacts(Path module) throws IOException {
        return ARTIFACT.matcher(Files.readString(module.resolve("pom.xml")))
                .results()
                .map(artifact -> artifact.group(1))
                .toList();
    }

    @Test
    void eachModuleUsesOnlyWhatItsFolderAllows() throws IOException {
        List<Path> modules = Checkout.modules().stream()
                .filter(module -> !module.endsWith("packaging"))
                .toList();
        Map<String, String> folders = new HashMap<>();
        for (Path module : modules) {
            folders.put(
                    artifacts(module).getFirst(),
                    Checkout.ROOT.relativize(module).toString());
        }
        assertThat(folders).containsEntry("varve-http", "core/http");

        List<String> forbidden = new ArrayList<>();
        for (Path module : modules) {
            List<String> named = artifacts(module).stream()
                    .map(artifact -> Objects.requireNonNull(folders.get(artifact), artifact))
                    .toList();
            named.stream()
                    .skip(1)
                    .filter(used -> !mayUse(named.getFirst(), used))
                    .forEach(used -> forbidden.add(named.getFirst() + " -> " + used));
        }
        assertThat(forbidden).as("dependencies that CONTRIBUTING.md forbids").isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "core/service, features/shards/sharding",
        "core/http, program/server",
        "features/redis/server, features/shards/server",
        "features/shards/server, features/backup/library",
        "features/backup/library, core/http",
        "features/quotas, features/insight",
        "libraries/client, core/storage",
        "libraries/database, libraries/protocol",
        "libraries/embedded, libraries/client"
    })
    void aForbiddenUseIsFound(String user, String used) {
        assertThat(mayUse(user, used)).isFalse();
    }
}
