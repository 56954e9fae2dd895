package dev.varve.testkit.cluster;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Witness;
import java.nio.ByteBuffer;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.zip.CRC32;

/**
 * Checks the nodes of one cluster until it is closed: a term has one leader, all members apply the same entry at an
 * index, and no assertion of two-phase commit fails. A recovery may drop committed entries, so each epoch has its own
 * history. Thread-safe.
 */
public final class Invariants implements Witness, FailureReport.Cluster, AutoCloseable {

    /** One fault usually breaks many entries. */
    private static final int VIOLATIONS_MAX = 5;

    private static final int PAGE_ENTRIES = 256;

    private record Term(String cluster, int shard, long number) {}

    private record Leader(String member, Election election) {}

    private record Page(String cluster, int shard, int epoch, long number) {}

    private final InstantSource clock = Environment.system().wallClock();
    private final Map<Term, Leader> leaders = new ConcurrentHashMap<>();

    /** A fingerprint of each entry, or 0. So a million entries take only 8 MB of the test's heap. */
    private final Map<Page, AtomicLongArray> entries = new ConcurrentHashMap<>();

    private final Set<String> violations = new CopyOnWriteArraySet<>();
    private volatile boolean comparesEntries = true;

    public Invariants() {
        FailureReport.add(this);
    }

    @Override
    public void leads(String cluster, int shard, long term, String member) {
        Leader first = leaders.computeIfAbsent(
                new Term(cluster, shard, term),
                _ -> new Leader(member, new Election(clock.instant(), shard, term, member.replaceFirst(":.*", ""))));
        if (!first.member().equals(member)) {
            broken("%s has two leaders in term %d: %s and %s"
                    .formatted(Election.group(shard), term, first.member(), member));
        }
    }

    @Override
    public void applies(String cluster, int shard, int epoch, long index, long term, ByteBuffer frames) {
        if (!comparesEntries) {
            return;
        }
        long fingerprint = fingerprint(term, frames);
        long first = entries.computeIfAbsent(
                        new Page(cluster, shard, epoch, index / PAGE_ENTRIES), _ -> new AtomicLongArray(PAGE_ENTRIES))
                .compareAndExchange((int) (index % PAGE_ENTRIES), 0, fingerprint);
        if (first != 0 && first != fingerprint) {
            broken("%s has committed two different entries at index %d, the second of term %d"
                    .formatted(Election.group(shard), index, term));
        }
    }

    private static long fingerprint(long term, ByteBuffer frames) {
        CRC32 checksum = new CRC32(); // The frames contain their CRC32C, which could cancel out in another one.
        checksum.update(frames.slice(0, frames.limit()));
        return Long.MIN_VALUE | ((long) Long.hashCode(term) << Integer.SIZE) | checksum.getValue();
    }

    @Override
    public void broken(String invariant) {
        if (violations.size() < VIOLATIONS_MAX) {
            violations.add(invariant);
        }
    }

    @Override
    public List<Election> elections() {
        return leaders.values().stream().map(Leader::election).toList();
    }

    @Override
    public List<String> violations() {
        return List.copyOf(violations);
    }

    /** Ends the comparison of entries, for a test that alters a log on purpose. */
    public void ignoreEntries() {
        comparesEntries = false;
        entries.clear();
    }

    /** Forgets the leaders and entries so far, for a test that puts back old copies of all replicas of a group. */
    public void forgetHistory() {
        leaders.clear();
        entries.clear();
    }

    /** @throws AssertionError if an invariant was broken */
    @Override
    public void close() {
        ignoreEntries();
        if (!violations.isEmpty()) {
            throw new AssertionError("broken invariant: " + String.join("\nbroken invariant: ", violations));
        }
    }
}
