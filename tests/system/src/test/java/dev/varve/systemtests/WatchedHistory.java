package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/** All changes of a cluster, as one watch reports them. A lost position fails the test. Thread-safe. */
final class WatchedHistory implements AutoCloseable {

    /** Stands for the expiry of a key among its values. */
    static final String EXPIRED = "(expired)";

    private static final int SHORT_BYTES = 100;

    private final VarveClient client;
    private final Watch watch;
    private final CompletableFuture<Void> reader;
    private final List<Line> lines = new ArrayList<>();
    private int expiries;

    private record Line(long revision, String key, String value) {}

    /** Begins at the present revision. */
    WatchedHistory(List<String> urls) {
        client = Crew.connect(urls);
        watch = client.watch(new byte[0], null);
        reader = CompletableFuture.runAsync(this::read, Thread::startVirtualThread);
    }

    private void read() {
        for (Changes write = watch.next(); write != null; write = watch.next()) {
            add(write);
        }
    }

    private synchronized void add(Changes write) {
        long revision = number(write.revision());
        assertThat(revision).as("the next revision of the watch").isGreaterThan(lastRevision());
        for (Change change : write.changes()) {
            switch (change) {
                case Change.Put put -> lines.add(new Line(revision, text(put.key()), text(put.value())));
                case Change.Delete delete
                when delete.expired() -> {
                    lines.add(new Line(revision, text(delete.key()), EXPIRED));
                    expiries++;
                }
                default -> throw new AssertionError("no client has asked for " + change + " at " + revision);
            }
        }
    }

    /** Throws the failure of the watch, if there was one. */
    void checkRunning() {
        var _ = reader.getNow(null);
    }

    synchronized long lastRevision() {
        return lines.isEmpty() ? 0 : lines.getLast().revision;
    }

    synchronized int expiries() {
        return expiries;
    }

    /** Returns the values that each key has had, in order. */
    synchronized Map<String, List<String>> changes() {
        Map<String, List<String>> changes = new TreeMap<>();
        lines.forEach(line ->
                changes.computeIfAbsent(line.key, _ -> new ArrayList<>()).add(line.value));
        return changes;
    }

    /** Returns the keys and values at a revision. */
    synchronized Map<String, String> at(long revision) {
        Map<String, String> entries = new TreeMap<>();
        lines.stream().filter(line -> line.revision <= revision).forEach(line -> entries.put(line.key, line.value));
        entries.values().removeIf(EXPIRED::equals);
        return entries;
    }

    /** Reads all keys and values of a cluster, in the form of {@link #at}. */
    static Map<String, String> entries(VarveClient client) {
        Map<String, String> entries = new TreeMap<>();
        try (RangeReader range = client.entries(RangeQuery.prefix(new byte[0]))) {
            for (Entry entry = range.nextEntry(); entry != null; entry = range.nextEntry()) {
                entries.put(text(entry.key()), text(entry.value()));
            }
        }
        return entries;
    }

    /** Returns short bytes as text, and the hash of long ones. */
    static String text(byte[] bytes) {
        return bytes.length <= SHORT_BYTES ? new String(bytes, UTF_8) : "#" + Arrays.hashCode(bytes);
    }

    /** Returns a revision without its incarnation. */
    static long number(String revision) {
        return Long.parseLong(revision.substring(revision.indexOf('-') + 1));
    }

    @Override
    public void close() {
        watch.close();
        client.close();
    }
}
