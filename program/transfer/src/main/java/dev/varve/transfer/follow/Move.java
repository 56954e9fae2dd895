package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.storage.io.Ticker;
import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Deadlines;
import dev.varve.transfer.importer.Importer;
import dev.varve.transfer.importer.Journal;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Marker;
import dev.varve.transfer.importer.Signer;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.RedisInfo;
import dev.varve.transfer.redis.RedisKey;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * A move as its target knows it. From the first copied key to the last step, the target has one key with a
 * {@link Position} for each master: {@code @redis-db/move/one/PREFIX/SLOTS}, or {@code all} in place of {@code one}
 * for all databases. The prefix is percent-encoded, and the slots are a digest. The last step replaces these keys
 * by one that has {@code finished} in place of the slots, and deletes the keys of the {@link StoredReplicas}, the
 * {@link LibraryCopy}, the {@link Signatures} and {@link OtherWriters}. Thread-safe.
 */
public final class Move implements AutoCloseable {

    /** No database of Redis clients lists these keys. */
    public static final String STATE_PREFIX = RedisKey.STATE;

    /** Ends the key that stays after the last step. It tells later imports that programs may use the keys. */
    static final String FINISHED = "finished";

    static final int FORBIDDEN = 403;

    /** A copy lets {@link OtherWriters} catch up after this much of the log, which the target must keep until then. */
    private static final long CHECKED_BYTES = 8 << 20;

    /** About what a key takes in the log, besides its name and its value. */
    private static final int ENTRY_BYTES = 32;

    // In the last step, the offset of a position is one of these, or the fingerprint of the source.
    static final long NO_FINGERPRINT = 0;
    private static final long INCOMPLETE_COPY = -1;

    /**
     * What the user has asked for.
     *
     * @param patience how long the source or the target may be away
     * @param parallel how many requests a copy has in flight
     * @param restarts whether to copy again, although the position allows to go on
     * @param overwrites whether the libraries of functions, and what programs have written, may be replaced
     * @param mirrors whether the keys of the scope are to be replaced
     * @param isConfirmed whether they may be deleted for that
     * @param allowsEmptySource whether they may be deleted although the source has lost its keys
     * @param replacesLiveData whether they may be deleted although a move has finished there
     * @param leftOut what the target may lack
     */
    public record Options(
            Duration patience,
            int parallel,
            boolean restarts,
            boolean overwrites,
            boolean mirrors,
            boolean isConfirmed,
            boolean allowsEmptySource,
            boolean replacesLiveData,
            Set<Loss.Kind> leftOut) {}

    /** What the target is known to lack after the last step. */
    private enum Gap {
        NONE,
        /** The copy was incomplete. */
        KEYS,
        /** The move had stopped at the write of a program. */
        WRITES
    }

    private final Target target;
    private final Scope scope;
    private final Options options;
    private final Ticker ticker;
    private final Display display;
    private final String statePrefix;
    private final Signatures signatures;

    /** Null if the move overwrites, or only takes its last step. */
    private volatile @Nullable OtherWriters otherWriters;

    // Guarded by this.
    private String origin = "";
    private Map<String, Position> resumed = Map.of();
    private boolean wasEmpty;

    /** The positions that the last step requires. */
    private final Map<String, Position> reached = new HashMap<>();

    // The state changes only with the first copy, so a source that refuses PSYNC leaves no trace.
    private final Set<String> uncopied = new HashSet<>();
    private final Set<String> obsolete = new HashSet<>();

    /** The state keys of the masters whose slots have keys that no copy of this move has brought. */
    private final Set<String> foreign = new HashSet<>();

    private volatile ToLongFunction<Slots> sourceKeys = _ -> Integer.MAX_VALUE;
    private volatile boolean isUnfinished;
    private volatile boolean isAtImpasse;
    private volatile boolean isAtConflict;

    /** Whether the source can be compared with the target before the last step. A file cannot. */
    private volatile boolean comparesStreams;

    private volatile boolean mayHaveTrimmedMore;
    private volatile boolean hasNamedTrim;

    public Move(VarveClient client, Port.Opener port, Scope scope, Options options, Ticker ticker, Display display) {
        this.target = new Target(client, port, new Outage(options.patience, ticker, display::say));
        this.scope = scope;
        this.options = options;
        this.ticker = ticker;
        this.display = display;
        this.statePrefix = STATE_PREFIX + scope.identity();
        this.signatures = new Signatures(statePrefix, target::write);
    }

    Scope scope() {
        return scope;
    }

    Target target() {
        return target;
    }

    Signatures signatures() {
        return signatures;
    }

    Ticker ticker() {
        return ticker;
    }

    Display display() {
        return display;
    }

    Duration patience() {
        return options.patience;
    }

    /** Returns patience for a source. */
    Outage newOutage() {
        return new Outage(options.patience, ticker, display::say);
    }

    boolean overwrites() {
        return options.overwrites;
    }

    boolean leavesOut(Loss.Kind kind) {
        return options.leftOut.contains(kind);
    }

    /** Names a loss, or throws a {@link TransferException} unless the user has allowed it. */
    void allow(Loss loss) {
        if (!leavesOut(loss.kind())) {
            throw new TransferException(loss.refusal());
        }
        display.say(loss.message().replaceAll("\\p{Cc}", " "));
    }

    /** Whether the target has keys of this move, and its last step has not begun. */
    public boolean isUnfinished() {
        return isUnfinished;
    }

    /** Whether the same command would fail again, so that the move needs a further option. */
    public boolean isAtImpasse() {
        return isAtImpasse;
    }

    /** Returns a failure after which the move {@link #isAtImpasse}. */
    TransferException impasse(String message, @Nullable Throwable cause) {
        isAtImpasse = true;
        return new TransferException(message, cause);
    }

    /** Whether the move has stopped at the write of a program. That failure says where the move stands. */
    public boolean isAtConflict() {
        return isAtConflict;
    }

    /** Returns a failure after which the move {@link #isAtConflict}. */
    TransferException conflict(String message) {
        isAtConflict = true;
        return impasse(message, null);
    }

    // ---- The beginning ----

    /** Begins the move of a source that has no replication ids. */
    boolean begin(String source, List<Slots> masters) {
        return begin(source, masters, Set::of);
    }

    /**
     * Decides how to go on, and changes no key of the scope. Returns false if only the last step remains.
     *
     * @param source names the source, without blanks
     * @param histories its replication ids, by which it is recognized at another address
     * @throws TransferException if the scope has keys that may not be deleted, or a quota that evicts
     */
    synchronized boolean begin(String source, List<Slots> masters, Supplier<Set<String>> histories) {
        origin = source;
        Map<String, Position> stored = positions();
        UnfinishedMoves others = others();
        others.requireNoneIn(scope.ranges());
        boolean isOwn = !stored.isEmpty()
                && (stored.values().stream().allMatch(at -> at.source().equals(source))
                        || stored.values().stream()
                                .filter(this::isOfSameDatabases)
                                .map(Position::history)
                                .anyMatch(histories.get()::contains));
        boolean isFinishing =
                stored.values().stream().anyMatch(at -> at.history().equals(Position.FINISHING));
        isUnfinished = isOwn && !isFinishing;
        if (isOwn && isFinishing && !options.restarts) {
            if (stored.values().stream().anyMatch(Move::isIncomplete)) {
                throw new TransferException("The copy is incomplete, and --finish has begun the last step. Repeat"
                        + " --finish, or copy again with --restart --mirror --yes --replace-live-data.");
            }
            reached.putAll(stored);
            return false;
        }
        Caches caches = Caches.in(scope, target);
        caches.requireNone(isOwn);
        if (!caches.isComplete()) {
            display.say("This user cannot see all quotas. Make sure that none evicts keys of this import.");
        }
        watchOtherWriters(isUnfinished && !options.restarts ? stored : Map.of());
        List<String> keys = masters.stream().map(this::stateKey).toList();
        if (!isOwn || isFinishing) { // Programs may use these keys.
            requireReplaceable(isFinishing || others.hasFinishedIn(scope.ranges()));
            foreign.addAll(keys);
        }
        boolean isSameLayout = stored.keySet().equals(Set.copyOf(keys));
        boolean resumes = isOwn && isSameLayout && !options.restarts;
        if (isOwn && !isSameLayout) {
            display.say("The masters have other slots than in the earlier run, so the copy starts again.");
        }
        resumed = resumes ? stored : Map.of();
        mayHaveTrimmedMore = resumes;
        if (!resumes) {
            uncopied.addAll(keys);
            obsolete.addAll(stored.keySet());
            obsolete.removeAll(uncopied);
        }
        return true;
    }

    /** @param kept the positions of an earlier run, if the writes of programs since then must stay */
    private void watchOtherWriters(Map<String, Position> kept) {
        if (!options.overwrites) {
            otherWriters = kept.isEmpty() ? OtherWriters.fromNow(this) : OtherWriters.resuming(this, kept);
            requireNoOtherWriter();
        } else if (!kept.isEmpty()) {
            onState(() -> target.write(OtherWriters.deleteKeys(scope, new WriteBatch())));
        }
    }

    /** Throws a {@link TransferException} if a program has changed a key of the move, unless the move overwrites. */
    void requireNoOtherWriter() {
        requireNoOtherWriter(null);
    }

    /** @param position see {@link OtherWriters#requireNone} */
    void requireNoOtherWriter(byte @Nullable [] position) {
        OtherWriters writers = otherWriters;
        if (writers != null) {
            writers.requireNone(position);
        }
    }

    /** Returns whether {@link #requireNoOtherWriter} is known to fail. It sends no request. */
    boolean hasOtherWriter() {
        OtherWriters writers = otherWriters;
        return writers != null && writers.hasFinding();
    }

    /** All databases of a server have one replication id, and the address of the server ends with the database. */
    private boolean isOfSameDatabases(Position at) {
        return scope.mapping().allDatabases() || at.source().endsWith("/" + scope.onlyDatabase());
    }

    private void requireReplaceable(boolean isLive) {
        long keys = count(Slots.ALL);
        wasEmpty = keys == 0;
        if (keys > 0 && isLive && !options.replacesLiveData) {
            throw UnfinishedMoves.liveData(options.mirrors && options.isConfirmed ? "" : "--mirror --yes ");
        }
        if (!(options.mirrors && options.isConfirmed)) {
            requireNone(keys);
        }
    }

    private void requireNone(long keys) {
        if (keys > 0) {
            throw new TransferException("The target has " + Wording.count(keys, "key") + " where this import writes."
                    + " Commands such as INCR need an exact copy, so nothing was imported. Add "
                    + (options.mirrors ? "--yes" : "--mirror --yes")
                    + " to delete these keys first, or choose an unused --prefix. If a move has finished already,"
                    + " these are your live data.");
        }
    }

    private Map<String, Position> positions() {
        Map<String, Position> positions = new HashMap<>();
        onState(() -> target.scan(RangeQuery.prefix(bytes(statePrefix)), listed -> {
            if (!isMark(listed.key())) {
                String text = listed instanceof Entry entry ? new String(entry.value(), ISO_8859_1) : "";
                positions.put(new String(listed.key(), ISO_8859_1), Position.parse(text));
            }
        }));
        return positions;
    }

    /** Leaves the mark of a finished move for an import that has needed no position. */
    public static void markFinished(VarveClient client, Outage outage, KeyMapping mapping) {
        byte[] key = bytes(STATE_PREFIX + new Scope(mapping, 0).identity() + FINISHED);
        while (true) {
            try {
                client.put(key, bytes(FINISHED));
                return;
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }

    /** Returns whether a key is a reminder for later imports: neither data, nor the position of an unfinished move. */
    public static boolean isMark(byte[] key) {
        return RedisKey.isState(key)
                && (isFinishedMark(key)
                        || StoredReplicas.isKey(key)
                        || LibraryCopy.isKey(key)
                        || Signatures.isKey(key)
                        || OtherWriters.isKey(key));
    }

    /** Returns whether a key of Varve only says that a move has finished. */
    static boolean isFinishedMark(byte[] key) {
        return RedisKey.isState(key) && new String(key, ISO_8859_1).endsWith("/" + FINISHED);
    }

    /** Names the missing right if a request for the state is forbidden. */
    void onState(Runnable request) {
        try {
            request.run();
        } catch (RefusedException e) {
            if (e.status() != FORBIDDEN) {
                throw e;
            }
            throw new TransferException(
                    "The move keeps its position below " + statePrefix + ", which this user may not write. Allow that"
                            + " with 'varve user grant NAME --write " + statePrefix + "'.",
                    e);
        }
    }

    private UnfinishedMoves others() {
        return UnfinishedMoves.of(target.client(), target.outage()).without(scope);
    }

    TransferException positionHasChanged() {
        isUnfinished = false; // Another import may have finished it.
        return new TransferException("The position of the move, below " + STATE_PREFIX + ", has changed. Another import"
                + " writes the same keys, or the target was flushed or restored. Run one import.");
    }

    String stateKey(Slots slots) {
        return statePrefix + Wording.digest(slots.ranges().toString());
    }

    /** Returns the position that an earlier run has reached, if this run goes on there. */
    synchronized @Nullable Position resumed(Slots slots) {
        return resumed.get(stateKey(slots));
    }

    /** Whether the user has asked for a mirror, but this run keeps the keys of an earlier one. */
    synchronized boolean skipsMirror() {
        return options.mirrors && !resumed.isEmpty();
    }

    /** Names the source in the positions of this run. */
    synchronized String origin() {
        return origin;
    }

    /** Whether the scope had no keys at the beginning. */
    synchronized boolean wasEmpty() {
        return wasEmpty;
    }

    // ---- Copies ----

    /** Sets how the keys of a master are counted, before its copy replaces those of the target. */
    void countSourceBy(ToLongFunction<Slots> keys) {
        sourceKeys = keys;
    }

    /**
     * Refuses a copy from a source that has lost its keys, as in a restart without persistence. Its programs write on,
     * so it need not be quite empty.
     */
    private void requireFullSource(Slots slots) {
        boolean isForeign = foreign.contains(stateKey(slots));
        if (options.allowsEmptySource || (isForeign && wasEmpty)) {
            return;
        }
        long coming = sourceKeys.applyAsLong(slots);
        long keys = isForeign && coming > 0 ? 0 : count(slots);
        if (keys > 2 * coming) {
            String has = coming == 0 ? "no keys" : "only " + Wording.count(coming, "key");
            throw new TransferException("The source has " + has + ", and its copy would replace "
                    + Wording.count(keys, "key") + " of Varve. It may have lost its data in a restart, so these keys"
                    + " were not deleted. To delete them, add --allow-empty-source.");
        }
    }

    /**
     * Refuses to replace the copy by that of a server which was restarted, unless the user allows it. A server with an
     * append-only log and no fewer keys is taken to have lost nothing.
     */
    synchronized void allowOlderCopy(Slots slots, RedisInfo server) {
        requireFullSource(slots);
        long coming = sourceKeys.applyAsLong(slots);
        long keys = count(slots);
        if (keys == 0 || (server.number("aof_enabled") == 1 && !server.isReplica() && coming >= keys)) {
            return;
        }
        Loss loss = new Loss(
                Loss.Kind.LOST,
                server.address() + (server.isReplica() ? " or its master" : "")
                        + " was restarted, and may have lost writes that Varve has. It has "
                        + Wording.count(coming, "key") + ", and Varve has "
                        + Wording.count(keys, "key") + " from it. A new copy removes such writes from Varve too.");
        if (options.allowsEmptySource && keys > 2 * coming) {
            display.say(loss.message());
        } else {
            allow(loss);
        }
    }

    /** Returns how many keys the target has for a database of the source. */
    long count(int database) {
        return scope.ranges(database).stream().mapToLong(target::count).sum();
    }

    private long count(Slots slots) {
        if (slots.equals(Slots.ALL)) {
            return scope.ranges().stream().mapToLong(target::count).sum();
        }
        Predicate<byte[]> names = slots.names();
        long[] count = {0};
        for (int database : scope.databases()) {
            for (RangeQuery range : scope.ranges(database)) {
                target.select(range, key -> names.test(scope.name(database, key)), keys -> count[0] += keys.size());
            }
        }
        return count[0];
    }

    /** Stores that a master needs a new copy, and returns that position. */
    synchronized Position reset(Slots slots) {
        if (wasEmpty && foreign.contains(stateKey(slots)) && !(options.mirrors && options.isConfirmed)) {
            requireNone(count(slots)); // A program may have written while Redis prepared its snapshot.
        }
        requireFullSource(slots);
        Position copying = new Position(origin, Position.COPYING, ticker.nanos(), 0, true, 0);
        WriteBatch batch = new WriteBatch();
        uncopied.add(stateKey(slots));
        uncopied.forEach(key -> batch.put(bytes(key), bytes(copying.text())));
        obsolete.forEach(key -> batch.delete(bytes(key)));
        positions().forEach((key, at) -> {
            if (uncopied.contains(key) || obsolete.contains(key)) {
                deleteTicket(at, batch);
            }
        });
        OtherWriters writers = otherWriters;
        onState(() -> target.write(
                writers == null
                        ? OtherWriters.deleteKeys(scope, batch)
                        : writers.addProbe(batch.delete(OtherWriters.conflict(scope)))));
        foreign.remove(stateKey(slots));
        uncopied.clear();
        obsolete.clear();
        isUnfinished = true;
        return copying;
    }

    private static void deleteTicket(Position at, WriteBatch batch) {
        Ticket ticket = at.ticket();
        if (ticket != null) {
            batch.delete(ticket.key());
        }
    }

    /**
     * Deletes the keys that the target has for some slots of some databases. Each write requires the position, so
     * neither a late request nor a second import can delete what later commands have written.
     */
    void delete(List<Integer> databases, Slots slots, Position at) {
        Map<String, Position> required = Map.of(stateKey(slots), at);
        Predicate<byte[]> names = slots.names();
        WriteBatch ranges = requiring(required);
        for (int database : databases) {
            for (RangeQuery range : scope.ranges(database)) {
                if (slots.equals(Slots.ALL)) {
                    ranges.deleteRange(range.start(), range.end());
                    continue;
                }
                target.select(
                        range,
                        key -> names.test(scope.name(database, Marker.owner(key))) && !Ticket.isKey(key),
                        keys -> {
                            WriteBatch batch = requiring(required);
                            keys.forEach(batch::delete);
                            writeDeletes(batch, keys);
                        });
            }
        }
        if (slots.equals(Slots.ALL)) {
            writeDeletes(ranges, List.of());
        }
    }

    private void writeDeletes(WriteBatch batch, List<byte[]> keys) {
        requireNoOtherWriter();
        require(target.writeIf(signatures.sign(batch, keys)));
    }

    private static WriteBatch requiring(Map<String, Position> positions) {
        WriteBatch batch = new WriteBatch();
        positions.forEach((key, at) -> batch.ifValue(bytes(key), bytes(at.text())));
        return batch;
    }

    private void require(boolean hasItsPosition) {
        if (!hasItsPosition) {
            throw positionHasChanged();
        }
    }

    /** Stores the keys of a snapshot, and returns their number. */
    long copy(Source snapshot) throws IOException {
        Importer.Result result;
        try (Display.Task task = display.begin("copy", snapshot.steps(), snapshot.countsKeys())) {
            // In a batch without a condition, a signature would decide the home shard, and so the revision of a part.
            Signer signer = options.overwrites ? Signer.NONE : signatures;
            Deadlines deadlines = new ExactDeadlines(target.opener(), target.outage(), signer);
            long[] uncheckedBytes = {0};
            result = new Importer(
                            target.client(),
                            deadlines,
                            Journal.none(ticker),
                            target.outage().separate(), // An announcement can succeed before each failure.
                            task,
                            new Importer.Options(options.parallel, false, options.overwrites, signer))
                    .run(snapshot, item -> {
                        uncheckedBytes[0] += item.key().length + item.valueBytes() + ENTRY_BYTES;
                        if (uncheckedBytes[0] >= CHECKED_BYTES) {
                            uncheckedBytes[0] = 0;
                            requireNoOtherWriter();
                        }
                    });
        } catch (TransferException e) {
            // Commands would miss a skipped key, so that option is not there.
            throw new TransferException(String.valueOf(e.getMessage()).replace(Importer.KEEP_GOING, ""), e.getCause());
        }
        requireNoOtherWriter();
        if (result.conflicts().count() > 0) {
            throw new TransferException(result.conflicts().describe("Varve"));
        } else if (!snapshot.isWhole() || result.refused() > 0) {
            throw new TransferException("The copy is incomplete. " + String.join(" ", snapshot.findings()));
        }
        result.losses().forEach(this::allow);
        return result.sent();
    }

    // ---- Streams ----

    /** Announces a {@link StreamComparison}, which finds the effects of inexact trims. */
    void compareStreamsAtEnd() {
        comparesStreams = true;
    }

    /** Notes a step that {@link Step#mayTrimMore}. Without a comparison, the user must allow it. */
    void allowTrim(Step trim) {
        if (!comparesStreams && !hasNamedTrim) {
            allow(new Loss(
                    Loss.Kind.TRIMMED,
                    trim.describe() + " has ACKED and MAXLEN. Redis may stop above that length, and Varve then"
                            + " trims more acknowledged entries. --verify shows such streams."));
            hasNamedTrim = true;
        }
        mayHaveTrimmedMore = true;
    }

    /** Whether this run has applied such a step, or continues a run that may have. */
    boolean mayHaveTrimmedMore() {
        return mayHaveTrimmedMore;
    }

    // ---- The end ----

    /** Notes where the commands of a master have ended. */
    synchronized void reached(Slots slots, Position at) {
        reached.put(stateKey(slots), at);
    }

    synchronized @Nullable Position reached(Slots slots) {
        return reached.get(stateKey(slots));
    }

    /** Takes the last step of a move without its source. Returns false if data are known to be missing. */
    public boolean finishAsItIs() {
        Map<String, Position> stored = positions();
        if (stored.isEmpty()) {
            List<String> others = others().commands();
            throw new TransferException("The target has no unfinished move with this --prefix and --all-databases."
                    + (others.isEmpty() ? "" : " It has another one: run " + String.join(" or ", others) + "."));
        }
        boolean isComplete = stored.values().stream().noneMatch(Move::isIncomplete);
        display.say("Varve keeps the data that it has. It lacks any later write of the source.");
        boolean hasConflict = target.request(server -> server.getEntry(OtherWriters.conflict(scope))) != null;
        Gap gap = !isComplete ? Gap.KEYS : hasConflict ? Gap.WRITES : Gap.NONE;
        sayEnd(finish(stored, isComplete ? NO_FINGERPRINT : INCOMPLETE_COPY, () -> {}), gap);
        return gap == Gap.NONE;
    }

    private static boolean isIncomplete(Position at) {
        return at.history().equals(Position.COPYING)
                || (at.history().equals(Position.FINISHING) && at.offset() == INCOMPLETE_COPY);
    }

    /** Whether an interrupted last step may have begun with another state of the source. */
    synchronized boolean hasOtherFingerprint(long fingerprint) {
        return reached.values().stream().anyMatch(at -> at.offset() != fingerprint);
    }

    /**
     * Reports writes that the source has taken too late. Once the last step has begun, keys may have expired. So only a
     * new copy can bring these writes.
     *
     * @throws TransferException unless the user leaves them out
     */
    void missed(String writes) {
        if (!leavesOut(Loss.Kind.WRITES)) {
            throw new TransferException(writes + " Varve may lack these writes, and the last step of the move has"
                    + " begun. If no program uses Varve yet, stop the writers, and copy again with --restart --mirror"
                    + " --yes --replace-live-data. To keep the data as they are, add --finish.");
        }
        display.say(writes + " Varve may lack these writes.");
    }

    /**
     * Takes the last step, if the target still has the positions that were {@link #reached}.
     *
     * @param fingerprint that of the source, for a run that repeats this step
     * @param lastCheck runs when the deadlines are set. If it throws, the move stays in its last step
     */
    synchronized void finish(long fingerprint, Runnable lastCheck) {
        if (reached.values().stream().noneMatch(at -> at.history().equals(Position.FINISHING))) {
            requireNoEviction();
            requireNoOtherWriter();
        }
        close();
        sayEnd(finish(reached, fingerprint, lastCheck), Gap.NONE);
    }

    /** Refuses to go on if a quota may have evicted keys of the move. */
    void requireNoEviction() {
        Caches.in(scope, target).requireNoEviction();
    }

    /**
     * Sets the deadlines, and replaces the positions by the mark of a finished move. Returns the number of deadlines.
     */
    private long finish(Map<String, Position> stored, long fingerprint, Runnable lastCheck) {
        boolean datesFields = stored.values().stream().anyMatch(Position::datesFields);
        Map<String, Position> marks = new HashMap<>();
        WriteBatch marking = requiring(stored);
        stored.forEach((key, at) -> {
            Position mark = new Position(at.source(), Position.FINISHING, fingerprint, 0, datesFields, 0);
            marks.put(key, mark);
            marking.put(bytes(key), bytes(mark.text()));
            deleteTicket(at, marking);
        });
        require(target.writeIf(marking) || positions().equals(marks));
        isUnfinished = false;
        long deadlines;
        try (Port port = target.port();
                Display.Task task = display.begin("deadlines", -1, true)) {
            deadlines = new LastStep(target, port, task).run(scope.ranges(), datesFields);
        } catch (RuntimeException e) {
            display.say("The last step is incomplete, so some keys do not expire. The same command repeats it.");
            throw e;
        }
        lastCheck.run();
        WriteBatch ending = requiring(marks).put(bytes(statePrefix + FINISHED), bytes(FINISHED));
        marks.keySet().forEach(key -> ending.delete(bytes(key)));
        target.scan(StoredReplicas.range(scope.mapping()), replica -> ending.delete(replica.key()));
        target.scan(LibraryCopy.range(scope), library -> ending.delete(library.key()));
        target.scan(signatures.range(), signature -> ending.delete(signature.key()));
        require(target.writeIf(OtherWriters.deleteKeys(scope, ending))
                || positions().isEmpty());
        return deadlines;
    }

    private void sayEnd(long deadlines, Gap gap) {
        display.say("Set " + Wording.count(deadlines, "deadline") + ". "
                + switch (gap) {
                    case NONE -> "The move is finished.";
                    case KEYS -> "The copy was incomplete, so keys are missing.";
                    case WRITES ->
                        "Varve is ready for use, but the move had stopped at a conflict, so all later writes of Redis are"
                                + " missing. To list the keys that differ from Redis, use --verify instead of --follow and --finish.";
                });
    }

    /** Stops watching the target. */
    @Override
    public void close() {
        OtherWriters writers = otherWriters;
        if (writers != null) {
            writers.close();
        }
    }

    static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }
}
