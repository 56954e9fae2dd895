package dev.varve.cli.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.InterruptedAnswerException;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.commands.collections.Head;
import dev.varve.protocol.ErrorCode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Compares restored keys with those of a running cluster, and puts them back. It takes a chunk of restored keys, reads
 * the same range of the cluster, and then writes. So its memory is bounded, and no range is open during a write.
 *
 * <p>Each put has a condition, so a key that a client writes meanwhile stays. Nothing is deleted. A large collection
 * is put back in parts ({@link CollectionReturn}).
 */
final class KeyReturn {

    private static final int CHUNK_KEYS = 1_000;
    private static final int CHUNK_BYTES = 1 << 20;

    /** How often in a row a range may break off without bringing a key. */
    private static final int BREAKS_MAX = 3;

    /** What a row adds to a write, besides its collection's key and its own bytes. */
    private static final int ROW_BYTES = 64;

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

    /**
     * A key of the cluster.
     *
     * @param value empty for a collection, and in a range of only keys
     * @param digest that of a collection's items; otherwise null
     */
    private record Present(
            byte[] key, byte[] value, @Nullable String digest) {

        /** A short text that differs between contents. */
        String checksum() {
            if (digest != null) {
                return digest;
            }
            CRC32C crc = new CRC32C();
            crc.update(value);
            return Long.toString(crc.getValue());
        }
    }

    private final VarveClient client;
    private final Rules rules;
    private final RestoredKeys restored;
    private final Listener listener;
    private final ProgressListener progress;

    /** The last key of the cluster or the backup that was compared; null before the first one. */
    private byte @Nullable [] position;

    private int incomplete;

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
            var _ = revision(client, rules.prefix().length == 0 ? RangeQuery.first() : rules.prefix());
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
        Head head = key.head();
        long rowsBytes = head == null ? 0 : head.sizeBytes() + head.count() * (key.key().length + ROW_BYTES);
        return rowsBytes + key.key().length + key.value().length;
    }

    @FunctionalInterface
    private interface Visitor {
        void visit(Present key) throws IOException;
    }

    /** Reads the cluster's keys after the position, up to a last one. Continues a range that breaks off. */
    private void read(RangeQuery range, byte @Nullable [] last, Visitor visitor) throws IOException {
        for (int breaks = 1; ; breaks++) {
            try (PresentKeys keys = new PresentKeys(range.withAfter(position))) {
                for (Present entry = keys.next(); entry != null; entry = keys.next()) {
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

    /** Reads a range of the cluster, and joins the parts of each collection. */
    private final class PresentKeys implements AutoCloseable {

        private final RangeReader reader;

        /** What follows the last collection, if that was read already. */
        private @Nullable Listed ahead;

        private boolean ended;

        PresentKeys(RangeQuery range) {
            this.reader = range.keysOnly() ? client.entriesWithTypes(range) : client.entriesWithItems(range);
        }

        @Nullable
        Present next() throws IOException {
            Listed first = ahead != null || ended ? ahead : reader.nextListed();
            ahead = null;
            if (!(first instanceof CollectionPart start)) {
                return first == null
                        ? null
                        : new Present(first.key(), first instanceof Entry entry ? entry.value() : new byte[0], null);
            }
            ItemsDigest digest = new ItemsDigest(start.type());
            digest.add(start.items());
            for (ahead = reader.nextListed();
                    ahead instanceof CollectionPart part && part.part() > 0;
                    ahead = reader.nextListed()) {
                Pause.checkInterrupt();
                digest.add(part.items());
            }
            ended = ahead == null;
            return new Present(start.key(), new byte[0], digest.text());
        }

        @Override
        public void close() {
            reader.close();
        }
    }

    /** A key to replace, with a checksum of the cluster's value. The values of a chunk could fill the heap. */
    private record Differing(RestoredKey key, String checksum, boolean isCollection) {}

    private void compare(Present present, @Nullable RestoredKey key, List<Differing> differing) throws IOException {
        if (key == null) {
            listener.found(present.key(), Outcome.NEW);
        } else if (isSame(present, key)) {
            listener.found(key.key(), Outcome.SAME);
        } else if (isExpired(key)) {
            listener.found(key.key(), Outcome.EXPIRED);
        } else if (rules.write() && rules.overwrite()) {
            differing.add(new Differing(key, present.checksum(), present.digest() != null));
        } else {
            listener.found(key.key(), Outcome.DIFFERENT);
        }
    }

    private boolean isSame(Present present, RestoredKey key) throws IOException {
        if (present.digest() == null || key.head() == null) {
            return present.digest() == null && key.head() == null && Arrays.equals(present.value(), key.value());
        }
        return present.digest().equals(new CollectionReturn(restored, key).digest());
    }

    /** A range has no revisions, so this reads the key again. */
    private void addReplacement(Differing differing, List<Put> puts) throws IOException {
        byte[] key = differing.key().key();
        String revision = differing.isCollection()
                ? revisionOfCollection(key, differing.checksum())
                : revisionOfString(key, differing.checksum());
        if (revision == null) {
            listener.found(key, Outcome.CHANGED);
        } else {
            puts.add(new Put(differing.key(), revision));
        }
    }

    /** Returns null if the key no longer has this checksum. */
    private @Nullable String revisionOfString(byte[] key, String checksum) {
        try {
            Entry entry = client.getEntry(key);
            return entry != null
                            && new Present(key, entry.value(), null).checksum().equals(checksum)
                    ? entry.revision()
                    : null;
        } catch (RefusedException e) {
            if (e.code().equals(ErrorCode.WRONG_TYPE.code())) {
                return null;
            }
            throw e;
        }
    }

    /** Returns null if the key no longer has this checksum. The revision is read first, so it is never too new. */
    private @Nullable String revisionOfCollection(byte[] key, String checksum) throws IOException {
        String revision = revision(client, key);
        try (PresentKeys keys = new PresentKeys(RangeQuery.between(key, key))) {
            Present present = keys.next();
            return present != null && present.checksum().equals(checksum) ? revision : null;
        }
    }

    /** Returns the revision of a key of any type, or null if it is absent. Needs the right to write the key. */
    private static @Nullable String revision(VarveClient client, byte[] key) {
        try {
            client.write(new WriteBatch().ifAbsent(key).ifPresent(key).put(key, new byte[0]));
        } catch (ConditionFailedException expected) {
            return expected.revision(); // The two conditions contradict each other, and rights are checked before them.
        }
        throw new IllegalStateException("the key " + Keys.show(key) + " is both absent and present");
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

    private void send(List<Put> puts) throws IOException {
        if (puts.size() == 1 && puts.getFirst().key().head() != null) {
            sendInParts(puts.getFirst());
            return;
        }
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
            var _ = revision == null ? batch.ifAbsent(key.key()) : batch.ifRevision(key.key(), revision);
            if (key.head() == null) {
                batch.put(key.key(), key.value(), ttl(key));
            } else {
                batch.put(new CollectionReturn(restored, key).whole(ttl(key)));
            }
        }
        client.write(batch);
    }

    private void sendInParts(Put put) throws IOException {
        CollectionReturn collection = new CollectionReturn(restored, put.key());
        try {
            collection.send(client, put.revision(), () -> ttl(put.key()));
        } catch (IOException | RuntimeException e) {
            if (collection.hasBegun()) {
                incomplete++;
                progress.note(
                        "Only a part of the collection " + Keys.show(put.key().key())
                                + " is back. Stop the clients that write it, and repeat the command with --overwrite.");
            }
            throw e;
        }
    }

    /** Returns the number of collections of which only a part was put back. */
    int incomplete() {
        return incomplete;
    }
}
