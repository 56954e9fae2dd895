package dev.varve.cli.backup;

import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.cli.backup.LiveKeys.Present;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.Keys;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ErrorCode;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.ChunkedString;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares restored keys with those of a running cluster, and puts them back. It takes a chunk of restored keys, reads
 * the same range of the cluster, and then writes. So its memory is bounded, and no range is open during a write.
 *
 * <p>Each put has a condition, so a key that a client writes meanwhile stays. Nothing is deleted. A large collection
 * is put back in parts ({@link CollectionReturn}). In a merge, collections are left to {@link KeyMerge}. A string of
 * any length is one atomic write.
 */
final class KeyReturn {

    private static final int TOO_LARGE = 413;
    private static final int URI_TOO_LONG = 414;

    /** What the comparison has found for a key, or what has become of it. */
    enum Outcome {
        /** The cluster lacked the key. */
        MISSING,
        /** The cluster had a collection that lacked lost members, and has got them. */
        MERGED,
        /** The cluster has a key that lacks members of the lost collection. */
        LACKING,
        /** The cluster has a key with which the lost collection cannot be merged. */
        CLASHING,
        /** The cluster had another value. */
        DIFFERENT,
        /** The cluster has the same value. */
        SAME,
        /** Only the cluster has the key. */
        NEW,
        /** The key is left out because of its deadline. */
        EXPIRED,
        /** An earlier command of the same merge has handled the key. */
        EARLIER,
        /** A client wrote the key after the comparison. */
        CHANGED,
        /** The key or its value exceeds a limit of the cluster. */
        REFUSED;

        String text() {
            return name().toLowerCase(Locale.ROOT);
        }

        /** Returns whether lost data stay lost, although the command should bring them back. */
        boolean isFailure() {
            return this == LACKING || this == CLASHING || this == REFUSED;
        }
    }

    /** What happens to a key of the cluster that differs from the restored one. */
    enum Mode {
        KEEP,
        OVERWRITE,
        MERGE
    }

    /**
     * @param prefix that of the keys in the cluster; empty for all keys
     * @param beside true if the keys had another prefix, so that no client uses these
     * @param write false to compare only
     */
    record Rules(byte[] prefix, Mode mode, boolean beside, boolean write) {

        boolean overwrite() {
            return mode == Mode.OVERWRITE;
        }

        boolean merge() {
            return mode == Mode.MERGE;
        }
    }

    /** Receives the outcome of each key, once. */
    @FunctionalInterface
    interface Listener {
        void found(byte[] key, Outcome outcome) throws IOException;
    }

    /** @param revision the revision that the key must still have; null if it must be absent */
    private record Put(RestoredKey key, @Nullable String revision) {}

    private final VarveClient client;
    private final Rules rules;
    private final LostKeys lost;
    private final LiveKeys live;
    private final Listener listener;
    private final ProgressListener progress;

    /** The last key of the cluster or the backup that was compared; null before the first one. */
    private byte @Nullable [] position;

    private int incomplete;

    KeyReturn(VarveClient client, Rules rules, LostKeys lost, Listener listener, ProgressListener progress) {
        this.client = client;
        this.rules = rules;
        this.lost = lost;
        this.live = new LiveKeys(client);
        this.listener = listener;
        this.progress = progress;
    }

    /** Throws the cluster's refusal if it cannot be reached, or the user lacks a right. Changes no key. */
    static void checkAccess(VarveClient client, Rules rules) {
        var _ = client.list(RangeQuery.prefix(rules.prefix()).withKeysOnly().withLimit(1));
        if (rules.write()) {
            var _ = new LiveKeys(client).revision(rules.prefix().length == 0 ? RangeQuery.first() : rules.prefix());
        }
    }

    void run() throws IOException {
        for (List<RestoredKey> chunk = lost.nextChunk(_ -> true); !chunk.isEmpty(); chunk = lost.nextChunk(_ -> true)) {
            byte[] last = chunk.getLast().key();
            byte[] first = rules.prefix().length == 0 ? RangeQuery.first() : rules.prefix();
            Map<byte[], RestoredKey> missing = new TreeMap<>(Arrays::compareUnsigned);
            chunk.forEach(key -> missing.put(key.key(), key));
            List<Differing> differing = new ArrayList<>();
            live.read(
                    RangeQuery.between(first, last).withAfter(position),
                    last,
                    entry -> compare(entry, missing.remove(entry.key()), differing));
            position = last;

            List<Put> puts = new ArrayList<>();
            missing.values().removeIf(this::isMerged);
            for (RestoredKey key : missing.values()) {
                if (lost.isExpired(key) || !rules.write()) {
                    listener.found(key.key(), lost.isExpired(key) ? Outcome.EXPIRED : Outcome.MISSING);
                } else {
                    puts.add(new Put(key, null));
                }
            }
            for (Differing each : differing) {
                if (rules.overwrite()) {
                    addReplacement(each, puts);
                } else if (!rules.beside() || !complete(each.key())) {
                    reportKept(each.key(), Outcome.DIFFERENT);
                }
            }
            write(puts);
            progress.advance(chunk.stream().filter(key -> !isMerged(key)).count());
        }
        live.read(RangeQuery.prefix(rules.prefix()).withKeysOnly().withAfter(position), null, this::reportNew);
    }

    private boolean isMerged(RestoredKey key) {
        return rules.merge() && key.isCollection();
    }

    private void reportNew(Present present) throws IOException {
        if (!rules.merge() || !MergeJournal.isJournal(present.key())) {
            listener.found(present.key(), Outcome.NEW);
        }
    }

    /** Reports a key that stays as it is. A collection that lacks lost members gets an outcome of its own. */
    private void reportKept(RestoredKey key, Outcome otherwise) throws IOException {
        boolean lacks =
                key.isCollection() && MemberComparison.of(live, lost, key).lacks();
        listener.found(key.key(), lacks ? Outcome.LACKING : otherwise);
    }

    /** A key that differs, with a checksum of the cluster's value. The values of a chunk could fill the heap. */
    private record Differing(RestoredKey key, String checksum, boolean hasParts) {}

    private void compare(Present present, @Nullable RestoredKey key, List<Differing> differing) throws IOException {
        if (key == null) {
            reportNew(present);
        } else if (isMerged(key)) {
            return;
        } else if (isSame(present, key)) {
            listener.found(key.key(), Outcome.SAME);
        } else if (lost.isExpired(key)) {
            listener.found(key.key(), Outcome.EXPIRED);
        } else if (rules.overwrite() ? rules.write() : key.isCollection()) {
            differing.add(new Differing(key, present.checksum(), present.digest() != null));
        } else {
            listener.found(key.key(), Outcome.DIFFERENT);
        }
    }

    private boolean isSame(Present present, RestoredKey key) throws IOException {
        if (key.head() == null) {
            return present.digest() == null && Arrays.equals(present.value(), key.value());
        } else if (present.digest() == null) {
            return !key.isCollection() && new ChunkedString(lost.rows(key)).matches(present.value());
        }
        return present.digest().equals(new CollectionReturn(lost, key).digest());
    }

    /** Adds the rest to a collection of which an earlier command has written the first parts. False for other keys. */
    private boolean complete(RestoredKey key) throws IOException {
        String revision = rules.write() ? live.revision(key.key()) : null; // Read first, so it is never too new.
        CollectionReturn collection = new CollectionReturn(lost, key);
        if (!collection.skipPresent(live)) {
            return false;
        }
        try {
            if (rules.write()) {
                collection.send(client, revision, () -> lost.ttl(key));
            }
            listener.found(key.key(), Outcome.MISSING);
        } catch (ConditionFailedException e) {
            reportKept(key, Outcome.CHANGED);
        } catch (RefusedException e) {
            reportRefused(key, e);
        }
        return true;
    }

    /** A range has no revisions, so this reads the key again. */
    private void addReplacement(Differing differing, List<Put> puts) throws IOException {
        byte[] key = differing.key().key();
        String revision = differing.hasParts()
                ? revisionOfParts(key, differing.checksum())
                : revisionOfString(key, differing.checksum());
        if (revision == null) {
            reportKept(differing.key(), Outcome.CHANGED);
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
    private @Nullable String revisionOfParts(byte[] key, String checksum) throws IOException {
        String revision = live.revision(key);
        Present present = live.read(key, _ -> {});
        return present != null && present.checksum().equals(checksum) ? revision : null;
    }

    /** Returns whether a smaller write may succeed. */
    static boolean exceedsLimit(RefusedException refusal) {
        return refusal.status() == TOO_LARGE || refusal.status() == URI_TOO_LONG;
    }

    /** Reports a key that exceeds a limit, and throws any other refusal. */
    private void reportRefused(RestoredKey key, RefusedException refusal) throws IOException {
        if (!exceedsLimit(refusal)) {
            throw refusal;
        }
        progress.note("The key " + Keys.show(key.key()) + " is refused: " + refusal.getMessage());
        listener.found(key.key(), Outcome.REFUSED);
    }

    private void write(List<Put> all) throws IOException {
        List<Put> small = new ArrayList<>();
        for (Put put : all) {
            if (LostKeys.isSmall(put.key())) {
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
            reportKept(rest.remove(puts.size() == 1 ? 0 : e.condition()).key(), Outcome.CHANGED);
        } catch (RefusedException e) {
            if (puts.size() == 1) {
                reportRefused(rest.removeFirst().key(), e);
            } else if (!exceedsLimit(e)) {
                throw e;
            }
        }
        writeTogether(rest.subList(0, rest.size() / 2));
        writeTogether(rest.subList(rest.size() / 2, rest.size()));
    }

    private void send(List<Put> puts) throws IOException {
        if (puts.size() == 1 && puts.getFirst().key().isCollection()) {
            sendInParts(puts.getFirst());
            return;
        }
        if (puts.size() == 1) { // A single value may be larger than any batch, and is sent without base64.
            sendString(puts.getFirst());
            return;
        }
        WriteBatch batch = new WriteBatch();
        for (Put put : puts) {
            RestoredKey key = put.key();
            String revision = put.revision();
            var _ = revision == null ? batch.ifAbsent(key.key()) : batch.ifRevision(key.key(), revision);
            if (key.head() == null) {
                batch.put(key.key(), key.value(), lost.ttl(key));
            } else {
                batch.put(new CollectionReturn(lost, key).whole(lost.ttl(key)));
            }
        }
        client.write(batch);
    }

    private void sendString(Put put) throws IOException {
        RestoredKey key = put.key();
        PutOptions options = new PutOptions(lost.ttl(key), put.revision(), put.revision() == null);
        Head head = key.head();
        if (head == null) {
            client.put(key.key(), key.value(), options);
        } else {
            client.put(key.key(), head.size(), () -> new ChunkedInput(new ChunkedString(lost.rows(key))), options);
        }
    }

    private void sendInParts(Put put) throws IOException {
        CollectionReturn collection = new CollectionReturn(lost, put.key());
        try {
            collection.send(client, put.revision(), () -> lost.ttl(put.key()));
        } catch (IOException | RuntimeException e) {
            if (collection.hasBegun()) {
                incomplete++;
                String remedy = rules.beside() && !rules.overwrite()
                        ? "Repeat the command."
                        : "Stop the clients that write it, and repeat the command with --overwrite.";
                progress.note(
                        "Only a part of the collection " + Keys.show(put.key().key()) + " is back. " + remedy);
            }
            throw e;
        }
    }

    /** Returns the number of collections of which only a part was put back. */
    int incomplete() {
        return incomplete;
    }
}
