package dev.varve.sequencer;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * By how much one write lets the prefixes with a quota grow, in the bytes that {@code varve du} counts. It reads
 * nothing: a put counts in full, unless its run has seen what it replaces. Not thread-safe.
 */
final class QuotaCharge {

    private final QuotaMeters quotas;

    /** The growth under each quota whose keys the write changes. It may be negative. */
    private Map<QuotaMeter, Long> growth = Map.of();

    /** The operations that have {@linkplain KeyView#noteTaker turned out} to take items. */
    int takers;

    QuotaCharge(QuotaMeters quotas) {
        this.quotas = quotas;
    }

    /** Notes that the write replaces or deletes a string. */
    void replaces(byte[] key, int length) {
        add(quotas.of(key), -(long) key.length - length);
    }

    /** Notes that the write changes or deletes a collection. */
    void replaces(byte[] key, Head head) {
        QuotaMeter meter = quotas.of(key);
        add(meter, meter == null ? 0 : -key.length - head.storedBytes());
    }

    /** Refuses the write if the quota of a key has no room for further bytes. Charges nothing. */
    void requireRoom(byte[] key, long bytes) {
        QuotaMeter meter = quotas.of(key);
        if (meter != null) {
            meter.requireRoom(bytes + growth.getOrDefault(meter, 0L));
        }
    }

    /** Adds all changes of the write. Returns this object. */
    QuotaCharge plus(WriteBatch changes) {
        for (int i = 0; i < changes.mutations().size(); i++) {
            switch (changes.mutations().get(i)) {
                case Mutation.OfValue put -> {
                    QuotaMeter meter = quotas.of(put.key());
                    boolean isHead = meter != null && CollectionChanges.isHead(changes, i);
                    add(
                            meter,
                            put.key().length
                                    + (isHead ? Head.decode(put.value()).storedBytes() : put.value().length));
                }
                case Mutation.Delete delete -> add(quotas.of(delete.key()), 0);
                case Mutation.DeleteRange delete -> quotas.in(delete.range()).forEach(meter -> add(meter, 0));
            }
        }
        return this;
    }

    private void add(@Nullable QuotaMeter meter, long bytes) {
        if (meter != null) {
            growth = growth.isEmpty() ? new LinkedHashMap<>(4) : growth;
            growth.merge(meter, bytes, Long::sum);
        }
    }

    /** Returns the meters of the quotas whose keys the write changes. */
    Set<QuotaMeter> meters() {
        return growth.keySet();
    }

    /** Returns what the write adds under a quota; 0 if it frees space. */
    long bytes(QuotaMeter meter) {
        return Math.max(0, growth.getOrDefault(meter, 0L));
    }

    /** Returns whether another write changes keys of no further quota, and adds no more under any. */
    boolean covers(QuotaCharge other) {
        return other.meters().stream()
                .allMatch(meter -> growth.containsKey(meter) && other.bytes(meter) <= bytes(meter));
    }

    /** Tells the meters, which have admitted the write, that it has ended. */
    void end() {
        meters().forEach(meter -> meter.end(bytes(meter)));
    }
}
