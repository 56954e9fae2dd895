package dev.varve.transfer.importer;

import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.EntryJson;
import dev.varve.client.Keys;
import dev.varve.client.Listed;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.commands.operations.ValueLimits;
import dev.varve.protocol.ErrorCode;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Outage;
import dev.varve.transfer.Parts;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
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
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/**
 * Sends the items of a source, several requests at once. Items go in batches, since a batch costs the server
 * hardly more than a put. The last one of several items with the same key wins, also over interruptions. The
 * parts of a collection go one after the other: see {@link PartSequence}.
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
    private final Flight flight;
    private final Delays delays;

    private final AtomicLong sent = new AtomicLong();
    private final AtomicLong sentBytes = new AtomicLong();
    private final AtomicLong refused = new AtomicLong();

    /** Whether the server is of 0.1.0, whose only batches are those of text without a time to live. */
    private volatile boolean hasOnlyTextBatches;

    /** Whether the server is of a version without collections. */
    private volatile boolean hasOnlyStrings;

    /** The sequences of the parts in flight, by the ordinals of the parts. */
    private final Map<Long, PartSequence> sequences = new ConcurrentHashMap<>();

    /** The sequence that the next item of the source may continue. Only the thread of the source uses it. */
    private @Nullable PartSequence open;

    /**
     * What was done.
     *
     * @param sent entries that the server acknowledged now
     * @param sentBytes bytes of their values
     * @param skipped entries that it had acknowledged in an earlier run
     * @param refused entries that it refused, if that does not end the import
     * @param losses deadlines that are late
     */
    public record Result(long sent, long sentBytes, long skipped, long refused, List<Loss> losses) {}

    /** An item and its value, as text if it is some. */
    private record Ready(
            Item item,
            byte[] value,
            @Nullable String keyText,
            @Nullable String valueText) {
        static Ready of(Item item, byte[] value) {
            String keyText = EntryJson.utf8(item.key());
            boolean goesAlone = value.length > Flight.BATCH_BYTES_MAX; // So it needs no copy as text.
            return new Ready(item, value, keyText, keyText == null || goesAlone ? null : EntryJson.utf8(value));
        }

        /** Whether {@code /batchput}, which servers of all versions have, can store it. */
        boolean isPlainText() {
            return valueText != null && item.ttl() == null && item.part() == null;
        }
    }

    public Importer(
            VarveClient client,
            Deadlines deadlines,
            Journal journal,
            Outage outage,
            Meter progress,
            int parallel,
            boolean keepGoing) {
        this.client = client;
        this.journal = journal;
        this.outage = outage;
        this.progress = progress;
        this.keepGoing = keepGoing;
        this.flight = new Flight(parallel, this::work);
        this.delays = new Delays(deadlines);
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
        try {
            while (flight.failure() == null) {
                Item item;
                try {
                    item = source.next();
                } catch (IOException | RuntimeException e) {
                    sourceFailure = e; // What was read before is sent.
                    break;
                }
                if (open != null && (item == null || !open.continuesWith(item))) {
                    journal.acknowledge(open.close());
                    delays.correct(open.takeLate());
                    open = null;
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
                if (!journal.contains(item)) {
                    add(item);
                    continue;
                }
                CollectionPart part = item.part();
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
        return new Result(sent.get(), sentBytes.get(), skipped, refused.get(), delays.losses());
    }

    private void add(Item item) {
        if (item.part() != null) {
            open = open == null ? new PartSequence(item.key()) : open;
            open.add();
            sequences.put(item.ordinal(), open);
        }
        flight.add(item);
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
            if (part != null
                    && (part.part() > 0 || hasOnlyStrings || !sequence(item).isSingle())) {
                putAlone(item, part);
                continue;
            }
            if (item.isLong()) {
                upload(item);
                continue;
            }
            byte[] value = part == null ? read(item) : new byte[0];
            if (value != null) {
                batch.add(Ready.of(item, value));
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
                    "The value of " + Keys.show(item.key()) + " has " + Wording.size(item.valueBytes())
                            + ". The highest limit of a server is " + (ValueLimits.STRING_BYTES_BOUND >> 20) + " MiB.",
                    null);
            return;
        }
        MeteredValue value = new MeteredValue(item, progress);
        long sentAt = Delays.nowMillis();
        while (true) {
            try {
                client.put(item.key(), item.valueBytes(), value, new PutOptions(item.timeLeft(), null, false));
                break;
            } catch (IOException | TransferException e) {
                refuse(item, "Cannot read " + Keys.show(item.key()) + ": " + Wording.failure(e), null);
                return;
            } catch (VarveException e) {
                if (e instanceof RefusedException refusal && refusal.status() < 500) {
                    refuse(item, "The server refused " + Keys.show(item.key()) + ": " + e.getMessage(), refusal);
                    return;
                }
                outage.pauseOrThrow(e);
            }
        }
        outage.answered();
        delays.correct(Delays.late(List.of(item), sentAt));
        sent.incrementAndGet();
        sentBytes.addAndGet(item.valueBytes());
        journal.acknowledge(List.of(item));
        remove(List.of(item));
    }

    /** Stores the entries, or parts of them if the server refuses the whole, so that only the wrong one is left out. */
    private void put(List<Ready> entries) throws IOException {
        Item first = entries.getFirst().item();
        if (entries.size() == 1 && first.part() != null) {
            putAlone(first, first.part());
            return;
        }
        boolean isPlainText = entries.stream().allMatch(Ready::isPlainText);
        if (entries.size() > 1 && !isPlainText && hasOnlyTextBatches) {
            for (Ready entry : entries) {
                put(List.of(entry));
            }
            return;
        }
        List<Item> items = entries.stream().map(Ready::item).toList();
        int repeats = 0;
        while (true) {
            try {
                long sentAt = Delays.nowMillis();
                if (entries.size() == 1) {
                    put(entries.getFirst());
                } else if (isPlainText) {
                    client.putBatch(json(entries));
                } else {
                    write(entries);
                }
                outage.answered();
                Delays.Late late = Delays.late(items, sentAt);
                if (late != null && delays.mustRepeat(repeats++)) {
                    continue;
                }
                delays.correct(late);
                acknowledged(entries);
                return;
            } catch (RefusedException e) {
                if (e.status() >= 500) {
                    outage.pauseOrThrow(e);
                } else if (entries.size() == 1) {
                    Item item = entries.getFirst().item();
                    String why = item.ttl() != null && e.code().equals(ErrorCode.NO_SUCH_ROUTE.code())
                            ? "This server is too old for \"ttl\". Upgrade it, or remove that member."
                            : e.getMessage();
                    refuse(item, "The server refused " + Keys.show(item.key()) + ": " + why, e);
                    return;
                } else {
                    if (e.code().equals(ErrorCode.NO_SUCH_ROUTE.code())) {
                        hasOnlyTextBatches = true;
                    }
                    int half = entries.size() / 2;
                    put(entries.subList(0, half));
                    put(entries.subList(half, entries.size()));
                    return;
                }
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }

    private void write(List<Ready> entries) {
        WriteBatch batch = new WriteBatch();
        for (Ready entry : entries) {
            Item item = entry.item();
            if (item.part() == null) {
                batch.put(item.key(), entry.value(), item.timeLeft());
            } else {
                batch.put(item.current(item.part()));
            }
        }
        client.write(batch);
    }

    /** Stores a part of a collection by a request of its own. */
    private void putAlone(Item item, CollectionPart part) throws IOException {
        PartSequence sequence = sequence(item);
        String what = "the " + part.type() + " " + Keys.show(item.key());
        try {
            if (sequence.isRefused()) {
                remove(List.of(item));
                return;
            } else if (!hasOnlyStrings) {
                long sentAt = Delays.nowMillis();
                sequence.send(item, part, client, outage);
                Delays.Late late = Delays.late(List.of(item), sentAt);
                for (int repeats = 0; late != null && delays.mustRepeat(repeats); repeats++) {
                    sentAt = Delays.nowMillis();
                    sequence.sendDeadline(item, part, client, outage);
                    late = Delays.late(List.of(item), sentAt);
                }
                sequence.noteLate(late);
                acknowledged(List.of(Ready.of(item, new byte[0])));
                delays.correct(sequence.takeLate());
                return;
            }
        } catch (RefusedException e) {
            if (e.status() >= 500) {
                throw e;
            }
            if (!knowsNoCollections(e)) {
                sequence.refuse();
                refuse(
                        item,
                        e instanceof ConditionFailedException
                                ? "Another client has changed " + what + " during its import, so it is incomplete."
                                : "The server refused part " + part.part() + " of " + what + ": " + reason(e),
                        e);
                return;
            }
            hasOnlyStrings = true;
        }
        sequence.refuse();
        skip(item, "Skipping " + what + ": this server is too old for collections. Upgrade it.");
    }

    private static String reason(RefusedException refusal) {
        String message = String.valueOf(refusal.getMessage());
        return message.contains("\"type\" is not one of")
                ? "It is too old for such long strings. Upgrade it."
                : message;
    }

    private static boolean knowsNoCollections(RefusedException refusal) {
        return refusal.code().equals(ErrorCode.NO_SUCH_ROUTE.code())
                || (refusal.code().equals(ErrorCode.MALFORMED_BODY.code())
                        && String.valueOf(refusal.getMessage()).contains("\"type\" is unknown"));
    }

    private void put(Ready entry) {
        Item item = entry.item();
        Duration ttl = item.timeLeft();
        if (ttl == null) {
            client.put(item.key(), entry.value()); // Servers of any version can do this.
        } else {
            client.put(item.key(), entry.value(), PutOptions.defaults().withTtl(ttl));
        }
    }

    private static byte[] json(List<Ready> entries) {
        ByteArrayOutputStream json = new ByteArrayOutputStream();
        try (JsonGenerator generator = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), json)) {
            generator.writeStartObject();
            for (Ready entry : entries) {
                generator.writeStringProperty(entry.keyText(), entry.valueText());
            }
            generator.writeEndObject();
        }
        return json.toByteArray();
    }

    private void acknowledged(List<Ready> entries) throws IOException {
        List<Item> items = entries.stream().map(Ready::item).toList();
        List<Item> whole = new ArrayList<>(items.size());
        for (Item item : items) {
            if (item.part() == null) {
                sent.incrementAndGet();
                whole.add(item);
            } else {
                sent.addAndGet(sequence(item).isNew() ? 1 : 0);
                sentBytes.addAndGet(Parts.valueBytes(item.part()));
                whole.addAll(sequence(item).acknowledge(item));
            }
        }
        journal.acknowledge(whole);
        remove(items);
        for (Ready entry : entries) {
            progress.step(entry.item().steps());
            sentBytes.addAndGet(entry.value().length);
        }
    }

    private void remove(List<Item> items) {
        items.forEach(item -> sequences.remove(item.ordinal()));
        flight.remove(items);
    }

    private void refuse(Item item, String message, @Nullable RefusedException refusal) {
        if (!keepGoing) {
            throw new TransferException(message + KEEP_GOING, refusal);
        }
        skip(item, message);
    }

    private void skip(Item item, String message) {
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
