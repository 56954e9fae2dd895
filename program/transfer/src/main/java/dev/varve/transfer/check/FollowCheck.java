package dev.varve.transfer.check;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.Finding;
import dev.varve.protocol.Finding.Severity;
import dev.varve.redis.rdb.RdbVersions;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Wording;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisInfo;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds what would stop {@code --follow} on one server, without making that server fork. An import without that option
 * still works, so no finding is an error.
 */
final class FollowCheck {

    /** The replies of a server that has begun to run a probe, or that refuses it only for the moment. */
    private static final Pattern ALLOWED =
            Pattern.compile("ERR (syntax error|value is not an integer|Command not allowed inside a transaction)"
                    + "|(LOADING|NOMASTERLINK|MASTERDOWN|BUSY) ");

    private static final Pattern REPLICA_LIMIT =
            Pattern.compile("(?:slave|replica) ([0-9]{1,18}) ([0-9]{1,18}) ([0-9]{1,9})");

    /** A cautious guess of how much of its memory Redis sends as a snapshot in a second. */
    private static final long SNAPSHOT_BYTES_PER_SECOND = 20 << 20;

    /** Writes may peak at so many times their present rate. */
    private static final int PEAK_FACTOR = 4;

    /** The commands with any number of arguments that {@code --follow} cannot split. */
    private static final List<String> UNSPLIT = List.of(
            "bitfield",
            "bitop",
            "pfmerge",
            "sdiffstore",
            "sinterstore",
            "sort",
            "sunionstore",
            "xadd",
            "zdiffstore",
            "zinterstore",
            "zunionstore");

    /** The commands that carry data of any size from one key to another. */
    private static final Pattern BETWEEN_KEYS = Pattern.compile(
            "rename(nx)?|copy|(b?l|s)?move|b?rpoplpush|sort|bitop|georadius(bymember)?|(s|z|geo)[a-z]+store");

    /** The class {@code replica} of {@code client-output-buffer-limit}. A limit of 0 is none. */
    private record BufferLimit(long hardBytes, long softBytes, long softSeconds) {
        static final BufferLimit DEFAULT = new BufferLimit(256 << 20, 64 << 20, 60);

        /** Returns the highest rate of writes, in bytes per second, that the buffer holds for so long. */
        long rateMax(long seconds) {
            return Math.min(
                    hardBytes == 0 ? Long.MAX_VALUE : hardBytes / seconds,
                    softBytes == 0 || seconds <= softSeconds ? Long.MAX_VALUE : softBytes / (seconds - softSeconds));
        }
    }

    private final RedisConnection redis;
    private final RedisInfo info;
    private final Map<String, Long> calls;
    private final List<Finding> findings = new ArrayList<>();

    private FollowCheck(RedisConnection redis, RedisInfo info, Map<String, Long> calls) {
        this.redis = redis;
        this.info = info;
        this.calls = calls;
    }

    /**
     * Only reads. Close the connection afterwards: a server that imitates Redis may take the probe for a replica.
     *
     * @param calls how often the server has run each command
     * @param allDatabases whether the import reads every database
     */
    static List<Finding> run(RedisConnection redis, RedisInfo info, Map<String, Long> calls, boolean allDatabases)
            throws IOException {
        FollowCheck check = new FollowCheck(redis, info, calls);
        check.version();
        check.snapshots();
        check.outputBuffer();
        check.scripts();
        check.deadlines();
        check.longCommands();
        check.shards();
        check.streams();
        if (!allDatabases) {
            check.otherDatabases();
        }
        List<Finding> refusals = check.rights();
        // A server that has no replication at all makes the other findings pointless.
        return refusals.stream().anyMatch(finding -> finding.id().equals("follow"))
                ? refusals
                : Stream.concat(refusals.stream(), check.findings.stream()).toList();
    }

    private void add(String id, Severity severity, String message, String remedy) {
        findings.add(new Finding(id, severity, null, message, remedy));
    }

    private boolean hasRun(String command) {
        return calls.getOrDefault(command, 0L) > 0;
    }

    /** Returns null if the server does not have the setting, or does not tell it. */
    private @Nullable String setting(String name) throws IOException {
        return redis.ask("CONFIG", "GET", name) instanceof List<?> pair
                        && pair.size() == 2
                        && pair.getLast() instanceof byte[] value
                ? new String(value, UTF_8)
                : null;
    }

    private void version() {
        if (info.majorVersion() > 0 && !RdbVersions.isKnown(info.isValkey(), info.release())) {
            add(
                    "version",
                    WARNING,
                    "This is " + (info.isValkey() ? "Valkey " : "Redis ") + info.release() + ", and Varve knows the"
                            + " snapshots of servers up to " + RdbVersions.NEWEST_SERVERS + ". A key in a newer"
                            + " encoding would stop --follow.",
                    "Rehearse the move. If it stops, stop the writers and import without --follow, which reads any"
                            + " version.");
        }
    }

    private void snapshots() throws IOException {
        if ("err".equals(info.fields().get("rdb_last_bgsave_status")) && "no".equals(setting("repl-diskless-sync"))) {
            add(
                    "snapshot",
                    WARNING,
                    "Redis could not write its last snapshot, and it writes one to its disk for --follow.",
                    "Its log has the cause. To do without the disk, send Redis 'CONFIG SET repl-diskless-sync yes'.");
        }
    }

    /** Redis keeps the writes for a replica in this buffer, from its fork until it has sent the snapshot. */
    private void outputBuffer() throws IOException {
        Matcher words = REPLICA_LIMIT.matcher(Objects.requireNonNullElse(setting("client-output-buffer-limit"), ""));
        boolean isKnown = words.find();
        BufferLimit limit = isKnown ? limit(words) : BufferLimit.DEFAULT;
        long seconds = Math.max(
                1 + info.number("used_memory") / SNAPSHOT_BYTES_PER_SECOND, info.number("rdb_last_bgsave_time_sec"));
        long rateMax = limit.rateMax(seconds);
        long rate = info.number("instantaneous_input_kbps") << 10;
        boolean isLowered = rateMax < BufferLimit.DEFAULT.rateMax(seconds);
        if (rate > rateMax / PEAK_FACTOR || isLowered) {
            long bytes = Math.max(BufferLimit.DEFAULT.hardBytes(), 2 * PEAK_FACTOR * rate * seconds);
            add(
                    "output-buffer",
                    rate > rateMax ? WARNING : NOTE,
                    info.address() + " may need " + Wording.count(seconds, "second") + " to send its snapshot."
                            + " Meanwhile its output buffer for a replica"
                            + (isKnown ? "" : ", if that has the default limit,") + " holds writes of up to "
                            + ByteSizes.show(rateMax) + " a second. More would break off the copy of --follow. It"
                            + " receives " + ByteSizes.show(rate) + " a second now, reads included.",
                    "Send it 'CONFIG SET client-output-buffer-limit \"slave " + Math.ceilDiv(bytes, 1 << 20)
                            + "mb 0 0\"', if it has that much memory to spare. Or move at a quiet time.");
        }
    }

    /** Since 7.0, the buffer shares the memory of the backlog, and may always grow to its size. */
    private BufferLimit limit(Matcher words) {
        long hardBytes = Long.parseLong(words.group(1));
        long backlogBytes = hardBytes > 0 && info.majorVersion() >= 7 ? info.number("repl_backlog_size") : 0;
        return new BufferLimit(
                Math.max(hardBytes, backlogBytes), Long.parseLong(words.group(2)), Long.parseLong(words.group(3)));
    }

    private void scripts() throws IOException {
        if (!hasRun("eval") && !hasRun("evalsha")) {
            return;
        }
        boolean isOld = info.majorVersion() > 0 && info.majorVersion() < 5;
        if (isOld || "no".equals(setting("lua-replicate-commands"))) {
            add(
                    "script-text",
                    WARNING,
                    "Redis sends scripts to its replicas, and not their effects. Such a script stops --follow.",
                    isOld
                            ? "Let each script that writes begin with redis.replicate_commands(), or upgrade Redis."
                            : "Send Redis 'CONFIG SET lua-replicate-commands yes'.");
        }
    }

    private void deadlines() {
        if (info.majorVersion() > 0 && info.majorVersion() < 7) {
            add(
                    "relative-times",
                    NOTE,
                    "Redis before 7.0 tells a replica the time that a key has left, and not its deadline. So --follow"
                            + " makes a new deadline late by its lag at that moment.",
                    "If --verify then finds only such deadlines, it names the --tolerance that accepts them.");
        }
    }

    /** Redis counts commands, and not their arguments. */
    private void longCommands() {
        List<String> used = UNSPLIT.stream().filter(this::hasRun).toList();
        if (!used.isEmpty()) {
            add(
                    "long-commands",
                    NOTE,
                    "Programs send " + String.join(", ", used).toUpperCase(Locale.ROOT)
                            + ". Such a command stops --follow if it has more than 7,900 arguments.",
                    "If a program sends so many, let it send smaller commands.");
        }
    }

    /** A command with one key needs no finding: {@code --follow} can apply it within the shard of that key. */
    private void shards() {
        List<String> used = calls.keySet().stream()
                .filter(BETWEEN_KEYS.asMatchPredicate().and(this::hasRun))
                .toList();
        if (!used.isEmpty()) {
            add(
                    "across-shards",
                    NOTE,
                    "Programs send " + String.join(", ", used).toUpperCase(Locale.ROOT)
                            + ". If Varve has shards, such a command stops --follow when it carries too much from one"
                            + " shard to another: a value above a 20th of a node's heap."
                            + (hasRun("sort") ? " A sort across shards may take 16 MiB of memory by default." : ""),
                    "Finish the move before you run 'varve shards enable'. If a move has stopped there, pause the"
                            + " program that sends the command, and add --restart.");
        }
    }

    /** Redis does not count the options of commands. */
    private void streams() {
        if (info.isRedisFrom(8, 2) && Stream.of("xadd", "xtrim", "xdelex").anyMatch(this::hasRun)) {
            add(
                    "inexact-streams",
                    NOTE,
                    "Redis does not replicate the whole effect of a trim with ACKED, or of a delete with DELREF. So --follow compares the streams at its end, and stops if they differ.",
                    "If programs use these options, allow time for a second copy after they have stopped.");
        }
        if (info.isRedisFrom(8, 4) && Stream.of("xadd", "xreadgroup").anyMatch(this::hasRun)) {
            add(
                    "stream-options",
                    NOTE,
                    "Varve lacks the option CLAIM for reading a group, and IDMP and IDMPAUTO for adding an entry. A move copies their effects, but a program that sends them fails after the switch.",
                    "Look for these options in your programs.");
        }
    }

    private void otherDatabases() {
        if (hasRun("move") || (hasRun("copy") && !info.otherDatabases().isEmpty())) {
            add(
                    "between-databases",
                    WARNING,
                    "Programs move or copy keys. A key that comes from a database which is not imported stops"
                            + " --follow.",
                    ServerCheck.ALL_DATABASES);
        }
    }

    /** Sends each command that a replica needs, in a form that has no effect. */
    private List<Finding> rights() throws IOException {
        Map<String, @Nullable Object> replies = new LinkedHashMap<>();
        replies.put("PING", redis.ask("PING"));
        replies.put("INFO", redis.ask("INFO", "replication"));
        replies.put("REPLCONF", redis.ask("REPLCONF", "check"));
        replies.put("PSYNC", probeReplication());
        List<String> forbidden = new ArrayList<>();
        List<String> absent = new ArrayList<>();
        replies.forEach((command, reply) -> {
            if (reply instanceof Refusal refusal
                    && !ALLOWED.matcher(refusal.message()).lookingAt()) {
                (refusal.message().startsWith("NOPERM") ? forbidden : absent).add(command);
            }
        });
        if (!absent.isEmpty()) {
            return List.of(new Finding(
                    "follow",
                    WARNING,
                    null,
                    "This Redis has no " + String.join(" and no ", absent) + ", so --follow cannot work.",
                    "Stop the writers and import without --follow, or import an RDB file."));
        } else if (!forbidden.isEmpty()) {
            return List.of(new Finding(
                    "follow-rights",
                    WARNING,
                    null,
                    "This user may not send " + String.join(", ", forbidden) + ", so --follow cannot work.",
                    "Let an administrator send Redis 'ACL SETUSER "
                            + Objects.requireNonNullElse(info.address().user(), "default") + " +"
                            + String.join(" +", forbidden).toLowerCase(Locale.ROOT) + "'. Hosted services often"
                            + " forbid that: then stop the writers and import without --follow."));
        }
        return List.of();
    }

    /**
     * Redis counts the arguments before it checks the rights, so {@code PSYNC} needs both of its own. Since 7.0, an
     * offset that is no number then fails. Older servers would fork, but they check the rights of a queued command.
     */
    private @Nullable Object probeReplication() throws IOException {
        if (info.majorVersion() >= 7) {
            return redis.ask("PSYNC", "?", "check");
        } else if (redis.ask("MULTI") instanceof Refusal) {
            return redis.ask("PSYNC") instanceof Refusal refusal && refusal.isUnknownCommand() ? refusal : null;
        }
        Object reply = redis.ask("PSYNC", "?", "check");
        redis.ask("DISCARD");
        return reply;
    }
}
