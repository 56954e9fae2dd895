package dev.varve.redisserver.resp;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.MissingFeature;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Generates docs/reference/redis-commands.md from {@link CommandTable} and {@link MissingFeature}. */
class RedisReferenceTest {

    private static final String INTRODUCTION = """
            # All Redis commands

            Look a command up here to see whether Varve has it. The table has the commands of Redis 7.4, and newer
            ones of Redis 8 and Valkey. [Redis clients](redis.md) explains how to connect, and
            [`varve import --check`](import.md#check) tells you which commands your programs send.
            A name with `*` stands for all commands of a module, such as `JSON.SET`, `FT.SEARCH`, `BF.ADD` or `TS.ADD`.

            - **Works** is *yes* if the command has the replies and errors of Redis, apart from the linked
              differences. It is *partly* if subcommands are missing. With *no*, the reply is `ERR unknown command`.

            | command | works | notes and differences |
            | --- | --- | --- |
            """;

    /** The section with the differences of each category of {@code COMMAND INFO}. */
    private static final Map<String, String> SECTIONS_OF_CATEGORIES = byName("""
            string: [Strings](redis.md#strings)
            keyspace: [Keys and expiry](redis.md#keys-and-expiry)
            transaction: [Transactions](redis.md#transactions)
            connection: [Connections](redis.md#connections-and-settings)
            hash: [Hashes](redis-types.md#differences-from-redis-74)
            set: [Sets](redis-types.md#differences-from-redis-74)
            list: [Lists](redis-types.md#differences-from-redis-74)
            sortedset: [Sorted sets](redis-types.md#differences-from-redis-74)
            geo: [Places](redis-types.md#places)
            stream: [Streams](redis-streams.md#differences-from-redis)
            bitmap: [Bits](redis-streams.md#bits)
            hyperloglog: [HyperLogLog](redis-streams.md#hyperloglog)
            pubsub: [Channels](redis-channels.md#differences-from-redis)
            scripting: [Scripts](redis-scripts.md#differences-from-redis)
            """);

    /** The sections that replace that of the category. */
    private static final Map<String, String> SECTIONS = byName("""
            acl: [ACL](redis.md#acl)
            asking cluster: [Redis Cluster](redis.md#programs-for-redis-cluster)
            auth: [Secrets](redis.md#secrets)
            bgrewriteaof bgsave lastsave save waitaof: [Saving](redis.md#saving)
            blmove blmpop blpop brpop brpoplpush: [Blocking commands](redis-blocking.md#differences-from-redis)
            bzmpop bzpopmax bzpopmin: [Blocking commands](redis-blocking.md#differences-from-redis)
            command module object readonly readwrite role time wait: [Server commands](redis.md#server-commands)
            client config: [Connections and settings](redis.md#connections-and-settings)
            dbsize randomkey: [Counts of keys](redis.md#counts-of-keys)
            delex delifeq digest increx msetex: [Newer commands](redis.md#newer-commands)
            dump restore restore-asking: [Dumps](redis.md#dumps)
            fcall fcall_ro function: [Functions](redis-scripts.md#functions)
            flushall flushdb select: [Databases](redis.md#databases)
            hexpire hexpireat hexpiretime hgetdel hgetex hpersist: [Fields that expire](redis-types.md#fields-that-expire)
            hpexpire hpexpireat hpexpiretime hpttl hsetex httl: [Fields that expire](redis-types.md#fields-that-expire)
            info: [INFO](redis.md#info)
            latency memory: [LATENCY and MEMORY](redis.md#latency-and-memory)
            lcs: [LCS](redis-streams.md#longest-common-subsequence)
            monitor: [MONITOR](redis.md#monitor)
            pubsub: [Channels](redis-channels.md#differences-from-redis)
            script: [Scripts](redis-scripts.md#commands)
            sentinel: [Sentinel](redis.md#sentinel)
            slowlog: [SLOWLOG](redis.md#slowlog)
            sort sort_ro: [Sorting](redis-types.md#differences-from-redis-74)
            """);

    private static final Map<String, String> NOTES = byName("""
            xadd: It refuses `IDMP` and `IDMPAUTO`.
            xreadgroup: It refuses `CLAIM`.
            move rename renamenx: It copies a collection, so it [takes time](redis-types.md#large-writes).
            bgrewriteaof bgsave save: It succeeds, and writes no file.
            asking: It needs `--resp-cluster`.
            """);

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

    /** Reads lines of the form {@code NAME NAME: TEXT}. */
    private static Map<String, String> byName(String lines) {
        Map<String, String> texts = new HashMap<>();
        lines.lines().map(line -> line.split(": ", 2)).forEach(parts -> {
            for (String name : parts[0].split(" ", -1)) {
                texts.put(name, parts[1]);
            }
        });
        return texts;
    }

    private static String code(String name) {
        return "`" + name.toUpperCase(Locale.ROOT) + "`";
    }

    private static String section(RespCommand command) {
        return SECTIONS.containsKey(command.name())
                ? SECTIONS.get(command.name())
                : command.categories().stream()
                        .map(SECTIONS_OF_CATEGORIES::get)
                        .filter(Objects::nonNull)
                        .findFirst()
                        .orElseThrow(() -> new AssertionError("Add " + command.name() + " to SECTIONS"));
    }

    private static String row(RespCommand command) {
        String name = command.name();
        String subcommands = command.subcommands().keySet().stream()
                .filter(word -> !word.equals("help") && !(name.equals("acl") && REFUSED_BY_ACL.contains(word)))
                .sorted()
                .map(RedisReferenceTest::code)
                .collect(joining(", "));
        String notes = (subcommands.isEmpty() ? "" : "Subcommands: " + subcommands + ". ")
                + GAPS.getOrDefault(name, NOTES.getOrDefault(name, ""));
        return Markdown.row(
                code(name),
                GAPS.containsKey(name) ? "partly" : "yes",
                (notes.strip() + " " + section(command)).strip());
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
        GoldenFile.comparePage("redis-commands.md", INTRODUCTION + String.join("", rows.values()));
    }

    @Test
    void theRemarksConcernCommandsThatExist() {
        assertThat(CommandTable.all())
                .map(RespCommand::name)
                .containsAll(SECTIONS.keySet())
                .containsAll(NOTES.keySet())
                .containsAll(GAPS.keySet());
    }
}
