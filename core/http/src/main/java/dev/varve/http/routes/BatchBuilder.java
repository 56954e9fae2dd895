package dev.varve.http.routes;

import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.protocol.BatchJson;
import dev.varve.protocol.BatchPutJson;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.ProblemException;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.RangeQuery;
import dev.varve.service.RevisionToken;
import dev.varve.service.SizeLimits;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.KeyRange;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.BitSet;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Builds a write from the parsed conditions and changes of a batch. Checks their sizes, and reserves memory for them.
 * Used by one thread.
 */
final class BatchBuilder implements BatchPutJson.Sink, BatchJson.Sink {

    /**
     * The memory of an entry besides its key and value, for arrays and objects. Short entries need more memory than
     * their JSON.
     */
    private static final int ENTRY_BYTES = 200;

    /** The same for a condition, or a change that the leader computes. */
    private static final int COMPUTED_BYTES = 600;

    /** The same for a string of an item. */
    private static final int STRING_BYTES = 64;

    /** The same for a collection, besides its items. */
    private static final int COLLECTION_BYTES = 2000;

    /** An item becomes up to two rows, which take much more memory and time on the leader than their size suggests. */
    private static final int ITEMS_MAX = 32_768;

    /** The entries of one batch may take a third of the heap. */
    private static final long ENTRIES_BYTES_MAX = Runtime.getRuntime().maxMemory() / 3;

    /** Applying a deleted range takes time for each one before it, and all writes wait meanwhile. */
    private static final int RANGES_MAX = 8192;

    /** So much of that memory is reserved at once. Fewer entries need little. */
    private static final int STEP_BYTES = 400 << 10;

    /** The length of the longest counter. */
    private static final int COUNTER_BYTES_MAX = 20;

    private static final byte[] NOTHING = {};

    private final CollectionTypes collections;
    private final KeyValueService service;
    private final SizeLimits limits;
    private final FairBudget memory;
    private final Tenant tenant;
    private final long leaseBytes;
    private final Write write = new Write();

    /** The changes that are increments, by their index. */
    private final BitSet increments = new BitSet();

    /** The point in time that was announced for the next change, or null. */
    private @Nullable Expiry announced;

    private int conditions;
    private int ranges;
    private int rangeConditions;
    private int plainChanges;
    private int itemCount;

    /** The memory that the entries need. */
    private long neededBytes;

    private long entriesBytes;
    private long sizeBytes;
    private long largestBytes;

    /**
     * @param memory the budget of large requests
     * @param tenant who is charged for the request
     * @param leaseBytes the memory that the request holds already
     */
    BatchBuilder(KeyValueService service, SizeLimits limits, FairBudget memory, Tenant tenant, long leaseBytes) {
        this.collections = service.collections();
        this.service = service;
        this.limits = limits;
        this.memory = memory;
        this.tenant = tenant;
        this.leaseBytes = leaseBytes;
    }

    /** The write with everything that was added. */
    Write write() {
        return write;
    }

    /** The changes of the write that are increments, by their index. */
    BitSet increments() {
        return increments;
    }

    /** Lets several changes of one key apply in their order. Called after the last change. */
    void keepOrder() {
        byte[] repeated = write.repeatedKey();
        if (repeated == null) {
            return;
        } else if (!service.takesRepeatedKeys()) {
            throw new ProblemException(
                    ErrorCode.REPEATED_KEY,
                    "The batch changes a key more than once, perhaps as part of a range: \""
                            + new String(repeated, 0, Math.min(repeated.length, 200), StandardCharsets.UTF_8) + "\".",
                    "Change each key once until the upgrade to 0.7.0 is complete; nothing was changed.");
        }
        for (int i = 0; i < plainChanges; i++) {
            count(0, COMPUTED_BYTES - ENTRY_BYTES);
        }
        write.inOrder();
    }

    /** The memory that was reserved for its entries. */
    long entriesBytes() {
        return entriesBytes;
    }

    /** Releases that memory. */
    void release() {
        memory.release(tenant, entriesBytes);
        entriesBytes = 0;
    }

    @Override
    public int valueBytesMax() {
        return limits.valueBytesMax();
    }

    // ---- Conditions ----

    @Override
    public void ifRevision(byte[] key, String revision) {
        condition(key, 0);
        write.ifRevision(key, service.revisionOf(token("revision", revision)));
    }

    @Override
    public void ifUnchanged(byte[] key, String revision) {
        condition(key, 0);
        write.onlyIf(Condition.Unchanged.of(key, since(revision)));
    }

    @Override
    public void ifUnchanged(byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end, String revision) {
        if (++rangeConditions > RANGES_MAX) {
            throw Limits.tooManyEntries("The batch has conditions on more than " + RANGES_MAX + " ranges.", "");
        }
        KeyRange range = range("A condition", prefix, start, end).asked();
        condition(NOTHING, 0);
        write.onlyIf(new Condition.Unchanged(range, since(revision)));
    }

    /** The revision of another store tells nothing, like one that is too old. */
    private long since(String revision) {
        RevisionToken token = token("unchangedSince", revision);
        return token.incarnation() == service.incarnation() ? token.revision() : -1;
    }

    private static RevisionToken token(String name, String revision) {
        RevisionToken token = RevisionToken.parse(revision);
        if (token == null) {
            throw malformed("A \"" + name + "\" in \"if\" is not a valid revision.");
        }
        return token;
    }

    @Override
    public void ifExists(byte[] key, boolean exists) {
        condition(key, 0);
        if (exists) {
            write.ifExists(key);
        } else {
            write.ifAbsent(key);
        }
    }

    @Override
    public void ifValue(byte[] key, byte[] value) {
        condition(key, value.length);
        write.ifValue(key, value);
    }

    private void condition(byte[] key, int valueBytes) {
        if (++conditions > SizeLimits.CONDITIONS_MAX) {
            throw malformed("There are more than " + SizeLimits.CONDITIONS_MAX + " conditions.");
        }
        add(key, valueBytes, COMPUTED_BYTES);
    }

    // ---- Changes ----

    @Override
    public void expires(Instant time) {
        if (!service.takesPointsInTime()) {
            throw malformed("\"expires\" needs a cluster whose upgrade to 0.7.0 is complete.");
        }
        long micros = TimeUnit.MICROSECONDS.convert(Duration.between(Instant.EPOCH, time));
        announced = Expiry.at(Math.max(1, micros));
    }

    @Override
    public void put(byte[] key, byte[] value) {
        if (announced == null) {
            add(key, value.length, ENTRY_BYTES);
            plainChanges++;
            write.put(key, value);
        } else {
            put(key, value, takeExpiry(null));
        }
    }

    @Override
    public void put(byte[] key, byte[] value, Duration timeToLive) {
        put(key, value, takeExpiry(timeToLive));
    }

    @Override
    public void putKeepingDeadline(byte[] key, byte[] value) {
        put(key, value, Expiry.KEEP);
    }

    @Override
    public void expire(byte[] key, @Nullable Duration timeToLive) {
        add(key, 0, COMPUTED_BYTES);
        write.expire(key, timeToLive == null && announced == null ? Expiry.NEVER : takeExpiry(timeToLive));
    }

    private void put(byte[] key, byte[] value, Expiry expiry) {
        add(key, value.length, COMPUTED_BYTES);
        write.add(new Operation.Set(key, value, expiry));
    }

    @Override
    public void itemString(int bytes) {
        if (bytes > limits.valueBytesMax()) {
            throw Limits.valueTooLarge(bytes, limits);
        }
        count(Integer.BYTES + bytes, STRING_BYTES);
    }

    @Override
    public void putPart(byte[] key, String type, long part, List<List<byte[]>> items, @Nullable Duration timeToLive) {
        addPart(key, items);
        write.add(collections.writePart(key, typeOf(type), false, part == 0, takeExpiry(timeToLive), items));
    }

    @Override
    public void mergePart(byte[] key, String type, long part, List<List<byte[]>> items, @Nullable Duration timeToLive) {
        if (typeOf(type) == KeyType.STRING) {
            throw malformed("A \"merge\" takes only collections, and no string.");
        }
        addPart(key, items);
        write.add(collections.writePart(key, typeOf(type), true, part == 0, takeExpiry(timeToLive), items));
    }

    private static KeyType typeOf(String text) {
        return KeyType.valueOf(text.toUpperCase(Locale.ROOT));
    }

    private Expiry takeExpiry(@Nullable Duration timeToLive) {
        Expiry given = timeToLive == null ? announced : Expiry.in(timeToLive);
        announced = null;
        return given == null ? Expiry.KEEP : given;
    }

    private void addPart(byte[] key, List<List<byte[]>> items) {
        itemCount += items.size();
        if (itemCount > ITEMS_MAX) {
            throw Limits.tooManyEntries("The batch has more than " + ITEMS_MAX + " items of collections.", "");
        }
        add(key, 0, COLLECTION_BYTES);
        items.forEach(_ -> count(0, ENTRY_BYTES));
    }

    @Override
    public void increment(byte[] key, long by) {
        increment(key, by, Expiry.NEVER);
    }

    @Override
    public void increment(byte[] key, long by, Duration timeToLive) {
        increment(key, by, Expiry.in(timeToLive));
    }

    private void increment(byte[] key, long by, Expiry ifNew) {
        add(key, COUNTER_BYTES_MAX, COMPUTED_BYTES);
        increments.set(write.size());
        write.increment(key, by, ifNew);
    }

    @Override
    public void delete(byte[] key) {
        add(key, 0, ENTRY_BYTES);
        plainChanges++;
        write.delete(key);
    }

    @Override
    public void deleteRange(byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end, boolean all) {
        if (++ranges > RANGES_MAX) {
            throw Limits.tooManyEntries("The batch deletes more than " + RANGES_MAX + " ranges.", "");
        }
        RangeQuery range = range("A \"deleteRange\"", prefix, start, end);
        Parameters.requireBounds(range, all);
        if (prefix != null) {
            PrefixMistakes.requireSafe(prefix);
        }
        plainChanges++;
        write.deleteRange(range.asked());
    }

    /** Checks and counts the bounds of a range. */
    private RangeQuery range(String owner, byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end) {
        if (prefix != null && (start != null || end != null)) {
            throw malformed(owner + " has \"prefix\" and also \"start\" or \"end\".");
        }
        RangeQuery range = Limits.range(prefix, bound(start), bound(end), limits);
        count(
                (long) SizeLimits.CHANGE_BYTES + (prefix != null ? prefix : start == null ? NOTHING : start).length,
                ENTRY_BYTES);
        count((long) SizeLimits.CHANGE_BYTES + (end == null ? 0 : end.length), ENTRY_BYTES);
        return range;
    }

    /** An empty bound is none, as in {@link Parameters#rangeToDelete}. */
    private static byte @Nullable [] bound(byte @Nullable [] text) {
        return text == null || text.length == 0 ? null : text;
    }

    /** Checks the sizes of an entry, and of all so far. */
    private void add(byte[] key, int valueBytes, int entryBytes) {
        Limits.checkKey(key, limits);
        if (valueBytes > limits.valueBytesMax()) {
            throw Limits.valueTooLarge(valueBytes, limits);
        }
        count((long) SizeLimits.CHANGE_BYTES + key.length + valueBytes, entryBytes);
    }

    /** Adds to the size of the write and to its memory. */
    private void count(long bytes, int entryBytes) {
        sizeBytes += bytes;
        largestBytes = Math.max(largestBytes, bytes);
        // One large value may exceed a batch, if little comes with it.
        if (sizeBytes > limits.writeBytesMax() && sizeBytes - largestBytes > limits.writeBytesMax() / 8) {
            throw Limits.batchTooLarge(-1, limits);
        }
        neededBytes += entryBytes;
        if (neededBytes > ENTRIES_BYTES_MAX) {
            throw Limits.tooManyEntries(
                    "The entries of the batch need more than " + ENTRIES_BYTES_MAX + " bytes of memory.",
                    ", or start the server with a larger --memory");
        }
        if (neededBytes % STEP_BYTES < entryBytes) {
            reserveEntries();
        }
    }

    /**
     * Reserves memory for the next entries. A batch that already holds nearly all memory reserves no more, so that it
     * can succeed when no other request is in progress.
     */
    private void reserveEntries() {
        long bytes = STEP_BYTES;
        if (leaseBytes + entriesBytes + bytes > memory.capacity()) {
            return;
        }
        if (!RequestMemory.tryGrow(memory, tenant, bytes)) {
            throw new ProblemException(
                    Refusals.overloaded("There is not enough memory for a batch with this many entries."));
        }
        entriesBytes += bytes;
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(
                ErrorCode.MALFORMED_BODY, detail, "Correct the batch and send it again; nothing was changed.");
    }
}
