package dev.varve.transfer.follow;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.dump.CommandInput;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.text.CountedInput;
import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The connection of a replica to its master. One thread reads, from a {@link Spool}. A thread of the link reports the
 * offset once a second, since Redis drops a silent replica.
 *
 * <pre>
 * PSYNC history offset    +CONTINUE [history]            command*
 *                         +FULLRESYNC history offset     ($length snapshot | $EOF:mark snapshot mark) command*
 * </pre>
 */
final class ReplicaLink implements AutoCloseable {

    private static final Pattern ANSWER = Pattern.compile("CONTINUE(?: (\\w+))?|FULLRESYNC (\\w+) ([0-9]{1,18})");
    private static final Pattern SNAPSHOT = Pattern.compile("\\$(?:([0-9]{1,18})|EOF:(.{40}))");

    /** The errors of a server that starts, that lacks its own master, or that runs a long script. */
    private static final Pattern PASSING = Pattern.compile("(LOADING|NOMASTERLINK|MASTERDOWN|BUSY) ");

    /** A newer Valkey writes its older format for replicas of an unknown version, and then cannot send all hashes. */
    private static final String VALKEY_VERSION = "9.0.0";

    /** The default of Redis's repl-timeout. A master pings every 10 s. */
    private static final Duration SILENCE_MAX = Duration.ofSeconds(60);

    private static final Duration BEAT = Duration.ofSeconds(1);

    /** After a snapshot without a file, Redis holds its commands back until the next report. */
    private static final Duration BEAT_IN_COPY = Duration.ofMillis(50);

    private static final int HEADER_BYTES_MAX = 1000;

    private final RedisConnection redis;
    private final Spool spool;
    private final CountedInput in;
    private final String history;
    private final boolean hasSnapshot;
    private final Thread heartbeat;

    /** The offset of Redis less the count of the input. */
    private long base;

    private long snapshotEnd;
    private int markBytes;
    private volatile long acknowledged;
    private volatile boolean isCopying;

    private ReplicaLink(RedisConnection redis, String history, long offset, boolean hasSnapshot, Consumer<String> say) {
        this.redis = redis;
        this.spool = Spool.start(buffer -> receive(redis, buffer), Spool.Directory.temporary(), say);
        this.in = new CountedInput(spool);
        this.history = history;
        this.hasSnapshot = hasSnapshot;
        this.base = offset;
        this.heartbeat = Thread.ofVirtual().name("varve-replica").start(this::beat);
    }

    /**
     * Asks for what follows a position, or for everything. The link closes the connection.
     *
     * @throws TransferException if the server takes no replicas
     */
    static ReplicaLink open(
            RedisConnection redis, RedisAddress address, @Nullable Position position, Consumer<String> say)
            throws IOException {
        if (redis.ask("REPLCONF", "capa", "eof", "capa", "psync2") instanceof Refusal refusal) {
            if (!refusal.message().contains("Unrecognized REPLCONF option")) { // That is Redis 2.8.
                throw refused(address, "REPLCONF", refusal);
            }
        }
        redis.ask("REPLCONF", "version", VALKEY_VERSION);
        redis.send(Rewriter.of(
                        "PSYNC",
                        position == null ? "?" : position.history(),
                        position == null ? -1 : position.offset() + 1)
                .toArray(byte[][]::new));
        redis.flush();
        String line = line(redis);
        Matcher answer = ANSWER.matcher(line.substring(1));
        if (!answer.matches() || (answer.group(2) == null && position == null)) {
            throw refused(address, "PSYNC", new Refusal(line.substring(1)));
        }
        return position != null && answer.group(2) == null
                ? new ReplicaLink(
                        redis,
                        answer.group(1) != null ? answer.group(1) : position.history(),
                        position.offset(),
                        false,
                        say)
                : new ReplicaLink(redis, answer.group(2), Long.parseLong(answer.group(3)), true, say);
    }

    private static TransferException refused(RedisAddress address, String command, Refusal refusal) throws IOException {
        if (PASSING.matcher(refusal.message()).lookingAt()) {
            throw new IOException(refusal.message());
        }
        return new TransferException(address + " refuses " + command + ", which --follow needs: "
                + refusal.message().strip() + " Give its user +psync +replconf +info. Hosted services often allow no"
                + " replicas: then stop the writers, and import without --follow, or import the service's RDB file.");
    }

    /** Redis sends empty lines while it prepares a snapshot. */
    private static String line(RedisConnection redis) throws IOException {
        String line = redis.line();
        while (line.isEmpty()) {
            line = redis.line();
        }
        return line;
    }

    private static int receive(RedisConnection redis, byte[] buffer) throws IOException {
        if (!redis.awaitInput(SILENCE_MAX)) {
            throw new SocketTimeoutException("it is silent");
        }
        int count = redis.input().read(buffer);
        if (count < 0) {
            throw new EOFException();
        }
        return count;
    }

    /** Reads the line before the snapshot. Empty lines may precede it. */
    private String header() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read();
                (next != '\n' || line.isEmpty()) && line.length() < HEADER_BYTES_MAX;
                next = in.read()) {
            if (next != '\n' && next != '\r') {
                line.append((char) next);
            }
        }
        return line.toString();
    }

    String history() {
        return history;
    }

    boolean hasSnapshot() {
        return hasSnapshot;
    }

    /** Waits for the snapshot, and returns the input that has it. */
    CountedInput beginSnapshot() throws IOException {
        long offset = offset();
        String line = header();
        Matcher header = SNAPSHOT.matcher(line);
        if (!header.matches()) {
            throw new TransferException("Redis cannot write a snapshot: " + line + " Its log has the cause.");
        }
        snapshotEnd = header.group(1) == null ? 0 : in.count() + Long.parseLong(header.group(1));
        markBytes = header.group(2) == null ? 0 : header.group(2).length();
        base = offset;
        isCopying = true;
        return in;
    }

    /** Goes on to the commands, when the snapshot is read. */
    void endSnapshot() throws IOException {
        in.skipNBytes(markBytes > 0 ? markBytes : snapshotEnd - in.count());
        base -= in.count();
        isCopying = false;
    }

    /** The end of the last command that was read. Not known while the snapshot is read. */
    long offset() {
        return base + in.count();
    }

    /** Whether {@link #next} can begin without a read of the spool. */
    boolean isBuffered() {
        return in.isBuffered();
    }

    /** Returns whether a command has begun to arrive within a time. */
    boolean awaitCommand(Duration time) throws IOException {
        return in.isBuffered() || spool.await(time);
    }

    byte[][] next() throws IOException {
        byte[][] command = CommandInput.read(in);
        if (command == null) {
            throw new EOFException();
        }
        return command;
    }

    long acknowledged() {
        return acknowledged;
    }

    /** Tells Redis how far the target is. {@code WAIT} counts this link by it. */
    synchronized void acknowledge(long offset) {
        acknowledged = offset;
        try {
            redis.send(Rewriter.of("REPLCONF", "ACK", offset).toArray(byte[][]::new));
            redis.flush();
        } catch (IOException e) {
            // The reader notices a broken link after the commands that have arrived.
        }
    }

    private void beat() {
        try {
            while (true) {
                Thread.sleep(isCopying ? BEAT_IN_COPY : BEAT);
                synchronized (this) {
                    acknowledge(acknowledged);
                }
            }
        } catch (InterruptedException e) {
            // The link is closed.
        }
    }

    @Override
    public void close() {
        heartbeat.interrupt();
        redis.close();
        spool.close();
    }
}
