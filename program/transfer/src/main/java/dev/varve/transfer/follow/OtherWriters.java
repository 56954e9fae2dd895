package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.PositionLostException;
import dev.varve.client.RefusedException;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.TransferException;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Stops a move whose keys a program has changed. A thread watches the target's log, in which each write of the move has
 * one of the {@link Signatures}.
 *
 * <p>{@link #requireNone} writes the key {@code probe} beside the positions, and waits until the watch reports it. All
 * earlier writes are then examined. The value of the probe is a token, the revision up to which the log has no write of
 * a program, and the open announcements. So the next run examines the rest of the log.
 *
 * <p>The watch also gets all values that the move writes. While commands wait, and the revisions show that nobody else
 * has written between two probes, it is therefore closed.
 *
 * <p>A move that stops leaves the key {@code conflict}, which tells {@code --finish} that writes of the source are
 * missing. Thread-safe.
 */
final class OtherWriters implements AutoCloseable {

    private static final String PROBE = "probe";
    private static final String CONFLICT = "conflict";
    private static final String CANNOT_TELL =
            "The move cannot tell whether it would replace the writes of programs, because ";

    /** With shards, revisions are times in microseconds, and so no count of writes. */
    private static final long SHARDED_REVISIONS = 1_000_000_000_000_000L;

    private static final long LOOK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Move move;
    private final Target target;
    private final byte[] probe;

    /** Begins the tokens of this run. The number of the probe follows. */
    private final String run;

    // Guarded by this.
    private final ForeignKeys foreign;
    private @Nullable Watch watch;
    private @Nullable RuntimeException failure;
    private long sentProbes;
    private long seenProbes;

    /** No program has changed a key of the move up to this revision. */
    private String clean;

    /** The announcements that are open at that revision. */
    private List<String> announced;

    /** The number of the revision of a probe that has passed. */
    private long passed = Long.MIN_VALUE;

    /** @param after null to begin at the end of the log */
    private OtherWriters(Move move, @Nullable String after, List<String> announced) {
        this.move = move;
        this.target = move.target();
        this.probe = probe(move.scope());
        this.run = Long.toHexString(move.ticker().nanos()) + "-";
        this.foreign = new ForeignKeys(move.scope().ranges(), move.signatures(), announced);
        this.announced = announced;
        Watch first = open(after);
        this.clean = first.revision();
        start(first);
    }

    /** Watches from now on. Nothing is written before {@link #addProbe}. */
    static OtherWriters fromNow(Move move) {
        return new OtherWriters(move, null, List.of());
    }

    /** Watches from where the earlier run of a move has stopped, and withdraws the announcements of that run. */
    static OtherWriters resuming(Move move, Map<String, Position> positions) {
        Entry stored = move.target().request(server -> server.getEntry(probe(move.scope())));
        OtherWriters writers;
        if (stored == null) {
            writers = new OtherWriters(move, lastWrite(move, positions), List.of());
        } else {
            List<String> words = List.of(new String(stored.value(), ISO_8859_1).split(" ", -1));
            if (words.size() < 2) {
                throw Position.unknownForm();
            }
            writers = new OtherWriters(move, words.get(1), words.subList(2, words.size()));
        }
        move.onState(
                () -> move.target().write(writers.addProbe(move.signatures().withdrawingAll())));
        return writers;
    }

    /** Returns the revision of the last write of a run that has kept no probe: one that overwrites, or one of 0.6.0. */
    private static String lastWrite(Move move, Map<String, Position> positions) {
        if (!positions.values().stream().allMatch(Position::isInStream)) {
            throw move.impasse(
                    CANNOT_TELL
                            + "the interrupted copy has not marked its own writes. If no program has written its keys in Varve, add --restart.",
                    null);
        }
        return positions.keySet().stream()
                .map(key -> move.target().request(server -> server.getEntry(Move.bytes(key))))
                .filter(Objects::nonNull)
                .map(entry -> Objects.requireNonNull(entry.revision()))
                .max(Comparator.comparingLong(OtherWriters::number))
                .orElseThrow(move::positionHasChanged);
    }

    static byte[] probe(Scope scope) {
        return Move.bytes(Move.STATE_PREFIX + scope.identity() + PROBE);
    }

    static byte[] conflict(Scope scope) {
        return Move.bytes(Move.STATE_PREFIX + scope.identity() + CONFLICT);
    }

    /** Adds the deletes of the probe and of the mark of a conflict to a batch. */
    static WriteBatch deleteKeys(Scope scope, WriteBatch batch) {
        return batch.delete(probe(scope)).delete(conflict(scope));
    }

    static boolean isKey(byte[] key) {
        String name = new String(key, ISO_8859_1);
        return name.endsWith("/" + PROBE) || name.endsWith("/" + CONFLICT);
    }

    private static long number(String revision) {
        return Long.parseLong(revision.substring(revision.indexOf('-') + 1));
    }

    // ---- Probes ----

    /** Adds the next probe to a batch. */
    synchronized WriteBatch addProbe(WriteBatch batch) {
        String value = run + ++sentProbes + " " + clean + " " + String.join(" ", announced);
        return batch.put(probe, Move.bytes(value.strip()));
    }

    /** Returns whether {@link #requireNone} is known to fail. It does not wait. */
    synchronized boolean hasFinding() {
        return seenProbes > 0 && (failure != null || !foreign.named().isEmpty());
    }

    /**
     * Throws a {@link TransferException} if a program has changed a key of the move before this call, or if the log
     * cannot tell. It does nothing before the first probe.
     *
     * @param position the key of the caller's position, if another call follows soon; else null. The watch may then
     *     rest until that call
     */
    void requireNone(byte @Nullable [] position) {
        WriteBatch batch = new WriteBatch().ifPresent(probe);
        long token;
        long before;
        synchronized (this) {
            if (sentProbes == 0) {
                return;
            }
            addProbe(batch);
            token = sentProbes;
            before = passed;
        }
        String revision;
        try {
            revision = target.request(server -> server.write(batch)).revision();
        } catch (ConditionFailedException e) {
            throw move.positionHasChanged();
        }
        if (position != null && isOnlyWrite(position, before, number(revision))) {
            skipTo(revision, token);
        }
        while (!awaitProbe(token)) {
            String trouble = "Varve does not send its changes.";
            if (isDisconnected() && !target.outage().pause(trouble)) {
                throw new TransferException(trouble);
            }
        }
        String named = pass(revision);
        if (!named.isEmpty()) {
            boolean evicts = !Caches.in(move.scope(), target).quotas().isEmpty();
            // Without the probe, another import has taken over the move.
            var _ = target.writeIf(new WriteBatch().ifPresent(probe).put(conflict(move.scope()), Move.bytes(CONFLICT)));
            throw move.conflict((evicts ? "A quota that evicts, or another program," : "Another program")
                    + " has changed keys of this move in Varve, such as " + named
                    + ". The move has stopped, because it would replace these changes. It is not finished, so"
                    + " its keys do not expire. To copy everything again, stop that program, or switch it back to"
                    + " Redis, and add --restart. You then lose the changes in Varve. To keep these changes, switch"
                    + " all programs to Varve, and add --finish. Varve then lacks all writes that Redis has taken"
                    + " since the move stopped.");
        }
    }

    /** Returns whether the write of a position is the only one between two revisions. */
    private boolean isOnlyWrite(byte[] position, long before, long after) {
        if (after != before + 2 || after >= SHARDED_REVISIONS) {
            return false;
        }
        Entry stored = target.request(server -> server.getEntry(position));
        return stored != null && number(Objects.requireNonNull(stored.revision())) == before + 1;
    }

    /** Passes a probe without the watch, and closes the watch unless a later probe needs it. */
    private synchronized void skipTo(String revision, long token) {
        if (token == sentProbes && !hasFinding() && number(clean) <= number(revision)) {
            close();
            clean = revision;
            seenProbes = token;
            notifyAll();
        }
    }

    /** Returns false if the probe has not come within a second. */
    private synchronized boolean awaitProbe(long token) {
        long began = move.ticker().nanos();
        while (seenProbes < token && failure == null && foreign.named().size() < ForeignKeys.NAMED_MAX) {
            long leftNanos = LOOK_NANOS - (move.ticker().nanos() - began);
            if (leftNanos <= 0) {
                return false;
            } else if (watch == null) {
                start(open(clean));
            }
            try {
                TimeUnit.NANOSECONDS.timedWait(this, leftNanos);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new TransferException("The import was interrupted.", e);
            }
        }
        return true;
    }

    private synchronized boolean isDisconnected() {
        return watch != null && !watch.isConnected();
    }

    /** Returns the keys that programs have changed. If there are none, the probe with this revision has passed. */
    private synchronized String pass(String revision) {
        if (!foreign.named().isEmpty()) {
            return String.join(", ", foreign.named());
        } else if (failure != null) {
            throw explained(failure);
        } else if (number(revision) <= number(clean)) {
            passed = number(revision);
        }
        return "";
    }

    private RuntimeException explained(RuntimeException failure) {
        if (failure instanceof PositionLostException) {
            return cannotTell("the log of Varve no longer has all writes since the last check", failure);
        } else if (failure instanceof RefusedException refusal && refusal.status() == Move.FORBIDDEN) {
            return cannotTell("this user lacks the right to read all keys", failure);
        }
        return failure;
    }

    private TransferException cannotTell(String why, Throwable cause) {
        return move.impasse(CANNOT_TELL + why + ". If no program writes its keys in Varve, add --overwrite.", cause);
    }

    // ---- The watch ----

    private Watch open(@Nullable String after) {
        try {
            return target.request(server -> server.watchWithSizes(new byte[0], after));
        } catch (RefusedException e) {
            throw explained(e);
        }
    }

    private synchronized void start(Watch opened) {
        watch = opened;
        Thread.ofPlatform().name("varve-other-writers").daemon().start(() -> read(opened));
    }

    private void read(Watch from) {
        RuntimeException end = new TransferException("The watch of Varve's changes has failed.");
        try {
            for (Changes write = from.next(); write != null; write = from.next()) {
                examine(from, write);
            }
        } catch (RuntimeException e) {
            end = e;
        } finally {
            fail(from, end);
        }
    }

    private synchronized void examine(Watch from, Changes write) {
        if (!from.equals(watch)) {
            return;
        }
        foreign.add(write.changes(), from.collections());
        if (foreign.named().isEmpty()) {
            clean = write.revision();
            announced = foreign.announced();
        }
        for (Change change : write.changes()) {
            if (change instanceof Change.Put put && Arrays.equals(put.key(), probe)) {
                String value = new String(put.value(), ISO_8859_1);
                if (value.startsWith(run)) {
                    seenProbes = Math.max(seenProbes, Long.parseLong(value, run.length(), value.indexOf(' '), 10));
                }
            }
        }
        notifyAll();
    }

    private synchronized void fail(Watch from, RuntimeException cause) {
        if (from.equals(watch)) {
            failure = cause;
            notifyAll();
        }
    }

    @Override
    public synchronized void close() {
        if (watch != null) {
            watch.close();
            watch = null;
        }
    }
}
