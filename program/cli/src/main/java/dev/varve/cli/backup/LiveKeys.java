package dev.varve.cli.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.InterruptedAnswerException;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import java.io.IOException;
import java.util.Arrays;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Reads the keys of the cluster into which keys are put back. It keeps one part of a collection at a time. */
final class LiveKeys {

    /** How often in a row an answer may break off without bringing a key. */
    private static final int BREAKS_MAX = 3;

    /**
     * A key of the cluster.
     *
     * @param value empty for a key that comes in parts, and in a range of only keys
     * @param digest the digest of the items of such a key; otherwise null
     */
    record Present(byte[] key, byte[] value, @Nullable String digest) {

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

    @FunctionalInterface
    interface Visitor {
        void visit(Present key) throws IOException;
    }

    /** A read that starts from nothing, so that it can be repeated. */
    @FunctionalInterface
    interface Read<T> {
        T run() throws IOException;
    }

    private final VarveClient client;

    LiveKeys(VarveClient client) {
        this.client = client;
    }

    /** Reads a range, up to a last key. Continues it if it breaks off. */
    void read(RangeQuery range, byte @Nullable [] last, Visitor visitor) throws IOException {
        RangeQuery rest = range;
        for (int breaks = 1; ; breaks++) {
            try (PresentKeys keys = new PresentKeys(rest, _ -> {})) {
                for (Present entry = keys.next(); entry != null; entry = keys.next()) {
                    if (last != null && Arrays.compareUnsigned(entry.key(), last) > 0) {
                        break; // The client takes an end of many 0xFF bytes for no end.
                    }
                    Pause.checkInterrupt();
                    visitor.visit(entry);
                    rest = range.withAfter(entry.key());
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

    /** Reads one key from one snapshot, and passes on the parts of a collection. Returns null if it is absent. */
    @Nullable
    Present read(byte[] key, Consumer<CollectionPart> parts) throws IOException {
        try (PresentKeys keys = new PresentKeys(RangeQuery.between(key, key), part -> {
            if (Arrays.equals(part.key(), key)) {
                parts.accept(part);
            }
        })) {
            Present present = keys.next();
            if (present == null || !Arrays.equals(present.key(), key)) {
                return null;
            }
            var _ = keys.next(); // An answer that was read to its end leaves the connection usable.
            return present;
        }
    }

    /** Repeats a read whose answer breaks off. */
    static <T> T repeated(Read<T> read) throws IOException {
        for (int breaks = 1; ; breaks++) {
            try {
                return read.run();
            } catch (InterruptedAnswerException e) {
                if (breaks == BREAKS_MAX) {
                    throw e;
                }
            }
        }
    }

    /** Returns the revision of a key of any type, or null if it is absent. Needs the right to write the key. */
    @Nullable
    String revision(byte[] key) {
        try {
            client.write(new WriteBatch().ifAbsent(key).ifPresent(key).put(key, new byte[0]));
        } catch (ConditionFailedException expected) {
            return expected.revision(); // The two conditions contradict each other, and rights are checked before them.
        }
        throw new IllegalStateException("the key " + Keys.show(key) + " is both absent and present");
    }

    /** Reads a range of the cluster, and joins the parts of each collection. */
    private final class PresentKeys implements AutoCloseable {

        private final RangeReader reader;
        private final Consumer<CollectionPart> parts;

        /** What follows the last collection, if that was read already. */
        private @Nullable Listed ahead;

        private boolean ended;

        PresentKeys(RangeQuery range, Consumer<CollectionPart> parts) {
            this.reader = range.keysOnly() ? client.entriesWithTypes(range) : client.entriesWithItems(range);
            this.parts = parts;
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
            parts.accept(start);
            for (ahead = reader.nextListed();
                    ahead instanceof CollectionPart part && part.part() > 0;
                    ahead = reader.nextListed()) {
                Pause.checkInterrupt();
                digest.add(part.items());
                parts.accept(part);
            }
            ended = ahead == null;
            return new Present(start.key(), new byte[0], digest.text());
        }

        @Override
        public void close() {
            reader.close();
        }
    }
}
