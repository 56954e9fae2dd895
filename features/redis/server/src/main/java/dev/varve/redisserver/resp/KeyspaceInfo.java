package dev.varve.redisserver.resp;

import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.Database;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;

/** The section {@code keyspace} of {@code INFO}. It needs the rights to monitor and to read all keys. */
final class KeyspaceInfo extends PendingRead implements CountsReader {

    /** Clients send {@code INFO} when they connect, and some give up after three seconds. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private static final int REPLY_BYTES = 2 << 10;

    private static final String OUTDATED = "varve_keyspace_outdated:1\r\n";

    private final boolean needsNew;
    private final Function<String, Consumer<RespWriter>> reply;
    private volatile boolean isOutdated;

    private KeyspaceInfo(
            RespConnection connection,
            Request request,
            boolean needsNew,
            Function<String, Consumer<RespWriter>> reply) {
        super(connection, request);
        this.needsNew = needsNew;
        this.reply = reply;
    }

    /** Returns whether the user gets the section's lines. */
    static boolean isShown(RespConnection connection) {
        Caller caller = connection.login().caller();
        return caller.has(Permission.MONITOR) && caller.mayReadUnder(new byte[0]);
    }

    /**
     * Counts the keys, and replies.
     *
     * @param needsNew false to use the last counts if new ones take long or fail
     * @param reply makes the reply from the lines of the section
     */
    static void answer(
            RespConnection connection,
            Request request,
            boolean needsNew,
            Function<String, Consumer<RespWriter>> reply) {
        new KeyspaceInfo(connection, request, needsNew, reply).start(Consistency.STALE);
    }

    /** Returns the lines from the last counts. */
    static String last(RespConnection connection) {
        KeyValueService keys = connection.server().keys();
        Caller caller = connection.login().caller();
        return lines(ranges(connection).stream()
                        .map(ranges -> keys.lastCount(caller, ranges))
                        .toList())
                + OUTDATED;
    }

    private static List<List<KeyRange>> ranges(RespConnection connection) {
        int count = connection.database().count();
        return IntStream.range(0, count)
                .mapToObj(number -> Database.of(number, count).ranges(new byte[0]))
                .toList();
    }

    private static String lines(List<KeyCount> counts) {
        StringBuilder lines = new StringBuilder();
        for (int number = 0; number < counts.size(); number++) {
            KeyCount count = counts.get(number);
            if (count.keys() > 0) {
                lines.append(
                        "db" + number + ":keys=" + count.keys() + ",expires=" + count.expires() + ",avg_ttl=0\r\n");
            }
        }
        return lines.toString();
    }

    @Override
    void begin(ReadTerms terms) {
        long now = connection().loop().now();
        long left = terms.deadlineNanos() - now;
        long deadline = now + (needsNew ? left : Math.min(PATIENCE_NANOS, left / 2));
        connection()
                .server()
                .keys()
                .count(connection().login().caller(), new ReadTerms(terms.consistency(), null, null, deadline), this);
    }

    @Override
    public List<List<KeyRange>> ranges() {
        return ranges(connection());
    }

    @Override
    public boolean needsNew() {
        return needsNew;
    }

    @Override
    public boolean mayLag() {
        return true;
    }

    @Override
    public void getsOldCount() {
        isOutdated = true;
    }

    @Override
    public void counts(List<KeyCount> counts) {
        Consumer<RespWriter> made;
        try {
            made = reply.apply(lines(counts) + (isOutdated ? OUTDATED : ""));
        } catch (ServiceException e) { // Such as a secret that has expired meanwhile.
            failed(e);
            return;
        }
        reply(REPLY_BYTES, made);
    }
}
