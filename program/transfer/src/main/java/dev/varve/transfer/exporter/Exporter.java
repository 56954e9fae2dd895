package dev.varve.transfer.exporter;

import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.redis.StringItem;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Expires;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Outage;
import dev.varve.transfer.Parts;
import dev.varve.transfer.Prefix;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Loss;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads a range and hands its entries to a sink. After an outage it can read on behind the last key. That is the same
 * moment only if the store still has the same revision. For one thread.
 */
public final class Exporter {

    private static final int REFUSALS_SHOWN_MAX = 20;

    private final VarveClient client;
    private final Outage outage;
    private final Meter progress;
    /** So many bytes of each key are not part of the name in the sink. */
    private final byte[] prefix;
    /** Whether the server answers from what it has itself, also while nobody leads. */
    private final boolean stale;

    private final Predicate<Listed> isExported;

    private long written;
    private long writtenBytes;
    private long refused;
    private long withoutTtl;
    private byte @Nullable [] lastKey;

    /** The revision of the entries that the sink has; null while it has none. */
    private @Nullable String revision;

    private @Nullable Loss laterMoment;

    /** Whether the present request has brought a whole key. */
    private boolean answered;

    /** The key of a collection of which more parts may follow, or null. After an outage it is written again. */
    private byte @Nullable [] begun;

    private long begunBytes;

    /** @param isExported false for a key that holds no data. It may throw to end the export */
    public Exporter(
            VarveClient client,
            Outage outage,
            Meter progress,
            byte[] prefix,
            boolean stale,
            Predicate<Listed> isExported) {
        this.isExported = isExported;
        this.client = client;
        this.outage = outage;
        this.progress = progress;
        this.prefix = prefix;
        this.stale = stale;
    }

    /** Writes the whole range, also if the store changes during an outage. {@link #losses} then says so. */
    public void run(RangeQuery range, Sink sink) throws IOException {
        run(range, sink, true);
    }

    /** Writes the whole range, or stops and returns false if the rest would show a later moment. */
    public boolean runAtOneMoment(RangeQuery range, Sink sink) throws IOException {
        return run(range, sink, false);
    }

    private boolean run(RangeQuery range, Sink sink, boolean mixesMoments) throws IOException {
        RangeQuery rest = range;
        while (true) {
            try (RangeReader reader =
                    stale ? ToolClient.of(client).staleEntriesWithItems(rest) : client.entriesWithItems(rest)) {
                if (revision != null && !revision.equals(reader.revision())) {
                    if (!mixesMoments) {
                        outage.answered();
                        return false;
                    }
                    noteLaterMoment();
                }
                copy(reader, sink);
                return true;
            } catch (VarveException e) {
                answered = false;
                outage.pauseOrThrow(e);
                rest = lastKey == null ? range : range.withAfter(lastKey);
            }
        }
    }

    private void noteLaterMoment() {
        // Before the first whole key, the later moment replaces all that the sink has.
        if (laterMoment == null && lastKey != null) {
            laterMoment = new Loss(
                    Loss.Kind.WRITES,
                    "The export does not show one moment: the answer of the server broke off, and the keys after "
                            + Keys.show(lastKey) + " are from a later one. The others lack the writes in between.");
        }
    }

    private void copy(RangeReader reader, Sink sink) throws IOException {
        Listed listed = reader.nextListed();
        revision = reader.revision();
        byte[] broken = begun;
        if (broken != null && !(listed instanceof CollectionPart && Arrays.equals(listed.key(), broken))) {
            // The collection is gone. An empty first part makes an import drop what was written of it.
            sink.write(new CollectionPart(name(broken), "set", 0, List.of(), null), null);
            begun = null;
        }
        for (; listed != null; listed = reader.nextListed()) {
            write(listed, reader, sink);
        }
        endCollection();
        outage.answered();
    }

    private void write(Listed listed, RangeReader reader, Sink sink) throws IOException {
        if (!Arrays.equals(listed.key(), begun)) {
            endCollection();
        }
        if (!isExported.test(listed)) {
            return;
        }
        switch (listed) {
            case Entry entry -> {
                String refusal =
                        sink.write(new Entry(name(entry.key()), entry.value(), entry.ttl()), expires(entry, reader));
                count(entry, entry.value().length, refusal, sink);
                progress.step(entry.value().length);
            }
            case CollectionPart part
            when sink.keepsCollections() -> {
                sink.write(
                        new CollectionPart(name(part.key()), part.type(), part.part(), part.items(), part.ttl()),
                        expires(part, reader));
                begun = part.key();
                begunBytes = (part.part() == 0 ? 0 : begunBytes) + Parts.valueBytes(part);
                progress.step(part.sizeBytes());
            }
            case CollectionPart part
            when Parts.isOfString(part) && sink instanceof FileSink files -> join(part, reader, files);
            case CollectionPart part -> {
                if (part.part() == 0) {
                    count(part, 0, whyNotKept(part), sink);
                }
                progress.step(part.sizeBytes());
            }
            case CollectionInfo _ -> throw withoutItems(listed);
        }
    }

    /** A server of 0.6.0 sends only the time that is left. */
    private static @Nullable Instant expires(Listed listed, RangeReader reader) {
        Duration ttl = listed.ttl();
        return ttl == null || reader.expires() != null
                ? reader.expires()
                : Expires.now().plus(ttl);
    }

    private static String whyNotKept(CollectionPart part) {
        return Parts.isOfString(part)
                ? "its value has more than " + ByteSizes.show(StringItem.WHOLE_BYTES_MAX)
                        + ", which is too long for a cell. NDJSON, a directory or a zip file can keep it"
                : "it holds a " + part.type() + ", which only NDJSON can keep";
    }

    /** Reads the further parts of a string, and then writes its file. */
    private void join(CollectionPart first, RangeReader reader, FileSink sink) throws IOException {
        try (StringSpool spool = new StringSpool(sink.spoolDirectory())) {
            for (CollectionPart part = first; !spool.add(part); ) {
                progress.step(part.sizeBytes());
                if (!(reader.nextListed() instanceof CollectionPart next) || next.part() != part.part() + 1) {
                    throw withoutItems(first);
                }
                part = next;
            }
            count(first, spool.length(), sink.write(name(first.key()), spool.content()), sink);
        }
    }

    private static TransferException withoutItems(Listed listed) {
        return new TransferException("The answer of the server lacks items of " + Keys.show(listed.key()) + ".");
    }

    /** Counts a key that the sink has kept or refused as a whole. */
    private void count(Listed listed, long bytes, @Nullable String refusal, Sink sink) {
        if (refusal == null) {
            written++;
            writtenBytes += bytes;
            withoutTtl += listed.ttl() != null && !sink.keepsTtl() ? 1 : 0;
        } else {
            refuse(listed.key(), refusal);
        }
        done(listed.key());
    }

    private void endCollection() {
        if (begun != null) {
            written++;
            writtenBytes += begunBytes;
            done(begun);
            begun = null;
        }
    }

    /** Only a whole key ends an outage. Otherwise a collection that always breaks off would be read for ever. */
    private void done(byte[] key) {
        lastKey = key;
        if (!answered) {
            answered = true;
            outage.answered();
        }
    }

    private byte[] name(byte[] key) {
        return prefix.length == 0 ? key : Prefix.strip(prefix, key);
    }

    private void refuse(byte[] key, String reason) {
        if (++refused <= REFUSALS_SHOWN_MAX) {
            progress.say("Skipping the key " + Keys.show(key) + ": " + reason + ".");
        }
    }

    /** Entries written. */
    public long written() {
        return written;
    }

    /** Bytes of their values. */
    public long writtenBytes() {
        return writtenBytes;
    }

    /** Keys that the sink cannot keep. */
    public long refused() {
        return refused;
    }

    /** Whether the sink may have got something. */
    public boolean hasBegun() {
        return revision != null;
    }

    /** Returns what the sink lacks, besides the keys that it has refused. */
    public List<Loss> losses() {
        List<Loss> losses = new ArrayList<>();
        if (withoutTtl > 0) {
            losses.add(new Loss(
                    Loss.Kind.DEADLINES,
                    withoutTtl + " of these keys expire. Only NDJSON and CSV keep the expiry, so these keys will not"
                            + " expire after an import."));
        }
        if (laterMoment != null) {
            losses.add(laterMoment);
        }
        return losses;
    }

    /** The last key that was dealt with; null before the first. */
    public byte @Nullable [] lastKey() {
        return lastKey;
    }
}
