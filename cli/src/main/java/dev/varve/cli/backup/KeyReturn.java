package dev.varve.cli.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.InterruptedAnswerException;
import dev.varve.client.Keys;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Compares restored keys with those of a running cluster, and puts them back. It takes a chunk of restored keys, reads
 * the same range of the cluster, and then writes. So its memory is bounded, and no range is open during a write.
 *
 * <p>Each put has a condition, so a key that a client writes meanwhile stays. Nothing is deleted.
 */
final class KeyReturn {

    private static final int CHUNK_KEYS = 1_000;
    private static final int CHUNK_BYTES = 1 << 20;

    /** How often in a row a range may break off without bringing a key. */
    private static final int BREAKS_MAX = 3;

    private static final int TOO_LARGE = 413;
    private static final int URI_TOO_LONG = 414;

    /** What the comparison has found for a key, or what has become of it. */
    enum Outcome {
        /** The cluster lacked the key. */
        MISSING,
        /** The cluster had another value. */
        DIFFERENT,
        /** The cluster has the same value. */
        SAME,
        /** Only the cluster has the key. */
        NEW,
        /** The key is left out because of its deadline. */
        EXPIRED,
        /** A client wrote the key after the comparison. */
        CHANGED,
        /** The key or its value exceeds a limit of the cluster. */
        REFUSED
    }

    /**
     * @param prefix empty for all keys
     * @param overwrite true to replace keys that have another value
     * @param write false to compare only
     */
    record Rules(byte[] prefix, boolean overwrite, boolean write) {}

    /** Receives the outcome of each key, once. */
    @FunctionalInterface
    interface Listener {
        void found(byte[] key, Outcome outcome) throws IOException;
    }

    /** @param revision the revision that the key must still have; null if it must be absent */
    private record Put(RestoredKey key, @Nullable String revision) {}

    private final VarveClient client;
    private final Rules rules;
    private final RestoredKeys restored;
    private final Listener listener;
    private final ProgressListener progress;

    /** The last key of the cluster or the backup that was compared; null before the first one. */
    private byte @Nullable [] position;

    KeyReturn(VarveClient client, Rules rules, RestoredKeys restored, Listener listener, ProgressListener progress) {
        this.client = client;
        this.rules = rules;
        this.restored = restored;
        this.listener = listener;
        this.progress = progress;
    }

    /** Throws the cluster's refusal if it cannot be reached, or the user lacks a right. Changes no key. */
    static void checkAccess(VarveClient client, Rules rules) {
        var _ = client.list(RangeQuery.prefix(rules.prefix()).withKeysOnly().withLimit(1));
        if (rules.write()) {
            byte[] key = rules.prefix().length == 0 ? RangeQuery.first() : rules.prefix();
            try {
                client.write(new WriteBatch().ifAbsent(key).ifPresent(key).put(key, new byte[0]));
            } catch (ConditionFailedException expected) {
                // The two conditions contradict each other, and rights are checked before them.
            }
        }
    }

    void run() throws IOException {
        for (List<RestoredKey> chunk = nextChunk(); !chunk.isEmpty(); chunk = nextChunk()) {
            byte[] last = chunk.getLast().key();
            byte[] first = rules.prefix().length == 0 ? RangeQuery.first() : rules.prefix();
            Map<byte[], RestoredKey> missing = new TreeMap<>(Arrays::compareUnsigned);
            chunk.forEach(key -> missing.put(key.key(), key));
            List<Differing> differing = new ArrayList<>();
            read(
                    RangeQuery.between(first, last),
                    last,
                    entry -> compare(entry, missing.remove(entry.key()), differing));
            position = last;

            List<Put> puts = new ArrayList<>();
            for (RestoredKey key : missing.values()) {
                if (isExpired(key) || !rules.write()) {
                    listener.found(key.key(), isExpired(key) ? Outcome.EXPIRED : Outcome.MISSING);
                } else {
                    puts.add(new Put(key, null));
                }
            }
            for (Differing each : differing) {
                addReplacement(each, puts);
            }
            write(puts);
            progress.advance(chunk.size());
        }
        read(RangeQuery.prefix(rules.prefix()).withKeysOnly(), null, entry -> listener.found(entry.key(), Outcome.NEW));
    }

    private List<RestoredKey> nextChunk() throws IOException {
        Pause.checkInterrupt();
        List<RestoredKey> chunk = new ArrayList<>();
        long bytes = 0;
        while (chunk.size() < CHUNK_KEYS && bytes < CHUNK_BYTES) {
            RestoredKey key = restored.next();
            if (key == null) {
                break;
            }
            chunk.add(key);
            bytes += size(key);
        }
        return chunk;
    }

    private static long size(RestoredKey key) {
        return (long) key.key().length + key.value().length;
    }

    @FunctionalInterface
    private interface Visitor {
        void visit(Entry entry) throws IOException;
    }

    /** Reads the cluster's keys after the position, up to a last one. Continues a range that breaks off. */
    private void read(RangeQuery range, byte @Nullable [] last, Visitor visitor) throws IOException {
        for (int breaks = 1; ; breaks++) {
            try (RangeReader reader = client.entries(range.withAfter(position))) {
                for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                    if (last != null && Arrays.compareUnsigned(entry.key(), last) > 0) {
                        break; // The client takes an end of many 0xFF bytes for no end.
                    }
                    Pause.checkInterrupt();
                    visitor.visit(entry);
                    position = entry.key();
                    breaks = 1;
                }
                return;
            } catch (InterruptedAnswerException e) {
                if (breaks == BREAKS_MAX) {
                    throw e;
                }
            }
        }
    }

    /** A key to replace, with a checksum of the cluster's value. The values of a chunk could fill the heap. */
    private record Differing(RestoredKey key, long checksum) {}

    private void compare(Entry present, @Nullable RestoredKey key, List<Differing> differing) throws IOException {
        if (key == null) {
            listener.found(present.key(), Outcome.NEW);
        } else if (Arrays.equals(present.value(), key.value())) {
            listener.found(key.key(), Outcome.SAME);
        } else if (isExpired(key)) {
            listener.found(key.key(), Outcome.EXPIRED);
        } else if (rules.write() && rules.overwrite()) {
            differing.add(new Differing(key, checksum(present.value())));
        } else {
            listener.found(key.key(), Outcome.DIFFERENT);
        }
    }

    private static long checksum(byte[] value) {
        CRC32C crc = new CRC32C();
        crc.update(value);
        return crc.getValue();
    }

    /** A range has no revisions, so this reads the key again. */
    private void addReplacement(Differing differing, List<Put> puts) throws IOException {
        Entry present = client.getEntry(differing.key().key());
        if (present == null || checksum(present.value()) != differing.checksum()) {
            listener.found(differing.key().key(), Outcome.CHANGED);
        } else {
            puts.add(new Put(differing.key(), Objects.requireNonNull(present.revision())));
        }
    }

    private boolean isExpired(RestoredKey key) {
        Duration left = restored.timeLeft(key);
        return left != null && !left.isPositive();
    }

    /** The time to live of a key that had time left when it was compared. */
    private @Nullable Duration ttl(RestoredKey key) {
        Duration left = restored.timeLeft(key);
        return left == null ? null : Duration.ofMillis(Math.max(1, left.toMillis()));
    }

    private void write(List<Put> all) throws IOException {
        List<Put> small = new ArrayList<>();
        for (Put put : all) {
            if (size(put.key()) < CHUNK_BYTES) {
                small.add(put);
            } else {
                writeTogether(List.of(put));
            }
        }
        writeTogether(small);
    }

    /** Halves a refused batch, so that a few keys do not hold up the others, and many cost few requests each. */
    private void writeTogether(List<Put> puts) throws IOException {
        if (puts.isEmpty()) {
            return;
        }
        List<Put> rest = new ArrayList<>(puts);
        try {
            send(puts);
            for (Put put : puts) {
                listener.found(put.key().key(), put.revision() == null ? Outcome.MISSING : Outcome.DIFFERENT);
            }
            return;
        } catch (ConditionFailedException e) {
            listener.found(
                    rest.remove(puts.size() == 1 ? 0 : e.condition()).key().key(), Outcome.CHANGED);
        } catch (RefusedException e) {
            if (e.status() != TOO_LARGE && e.status() != URI_TOO_LONG) {
                throw e;
            }
            if (puts.size() == 1) {
                byte[] key = rest.removeFirst().key().key();
                progress.note("The key " + Keys.show(key) + " is refused: " + e.getMessage());
                listener.found(key, Outcome.REFUSED);
            }
        }
        writeTogether(rest.subList(0, rest.size() / 2));
        writeTogether(rest.subList(rest.size() / 2, rest.size()));
    }

    private void send(List<Put> puts) {
        if (puts.size() == 1) { // A single value may be larger than any batch, and is sent without base64.
            Put put = puts.getFirst();
            PutOptions options = new PutOptions(ttl(put.key()), put.revision(), put.revision() == null);
            client.put(put.key().key(), put.key().value(), options);
            return;
        }
        WriteBatch batch = new WriteBatch();
        for (Put put : puts) {
            RestoredKey key = put.key();
            String revision = put.revision();
            (revision == null ? batch.ifAbsent(key.key()) : batch.ifRevision(key.key(), revision))
                    .put(key.key(), key.value(), ttl(key));
        }
        client.write(batch);
    }
}
