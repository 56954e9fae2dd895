package dev.varve.transfer.importer;

import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ErrorCode;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.storage.io.ByteSizes;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Outage;
import dev.varve.transfer.Parts;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.ExistingKeys.Finding;
import dev.varve.transfer.summary.KeySummary;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends the items of a source, several requests at once. Items go in batches, since a batch costs the server
 * hardly more than a put. The last one of several items with the same key wins, also over interruptions. The
 * parts of a collection go one after the other: see {@link PartSequence}.
 *
 * <p>Unless it overwrites, a write requires that its keys are absent. Only if that fails are they read and compared.
 *
 * <p>One thread calls {@link #run}; the workers of the {@link Flight} are virtual threads.
 */
public final class Importer {

    /** Ends the message about an entry that was refused. */
    public static final String KEEP_GOING = " Use --keep-going to import the others.";

    /** So many of the entries that the journal has are looked up, to notice that they were deleted. */
    private static final int SAMPLES = 16;

    private static final int REFUSALS_SHOWN_MAX = 20;

    private final VarveClient client;
    private final Journal journal;
    private final Outage outage;
    private final Meter progress;
    private final boolean keepGoing;
    private final boolean overwrites;
    private final Signer signer;
    private final Flight flight;
    private final Delays delays;
    private final PointsInTime points;
    private final OwnWrites own = new OwnWrites();
    private final ExistingKeys existing;
    private final Conflicts conflicts = new Conflicts();

    private final AtomicLong sent = new AtomicLong();
    private final AtomicLong sentBytes = new AtomicLong();
    private final AtomicLong refused = new AtomicLong();
    private final AtomicLong equal = new AtomicLong();

    /** From the first conflict on, the journal gets nothing. So the next run finds that conflict and all later ones. */
    private volatile boolean hasHadConflict;

    /** The sequences of the parts in flight, by the ordinals of the parts. */
    private final Map<Long, PartSequence> sequences = new ConcurrentHashMap<>();

    /** The sequence that the next item of the source may continue. Only the thread of the source uses it. */
    private @Nullable PartSequence open;

    /**
     * What was done.
     *
     * @param sent entries that the server acknowledged now
     * @param sentBytes bytes of their values
     * @param equal those of them that the server had already, with the same value
     * @param skipped entries that it had acknowledged in an earlier run
     * @param refused entries that it refused, if that does not end the import
     * @param conflicts keys for which it keeps other values
     * @param losses deadlines that are late
     */
    public record Result(
            long sent,
            long sentBytes,
            long equal,
            long skipped,
            long refused,
            Conflicts conflicts,
            List<Loss> losses) {}

    /**
     * How to import.
     *
     * @param parallel the most requests at once
     * @param keepGoing whether the import goes on after an entry that is refused
     * @param overwrites whether it replaces the values that the server has
     * @param signer marks its writes
     */
    public record Options(int parallel, boolean keepGoing, boolean overwrites, Signer signer) {

        public Options(int parallel, boolean keepGoing, boolean overwrites) {
            this(parallel, keepGoing, overwrites, Signer.NONE);
        }
    }

    /** An item and its value, which is empty for a part. */
    private record Ready(Item item, byte[] value) {}

    public Importer(
            VarveClient client, Deadlines deadlines, Journal journal, Outage outage, Meter progress, Options options) {
        this.client = client;
        this.journal = journal;
        this.outage = outage;
        this.progress = progress;
        this.keepGoing = options.keepGoing();
        this.overwrites = options.overwrites();
        this.signer = options.signer();
        this.existing = new ExistingKeys(client, outage, own);
        this.flight = new Flight(options.parallel(), this::work);
        this.delays = new Delays(deadlines);
        this.points = new PointsInTime(client, outage);
    }

    /**
     * Sends everything that the journal does not hold yet, and returns when it is acknowledged.
     *
     * @throws TransferException if the source is no good, or the server is not the one of the journal
     * @throws VarveException if the server refuses an entry, or stays away for too long
     */
    public Result run(Source source) throws IOException {
        return run(source, _ -> {});
    }

    /** The same, and passes each item to an observer, on this thread. */
    public Result run(Source source, Consumer<Item> observer) throws IOException {
        long skipped = 0;
        long sampleEvery = Math.max(1, journal.count() / SAMPLES);
        long count = 0;
        long nextSample = 0;
        byte[] probeKey = null;
        Exception sourceFailure = null;
        Item waitingPart = null; // Only the next item shows whether it is the last part.
        try {
            while (flight.failure() == null) {
                Item item;
                try {
                    item = source.next();
                } catch (IOException | RuntimeException e) {
                    sourceFailure = e; // What was read before is sent.
                    break;
                }
                if (waitingPart != null) {
                    addPart(waitingPart, item);
                    waitingPart = null;
                }
                if (item == null) {
                    journal.checkEnd(count);
                    break;
                }
                count++;
                observer.accept(item);
                if (probeKey == null && checkStore(item.key())) {
                    probeKey = item.key();
                }
                if (item.hasExpired()) {
                    journal.passOver(item);
                    progress.step(item.steps());
                    continue;
                }
                CollectionPart part = item.part();
                if (!journal.contains(item)) {
                    if (part == null) {
                        flight.add(item);
                    } else {
                        waitingPart = item;
                    }
                    continue;
                }
                if (part == null && !overwrites && !(item.value() instanceof Item.StreamedValue)) {
                    own.addValue(item.key(), item.value().read());
                }
                boolean beginsKey =
                        part == null || (part.part() == 0 && !part.items().isEmpty());
                if (beginsKey && skipped++ >= nextSample && !journal.mayHaveEnded(item, now())) {
                    nextSample += sampleEvery;
                    checkPresence(item);
                }
                progress.step(item.steps());
            }
        } catch (IOException | RuntimeException e) {
            flight.fail(e);
        }
        flight.awaitEnd();
        rethrow(flight.failure());
        rethrow(sourceFailure);
        if (probeKey != null) {
            checkStore(probeKey); // The server may have come back from an outage with an empty directory.
        }
        return new Result(sent.get(), sentBytes.get(), equal.get(), skipped, refused.get(), conflicts, delays.losses());
    }

    private void addPart(Item part, @Nullable Item next) {
        PartSequence sequence = open != null
                ? open
                : new PartSequence(part.key(), client, outage, signer, points, overwrites ? null : existing);
        open = sequence.add(next) ? sequence : null;
        sequences.put(part.ordinal(), sequence);
        flight.add(part);
    }

    private PartSequence sequence(Item item) {
        return Objects.requireNonNull(sequences.get(item.ordinal()), "a part in flight has a sequence");
    }

    private static Instant now() {
        return Environment.system().wallClock().instant();
    }

    /**
     * Shows the journal which store the server has. The revision of any read tells that; a key of the source is one
     * that the user may read.
     *
     * @return false if the server does not take this key
     */
    private boolean checkStore(byte[] key) throws IOException {
        while (key.length > 0) {
            try (RangeReader reader =
                    client.entries(RangeQuery.between(key, key).withKeysOnly())) {
                outage.answered();
                String revision = reader.revision();
                journal.checkStore(revision.substring(0, Math.max(0, revision.indexOf('-'))), now());
                return true;
            } catch (RefusedException e) {
                if (e.status() < 500) {
                    break;
                }
                outage.pauseOrThrow(e);
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
        return false;
    }

    private void checkPresence(Item item) throws IOException {
        byte[] key = item.key();
        while (true) {
            try {
                boolean exists = (item.part() == null && !item.isLong()) ? client.get(key) != null : isListed(key);
                outage.answered();
                if (exists) {
                    return;
                }
                break;
            } catch (VarveException e) {
                if (e instanceof RefusedException refusal && refusal.code().equals(ErrorCode.WRONG_TYPE.code())) {
                    return;
                }
                outage.pauseOrThrow(e);
            }
        }
        throw new TransferException("The journal " + journal.file() + " lists " + Keys.show(key)
                + " as imported, but the server does not have this key. It may be another store, or the key"
                + " was deleted. Use --restart to import everything again.");
    }

    /** Looks for a key without reading its value. */
    private boolean isListed(byte[] key) {
        try (RangeReader reader =
                client.entriesWithTypes(RangeQuery.between(key, key).withKeysOnly())) {
            Listed first = reader.nextListed();
            return first != null && Arrays.equals(first.key(), key);
        }
    }

    /** Sends what waits until nothing does. */
    private void work() {
        for (List<Item> items = flight.take(); items != null; items = flight.take()) {
            try {
                send(items);
            } catch (Throwable e) { // An Error too, as of a file larger than the heap: the item was not sent.
                flight.fail(e);
            }
        }
    }

    private void send(List<Item> items) throws IOException {
        List<Ready> batch = new ArrayList<>(items.size());
        for (Item item : items) {
            CollectionPart part = item.part();
            if (part != null && (part.part() > 0 || !sequence(item).isSingle())) {
                putAlone(item, part);
                continue;
            }
            if (item.isLong()) {
                upload(item);
                continue;
            }
            byte[] value = part == null ? read(item) : new byte[0];
            if (value != null) {
                batch.add(new Ready(item, value));
            }
        }
        if (!batch.isEmpty()) {
            put(batch);
        }
    }

    /** The value; null if it cannot be read, and that does not end the import. */
    private byte @Nullable [] read(Item item) {
        try {
            return item.value().read();
        } catch (IOException | TransferException e) {
            refuse(item, Wording.failure(e), null);
            return null;
        }
    }

    /** Stores a long value atomically, without holding it in memory. */
    private void upload(Item item) throws IOException {
        if (item.valueBytes() > ValueLimits.STRING_BYTES_BOUND) {
            refuse(
                    item,
                    "The value of " + Keys.show(item.key()) + " has " + ByteSizes.show(item.valueBytes())
                            + ". The highest limit of a server is " + (ValueLimits.STRING_BYTES_BOUND >> 20) + " MiB.",
                    null);
            return;
        }
        MeteredValue value = new MeteredValue(item, progress);
        long sentAt = Delays.nowMillis();
        Finding finding;
        boolean mayBeStored = false;
        while (true) {
            try {
                // The server tests the condition of an upload only at its end.
                finding = overwrites ? Finding.ABSENT : existing.compareLong(item);
                if (finding == Finding.ABSENT) {
                    signer.announce(item.key(), item.valueBytes());
                    String revision = client.put(
                            item.key(), item.valueBytes(), value, new PutOptions(item.timeLeft(), null, !overwrites));
                    setPointInTime(item, revision);
                }
                break;
            } catch (ConditionFailedException e) {
                outage.answered();
                signer.withdraw(item.key(), item.valueBytes());
            } catch (IOException | TransferException e) {
                refuse(item, "Cannot read " + Keys.show(item.key()) + ": " + Wording.failure(e), null);
                return;
            } catch (VarveException e) {
                if (e instanceof RefusedException refusal && refusal.status() < 500) {
                    refuse(item, "The server refused " + Keys.show(item.key()) + ": " + e.getMessage(), refusal);
                    return;
                }
                mayBeStored |= e instanceof OutcomeUnknownException;
                outage.pauseOrThrow(e);
            }
        }
        outage.answered();
        if (finding == Finding.ABSENT || (finding == Finding.LATE && mayBeStored)) {
            delays.correct(late(List.of(item), sentAt));
        } else {
            progress.step(item.steps());
            if (finding != Finding.EQUAL) {
                conflict(item);
                return;
            }
            equal.incrementAndGet();
        }
        sent.incrementAndGet();
        sentBytes.addAndGet(item.valueBytes());
        record(List.of(item));
        remove(List.of(item));
    }

    /** Stores the entries, or parts of them if the server refuses the whole, so that only the wrong one is left out. */
    private void put(List<Ready> entries) throws IOException {
        Item first = entries.getFirst().item();
        if (entries.size() == 1 && first.part() != null) {
            putAlone(first, first.part());
            return;
        }
        long firstSentAt = Delays.nowMillis();
        boolean mayBeStored = false;
        String expected = null;
        while (true) {
            try {
                long sentAt = Delays.nowMillis();
                String revision = write(entries, expected);
                outage.answered();
                acknowledged(entries, keepDeadlines(entries, revision, sentAt));
                return;
            } catch (ConditionFailedException e) {
                outage.answered();
                String found = e.revision();
                boolean isPlainPut = isPlainPut(entries);
                if (isPlainPut) {
                    signer.withdraw(first.key(), entries.getFirst().value().length);
                }
                if (isPlainPut && (found == null || existing.isOwn(first.key(), found))) {
                    expected = found;
                } else {
                    compare(entries, mayBeStored ? firstSentAt : -1);
                    return;
                }
            } catch (RefusedException e) {
                if (e.status() >= 500) {
                    outage.pauseOrThrow(e);
                } else if (entries.size() == 1) {
                    refuse(first, "The server refused " + Keys.show(first.key()) + ": " + e.getMessage(), e);
                    return;
                } else {
                    int half = entries.size() / 2;
                    put(entries.subList(0, half));
                    put(entries.subList(half, entries.size()));
                    return;
                }
            } catch (VarveException e) {
                mayBeStored |= e instanceof OutcomeUnknownException;
                outage.pauseOrThrow(e);
            }
        }
    }

    /**
     * Writes entries, and returns the revision.
     *
     * @param expected the revision that all keys must have; null if they must be absent, unless the import overwrites
     */
    private String write(List<Ready> entries, @Nullable String expected) {
        boolean ifAbsent = expected == null && !overwrites;
        if (isPlainPut(entries)) {
            Ready entry = entries.getFirst();
            signer.announce(entry.item().key(), entry.value().length);
            String revision = client.put(
                    entry.item().key(),
                    entry.value(),
                    new PutOptions(entry.item().timeLeft(), expected, ifAbsent));
            setPointInTime(entry.item(), revision);
            return revision;
        }
        WriteBatch batch = new WriteBatch();
        for (Ready entry : entries) {
            Item item = entry.item();
            if (ifAbsent) {
                batch.ifAbsent(item.key());
            } else if (expected != null) {
                batch.ifRevision(item.key(), expected);
            }
            Instant expires = points.of(item);
            if (expires != null) {
                batch = item.part() == null
                        ? batch.putUntil(item.key(), entry.value(), expires)
                        : batch.putUntil(item.part(), expires);
            } else if (item.part() == null) {
                batch.put(item.key(), entry.value(), item.timeLeft());
            } else {
                batch.put(item.current(item.part()));
            }
        }
        List<byte[]> keys = entries.stream().map(entry -> entry.item().key()).toList();
        return client.write(signer.sign(batch, keys)).revision();
    }

    /**
     * A put takes a value of any length, without a copy as JSON. But only a batch can carry a signature, or a point in
     * time.
     */
    private boolean isPlainPut(List<Ready> entries) {
        Ready first = entries.getFirst();
        boolean needsBatch = !signer.equals(Signer.NONE) || points.of(first.item()) != null;
        return entries.size() == 1 && (!needsBatch || first.value().length > Flight.BATCH_BYTES_MAX);
    }

    /** Like {@link Delays#late}. No delay postpones a point in time. */
    private Delays.@Nullable Late late(List<Item> items, long sentAtMillis) {
        return Delays.late(
                items.stream().filter(item -> points.of(item) == null).toList(), sentAtMillis);
    }

    /**
     * Replaces the time to live of a long string by its point in time, which a plain put cannot carry.
     *
     * @param revision that of the string. Another client may have replaced it since
     */
    private void setPointInTime(Item item, String revision) {
        Instant expires = points.of(item);
        if (expires == null) {
            return;
        }
        while (true) {
            CollectionPart empty = new CollectionPart(item.key(), "string", 1, List.of(), null);
            WriteBatch batch = new WriteBatch().ifRevision(item.key(), revision).putUntil(empty, expires);
            try {
                var _ = client.write(signer.sign(batch, List.of(item.key())));
                return;
            } catch (ConditionFailedException e) {
                return;
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }

    /** Corrects the deadlines of entries whose write was slow. Returns the revision that they have then. */
    private String keepDeadlines(List<Ready> entries, String written, long sentAtMillis) {
        List<Item> items = entries.stream().map(Ready::item).toList();
        String revision = written;
        Delays.Late late = late(items, sentAtMillis);
        for (int repeats = 0; late != null && delays.mustRepeat(repeats); repeats++) {
            long sentAt = Delays.nowMillis();
            try {
                revision = write(entries, overwrites ? null : revision);
                late = late(items, sentAt);
            } catch (VarveException e) { // Such as a write of another client. The entries are stored in any case.
                late = late(items, sentAtMillis);
                break;
            }
        }
        delays.correct(late);
        return revision;
    }

    /**
     * Deals with entries of which the server has some keys already.
     *
     * @param lostAtMillis when they were sent by a request that has got no answer; -1 if there was none
     */
    private void compare(List<Ready> entries, long lostAtMillis) throws IOException {
        List<Ready> absent = new ArrayList<>();
        List<Ready> same = new ArrayList<>();
        List<Item> late = new ArrayList<>();
        Map<byte[], KeySummary> known =
                existing.readAhead(entries.stream().map(Ready::item).toList());
        for (Ready entry : entries) {
            Item item = entry.item();
            Listed contents = item.part() != null ? item.part() : new Entry(item.key(), entry.value());
            KeySummary stored = lostAtMillis < 0 ? known.get(item.key()) : null; // It may predate the lost write.
            Finding finding = existing.compare(item, new ExistingKeys.Contents().add(contents), stored);
            if (finding == Finding.ABSENT) {
                absent.add(entry);
            } else if (finding == Finding.EQUAL) {
                same.add(entry);
            } else if (finding == Finding.LATE && lostAtMillis >= 0) {
                same.add(entry);
                late.add(item);
            } else if (finding == Finding.MAYBE_OWN && entries.size() > 1) {
                put(List.of(entry)); // The answer to a single write has the revision of its key.
            } else {
                progress.step(item.steps());
                conflict(item);
            }
        }
        delays.correct(late(late, lostAtMillis));
        equal.addAndGet(same.size());
        acknowledged(same, null);
        if (!absent.isEmpty()) {
            put(absent);
        }
    }

    /** Stores a part of a collection by a request of its own. */
    private void putAlone(Item item, CollectionPart part) throws IOException {
        PartSequence sequence = sequence(item);
        if (sequence.isRefused()) {
            remove(List.of(item));
            return;
        }
        long sentAt = Delays.nowMillis();
        try {
            sequence.send(item, part);
        } catch (RefusedException e) {
            if (e.status() >= 500) {
                throw e;
            }
            sequence.refuse();
            String what = "the " + part.type() + " " + Keys.show(item.key());
            refuse(
                    item,
                    e instanceof ConditionFailedException
                            ? "Another client has changed " + what + " during its import, so it is incomplete."
                            : "The server refused part " + part.part() + " of " + what + ": " + e.getMessage(),
                    e);
            return;
        }
        ExistingKeys.Contents withheld = sequence.withheld();
        if (sequence.isAtLastPart() && withheld == null) {
            keepDeadline(item, part, sequence, sentAt);
        } else if (sequence.isAtLastPart() && withheld != null) {
            if (existing.compare(item, withheld, null) != Finding.EQUAL) {
                progress.step(item.steps());
                conflict(item);
                return;
            }
            equal.incrementAndGet();
        }
        acknowledged(List.of(new Ready(item, new byte[0])), sequence.isAtLastPart() ? sequence.revision() : null);
    }

    /** Corrects the deadline of a collection whose last part was slow. Each part sets it again. */
    private void keepDeadline(Item item, CollectionPart part, PartSequence sequence, long sentAtMillis) {
        Delays.Late late = late(List.of(item), sentAtMillis);
        for (int repeats = 0; late != null && delays.mustRepeat(repeats); repeats++) {
            long sentAt = Delays.nowMillis();
            try {
                sequence.sendDeadline(item, part);
                late = late(List.of(item), sentAt);
            } catch (ConditionFailedException e) {
                late = late(List.of(item), sentAtMillis);
                break;
            }
        }
        delays.correct(late);
    }

    /** @param revision that of the collections which are now complete; null if this import has not written them */
    private void acknowledged(List<Ready> entries, @Nullable String revision) throws IOException {
        List<Item> items = entries.stream().map(Ready::item).toList();
        List<Item> whole = new ArrayList<>(items.size());
        for (Ready entry : entries) {
            Item item = entry.item();
            List<Item> done =
                    item.part() == null ? List.of(item) : sequence(item).acknowledge(item);
            whole.addAll(done);
            sent.addAndGet(done.isEmpty() ? 0 : 1);
            sentBytes.addAndGet(item.part() == null ? entry.value().length : Parts.valueBytes(item.part()));
            if (!overwrites && item.part() == null) {
                own.addValue(item.key(), entry.value());
            } else if (!overwrites && revision != null) {
                own.addRevision(item.key(), revision);
            }
        }
        record(whole);
        remove(items);
        items.forEach(item -> progress.step(item.steps()));
    }

    /** Notes items whose keys the server has completely. */
    private void record(List<Item> items) throws IOException {
        if (hasHadConflict) {
            items.forEach(item -> conflicts.remove(item.key()));
        } else {
            journal.acknowledge(items);
        }
    }

    private void conflict(Item item) {
        hasHadConflict = true;
        conflicts.add(item.key());
        remove(List.of(item));
    }

    private void remove(List<Item> items) {
        items.forEach(item -> sequences.remove(item.ordinal()));
        existing.forget(items);
        flight.remove(items);
    }

    private void refuse(Item item, String message, @Nullable RefusedException refusal) {
        if (!keepGoing) {
            throw new TransferException(message + KEEP_GOING, refusal);
        }
        if (refused.incrementAndGet() <= REFUSALS_SHOWN_MAX) {
            progress.say(message);
        }
        remove(List.of(item));
    }

    private static void rethrow(@Nullable Throwable failure) throws IOException {
        switch (failure) {
            case null -> {}
            case IOException io -> throw io;
            case RuntimeException runtime -> throw runtime;
            case Error error -> throw error;
            case Throwable other -> throw new IllegalStateException(other);
        }
    }
}
