package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.MissingFeature;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Generates docs/reference/redis-commands.md from {@link CommandTable} and {@link MissingFeature}. The resource
 * {@code redis-notes.txt} says how each command differs from Redis, and {@code redis-commands.txt} has the text around
 * the table.
 */
class RedisReferenceTest {

    private static final Map<String, String> NOTES = byName(resource("redis-notes.txt"));

    /** What a command that works partly lacks. */
    private static final Map<String, String> GAPS = byName("""
            acl: The others are refused: use `varve user`.
            client: It lacks `PAUSE` and `UNPAUSE`.
            cluster: It needs `--resp-cluster`, and lacks the others.
            config: It lacks `REWRITE`, and most settings.
            module: It cannot load modules.
            script: It lacks `DEBUG`.
            sentinel: It lacks the others.
            """);

    /** The subcommands of {@code ACL} that are in the table only to be refused with a remedy. */
    private static final List<String> REFUSED_BY_ACL =
            List.of("setuser", "deluser", "genpass", "dryrun", "load", "save", "log");

    private static String resource(String name) {
        try (InputStream in = RedisReferenceTest.class.getResourceAsStream("/reference/" + name)) {
            return new String(Objects.requireNonNull(in, name).readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Reads entries of the form {@code NAME NAME: TEXT}, which continue in indented lines. Joins those of one name. */
    private static Map<String, String> byName(String entries) {
        Map<String, String> texts = new HashMap<>();
        entries.replaceAll("\\R +", " ")
                .lines()
                .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                .map(line -> line.split(": ", 2))
                .forEach(parts -> {
                    for (String name : parts[0].split(" ", -1)) {
                        texts.merge(name, parts[1], (first, second) -> first + " " + second);
                    }
                });
        return texts;
    }

    private static String code(String name) {
        return "`" + name.toUpperCase(Locale.ROOT) + "`";
    }

    private static String row(RespCommand command) {
        String name = command.name();
        String subcommands = command.subcommands().keySet().stream()
                .filter(word -> !word.equals("help") && !(name.equals("acl") && REFUSED_BY_ACL.contains(word)))
                .sorted()
                .map(RedisReferenceTest::code)
                .collect(joining(", "));
        String notes = Stream.of(
                        subcommands.isEmpty() ? "" : "Subcommands: " + subcommands + ".",
                        GAPS.getOrDefault(name, ""),
                        NOTES.getOrDefault(name, ""))
                .filter(text -> !text.isEmpty())
                .collect(joining(" "));
        return Markdown.row(code(name), GAPS.containsKey(name) ? "partly" : "yes", notes);
    }

    @Test
    void thePageHasEveryCommand() throws IOException {
        Map<String, String> rows = new TreeMap<>();
        rows.put("lolwut", Markdown.row(code("lolwut"), "**no**", "`INFO` shows the version."));
        for (MissingFeature feature : MissingFeature.values()) {
            for (String name : feature.commands()) {
                rows.put(name, Markdown.row(code(name), "**no**", Markdown.escape(feature.explanation()) + "."));
            }
        }
        for (RespCommand command : CommandTable.all()) {
            assertThat(rows.put(command.name(), row(command)))
                    .as("the row that calls %s missing", command.name())
                    .isNull();
        }
        String page = resource("redis-commands.txt").replace("{commands}", String.join("", rows.values()));
        GoldenFile.comparePage("redis-commands.md", page);
    }

    @Test
    void theRemarksConcernCommandsThatExist() {
        assertThat(CommandTable.all())
                .map(RespCommand::name)
                .containsAll(NOTES.keySet())
                .containsAll(GAPS.keySet());
    }
}
