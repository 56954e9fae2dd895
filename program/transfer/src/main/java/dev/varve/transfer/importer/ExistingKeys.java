package dev.varve.transfer.importer;

import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.ValueStream;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ErrorCode;
import dev.varve.redis.StringItem;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.Outage;
import dev.varve.transfer.Streams;
import dev.varve.transfer.summary.KeySummary;
import dev.varve.transfer.summary.Summarizer;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Examines the keys that an import finds in its way. This only reads values. A write that follows has a condition, so
 * another client may write at any time. Thread-safe.
 */
final class ExistingKeys {

    /** By how much two imports of the same key may differ in its deadline. */
    private static final long TOLERANCE_MILLIS = Duration.ofSeconds(5).toMillis();

    private static final InstantSource CLOCK = Environment.system().wallClock();

    /** What the server has for the key of an item. */
    enum Finding {
        ABSENT,
        EQUAL,
        /** The same value, with a deadline that a slow write of this item explains. */
        LATE,
        /** Another value, which this import may have stored itself: see {@link #isOwn}. */
        MAYBE_OWN,
        OTHER
    }

    private final VarveClient client;
    private final Outage outage;
    private final OwnWrites own;
    private final ReadAhead ahead;

    ExistingKeys(VarveClient client, Outage outage, OwnWrites own) {
        this.client = client;
        this.outage = outage;
        this.own = own;
        this.ahead = new ReadAhead(client, CLOCK);
    }

    /** Summarizes the parts of one key, or its value. */
    static final class Contents {
        private final List<KeySummary> summaries = new ArrayList<>(1);
        private final Summarizer summarizer = new Summarizer(CLOCK, summaries::add);
        private boolean isMalformed;

        Contents add(Listed listed) {
            switch (listed) {
                case Entry entry -> summarizer.add(entry);
                case CollectionPart part -> addPart(part);
                case CollectionInfo _ -> throw new IllegalArgumentException("a summary needs the items");
            }
            return this;
        }

        private void addPart(CollectionPart part) {
            try {
                summarizer.add(part);
            } catch (IllegalArgumentException | IndexOutOfBoundsException | NoSuchElementException e) {
                isMalformed = true; // The server would refuse it, so it equals no stored key.
            }
        }

        /** Returns null if the parts make no key, as when they have no items. */
        @Nullable
        KeySummary end() {
            summarizer.end();
            return isMalformed || summaries.isEmpty() ? null : summaries.getLast();
        }
    }

    /** Returns what the server has for some of these keys, from few requests. See {@link ReadAhead#take}. */
    Map<byte[], KeySummary> readAhead(List<Item> items) {
        return ahead.take(items);
    }

    /** Call it when the import has dealt with these items, before it begins another with one of their keys. */
    void forget(List<Item> items) {
        ahead.forget(items);
    }

    /**
     * Compares a key of the source with that of the server.
     *
     * @param item has the key and its time to live
     * @param known from {@link #readAhead}. The key is read again unless it was absent or equal
     */
    Finding compare(Item item, Contents contents, @Nullable KeySummary known) {
        if (known != null && known.type().isEmpty()) {
            return Finding.ABSENT;
        }
        KeySummary wanted = contents.end();
        long now = CLOCK.millis();
        if (known != null && known.end() > now && compare(item, wanted, known, now) == Finding.EQUAL) {
            return Finding.EQUAL;
        }
        return retried(() -> {
            long began = CLOCK.millis();
            Contents found = new Contents();
            boolean[] mayBeOwn = {true};
            boolean[] hasPointInTime = {false};
            RangeReader reader = client.entriesWithItems(only(item.key()));
            read(reader, item.key(), listed -> {
                Instant expires = reader.expires();
                hasPointInTime[0] = expires != null && expires.equals(item.expires());
                found.add(listed);
                mayBeOwn[0] = !(listed instanceof Entry entry) || own.hasValue(entry.key(), entry.value());
            });
            KeySummary stored = found.end();
            if (stored == null) {
                return Finding.ABSENT;
            }
            // The same point in time is equal, however this machine's clock differs from that of the server.
            Finding finding = hasPointInTime[0] && hasContents(wanted, stored)
                    ? Finding.EQUAL
                    : compare(item, wanted, stored, began);
            return finding == Finding.OTHER && mayBeOwn[0] ? Finding.MAYBE_OWN : finding;
        });
    }

    private static Finding compare(Item item, @Nullable KeySummary wanted, KeySummary stored, long readAtMillis) {
        return hasContents(wanted, stored) ? compareDeadline(item, stored.deadline(), readAtMillis) : Finding.OTHER;
    }

    private static boolean hasContents(@Nullable KeySummary wanted, KeySummary stored) {
        return wanted != null && wanted.hasContentsOf(stored, CLOCK.millis() + TOLERANCE_MILLIS);
    }

    /** Compares a {@linkplain Item#isLong long} string, without holding it in memory. */
    Finding compareLong(Item item) throws IOException {
        try (InputStream wanted = item.value().open();
                ValueStream stored = client.open(item.key())) {
            if (stored == null) {
                return Finding.ABSENT;
            } else if (stored.length() != item.valueBytes() || !Streams.haveSameBytes(wanted, stored)) {
                return Finding.OTHER;
            }
        } catch (RefusedException e) {
            if (!isWrongType(e)) {
                throw e;
            }
            return Finding.OTHER;
        }
        long began = CLOCK.millis();
        List<Listed> found = new ArrayList<>(1);
        read(client.entriesWithTypes(only(item.key()).withKeysOnly()), item.key(), found::add);
        if (found.isEmpty()) {
            return Finding.ABSENT;
        }
        Duration left = found.getFirst().ttl();
        return compareDeadline(item, left == null ? KeySummary.NEVER : CLOCK.millis() + left.toMillis(), began);
    }

    /** @param readAtMillis when the request for the stored deadline began, whose duration blurs it */
    private static Finding compareDeadline(Item item, long storedMillis, long readAtMillis) {
        Duration ttl = item.ttl();
        if (ttl == null || storedMillis == KeySummary.NEVER) {
            return ttl == null && storedMillis == KeySummary.NEVER ? Finding.EQUAL : Finding.OTHER;
        }
        long toleranceMillis = TOLERANCE_MILLIS + CLOCK.millis() - readAtMillis;
        boolean mayBeFromItem = storedMillis <= readAtMillis + ttl.toMillis() + toleranceMillis;
        if (!item.hasDeadline()) { // Its time counts from the write, which may be long ago.
            return mayBeFromItem ? Finding.EQUAL : Finding.OTHER;
        }
        long shiftMillis = storedMillis - item.deadlineMillis();
        if (Math.abs(shiftMillis) <= toleranceMillis) {
            return Finding.EQUAL;
        }
        return shiftMillis > 0 && mayBeFromItem ? Finding.LATE : Finding.OTHER;
    }

    /** Returns whether this revision of a key is from an earlier entry of the source, or from an interrupted import. */
    boolean isOwn(byte[] key, String revision) {
        if (own.hasRevision(key, revision)) {
            return true;
        }
        Entry string = string(key);
        if (string != null && revision.equals(string.revision()) && own.hasValue(key, string.value())) {
            return true;
        }
        Entry marker = marker(key);
        return marker != null && revision.equals(marker.revision());
    }

    /** Returns the {@link Marker} of a key, or null. */
    @Nullable
    Entry marker(byte[] key) {
        byte[] marker = Marker.of(key);
        return marker == null ? null : string(marker);
    }

    /** Deletes a marker that no longer has the revision of its collection, unless another import goes on with it. */
    void deleteMarker(byte[] key, @Nullable String revisionOfKey) {
        Entry marker = marker(key);
        String revision = marker == null ? null : marker.revision();
        if (marker != null && revision != null && (revisionOfKey == null || isOlder(revision, revisionOfKey))) {
            try {
                var _ = retried(() -> client.write(
                        new WriteBatch().ifRevision(marker.key(), revision).delete(marker.key())));
            } catch (ConditionFailedException e) {
                // Another import has written it meanwhile.
            }
        }
    }

    private static boolean isOlder(String revision, String other) {
        return number(revision) < number(other);
    }

    private static long number(String revision) {
        return Long.parseLong(revision.substring(revision.indexOf('-') + 1));
    }

    /** Returns null unless the key has a string that is not long. */
    private @Nullable Entry string(byte[] key) {
        while (true) {
            try (ValueStream value = client.open(key)) {
                outage.answered();
                return value == null || value.length() > StringItem.WHOLE_BYTES_MAX
                        ? null
                        : new Entry(key, value.readAllBytes(), null, value.revision());
            } catch (IOException e) {
                if (!outage.pause("The value of " + Keys.show(key) + " broke off.")) {
                    throw new UncheckedIOException(e);
                }
            } catch (VarveException e) {
                if (isWrongType(e)) {
                    return null;
                }
                outage.pauseOrThrow(e);
            }
        }
    }

    private static boolean isWrongType(VarveException failure) {
        return failure instanceof RefusedException refusal && refusal.code().equals(ErrorCode.WRONG_TYPE.code());
    }

    private static RangeQuery only(byte[] key) {
        return RangeQuery.between(key, key);
    }

    private static void read(RangeReader opened, byte[] key, Consumer<Listed> each) {
        try (RangeReader reader = opened) {
            for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                if (Arrays.equals(listed.key(), key)) {
                    each.accept(listed);
                }
            }
        }
    }

    private <T> T retried(Supplier<T> request) {
        while (true) {
            try {
                T answer = request.get();
                outage.answered();
                return answer;
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }
}
