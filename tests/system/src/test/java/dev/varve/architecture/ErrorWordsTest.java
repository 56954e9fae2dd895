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

/** The server may reword its errors. So its clients decide by codes and reasons, and search no text for a phrase. */
class ErrorWordsTest {

    private static final List<String> CLIENTS = List.of(
            "features/backup/library/src/main",
            "features/insight/src/main/resources",
            "libraries/client/src/main",
            "program/cli/src/main",
            "program/transfer/src/main");

    /** A search for two words, or for any word in a message. A word in capitals is the code of a Redis error. */
    private static final Pattern SEARCH = Pattern.compile("""
            (?x) \\.(?:contains|includes|startsWith|endsWith|indexOf|replace|matches)\\(\\s*["'][^"'\\n]*[a-z]\\ [a-z]
            | (?:[mM]essage|[dD]etail|[rR]emedy)[()]*
              \\s*\\.(?:contains|includes|startsWith|endsWith|indexOf|equals)\\(\\s*["']\\ ?[A-Z]?[a-z]
            """);

    /** These files read the errors of libraries and of Redis, which have no codes. */
    private static final Set<String> OF_OTHERS = Set.of(
            "BucketErrors.java",
            "HarmlessRaftErrors.java",
            "RedisCollections.java",
            "RedisConnection.java",
            "RedisFunctions.java",
            "RedisInfo.java",
            "ReplicaLink.java",
            "RespFinder.java",
            "StreamComparison.java",
            "ZipSource.java");

    @Test
    void noClientSearchesAnErrorForWords() throws IOException {
        List<String> searching = new ArrayList<>();
        for (String sources : CLIENTS) {
            try (Stream<Path> files = Files.walk(Checkout.file(sources))) {
                for (Path file : files.filter(each -> each.toString().matches(".*\\.(java|js)"))
                        .toList()) {
                    if (SEARCH.matcher(Files.readString(file)).find()) {
                        searching.add(file.getFileName().toString());
                    }
                }
            }
        }
        assertThat(searching)
                .as("give the error a FailureReason, and decide by that")
                .containsExactlyInAnyOrderElementsOf(OF_OTHERS);
    }
}
