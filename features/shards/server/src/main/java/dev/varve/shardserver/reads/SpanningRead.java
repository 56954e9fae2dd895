package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.RangeSet;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.ScanLimit;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.service.Caller;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.SpanningKeys;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.TwoRounds;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.protocol.TwoRounds.Shown;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs steps of a read on keys of any shards, as of one moment and with the users that the shards knew by then. It
 * first tries {@linkplain #withoutLocks without locks}. If that fails, this step and all later ones run
 * {@linkplain #underLocks under locks}. One thread at a time.
 *
 * <p>The rounds cannot serve a step that scans, or that uses a key which it has not named, a large value which it has
 * not announced, a hash whose fields have deadlines, or rows for which no local replica has the same head.
 */
final class SpanningRead implements SpanningKeys.Steps {

    /** The rounds hold memory, so they do not wait long for a shard. A read that waits for locks holds none. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(2);

    /** The rounds get so much longer for each key, which may have to be read from disk. */
    private static final long KEY_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    /** The memory of a key besides its bytes: its objects, and a short value. */
    private static final int KEY_OBJECT_BYTES = 160;

    private static final int SHORT_BYTES = 64;

    /** The values of one answer in round one may have this size. */
    private static final int ANSWER_BYTES_MAX = 4 << 20;

    private final Reading reading;
    private final ShardReads reads;
    private final Caller caller;
    private final ReadPool pool;
    private final List<byte[]> named;

    /** The keys at which steps have stopped. */
    private final List<byte[]> met = new ArrayList<>(0);

    /** The ranges at which steps have stopped, and how often they have. */
    private final List<KeyRange> scanned = new ArrayList<>(0);

    private int scanStops;

    /** Null once the read takes locks. */
    private FetchedKeys.@Nullable Names names;

    private @Nullable SpanningKeys keys;

    /** See {@link Reading#span}. */
    SpanningRead(
            ShardReads reads,
            Reading reading,
            List<Operation> operations,
            List<byte[]> named,
            boolean needsLocks,
            byte @Nullable [] met) {
        this.reading = reading;
        this.reads = reads;
        this.caller = reading.caller;
        this.pool = reads.waiting.within(Operation.shareOf(operations));
        this.named = named;
        meet(met);
        FetchedKeys.Names all = needsLocks || named.isEmpty() ? null : new FetchedKeys.Names(operations);
        // A read with too many keys for locks is always refused, and not only when it meets a write.
        this.names = all != null && all.lockBytes <= reads.lockMemory().bytesMax() ? all : null;
    }

    @Override
    public SpanningKeys keys() {
        return requireNonNull(keys, "a step runs");
    }

    @Override
    public void run(ReadPool.Step step) {
        FetchedKeys.Names wanted = names;
        if (wanted == null) {
            reading.waitsFor(ReadRequest.Wait.LOCK);
        }
        reads.onTask(caller, reading, () -> wanted == null ? underLocks(step) : withoutLocks(step, wanted));
    }

    /** Fetches the named keys in {@link TwoRounds}. Any failure, or a step that needs more, leads to the locks. */
    private Runnable withoutLocks(ReadPool.Step step, FetchedKeys.Names wanted) {
        long bytes = wanted.wanted.stream()
                .mapToLong(key -> KEY_OBJECT_BYTES + SHORT_BYTES + key.key().length)
                .sum();
        Runnable free = tryHold(bytes);
        if (free != null) {
            Rounds rounds = new Rounds(wanted.wanted.size());
            try {
                var found = TwoRounds.read(wanted.wanted, rounds)
                        .exceptionally(_ -> Optional.empty())
                        .join();
                if (found.isPresent()) {
                    return apply(step, new FetchedKeys(wanted, found.get()));
                }
            } catch (FetchedKeys.NeedsLocks stop) {
                meet(stop);
            } finally {
                rounds.dropValues();
                free.run();
            }
        }
        names = null;
        return () -> run(step);
    }

    /**
     * Locks the keys, opens snapshots, and lets each leader confirm and end its lock. Only then does the step run, so
     * writers never wait for a client's script. If the step meets a further key or range, all that is repeated with
     * more locks.
     */
    private Runnable underLocks(ReadPool.Step step) {
        Retries retries = new Retries(reads, reading.terms);
        while (true) {
            retries.requireTime();
            List<KeyRange> ranges = new RangeSet(Stream.concat(scanned.stream(), shardsToLock().stream())
                            .toList())
                    .ranges();
            List<byte[]> single = Stream.concat(named.stream(), met.stream()).toList();
            try (LockSet locks = reads.replicas.lock(caller.tenant(), reading.terms, single, ranges);
                    ShardSnapshots snapshots = new ShardSnapshots(reads)) {
                Runnable free = tryHold(locks.sizeBytes());
                if (free == null) {
                    throw Retries.passing(new ServiceException(
                            ServiceException.Kind.OVERLOADED, "this node lacks memory for the keys"));
                }
                try {
                    List<KeyRange> cut = locks.shards().stream()
                            .flatMap(shard -> ShardReads.clip(ranges, shard.descriptor()).stream())
                            .toList();
                    Supplier<LockedKeys> shown =
                            () -> new LockedKeys(locks.keys(), locks.shown(), cut, snapshots, lockedMicros(locks));
                    reads.replicas.openAndConfirm(
                            caller,
                            reading.terms,
                            locks,
                            shown.get()::rangesToOpen,
                            ShardSnapshot.Use.READ,
                            0,
                            snapshots);
                    locks.shards().forEach(shard -> reads.shards.router().answered(shard.revision()));
                    // The shards may have seen a change of rights before this node has.
                    reads.shards.host().peers().awaitUsers(locks.revision(), reads.at(reading.terms.deadlineNanos()));
                    return apply(step, shown.get());
                } finally {
                    free.run();
                }
            } catch (FetchedKeys.NeedsLocks stop) {
                meet(stop);
            } catch (StoreException | ServiceException e) {
                ServiceException failure = ServiceException.ofFuture(e);
                boolean hasExpired = failure.kind() == ServiceException.Kind.SNAPSHOT_EXPIRED;
                retries.pauseOrThrow(hasExpired ? Retries.passing(failure) : failure);
            }
        }
    }

    /** The locks end before the step runs. A leader of version 0.6.0 reports no time, and this node's is taken. */
    private ToLongFunction<byte[]> lockedMicros(LockSet locks) {
        List<ShardReply.Locked> shards = locks.shards();
        long ownMicros = reading.replica.timeMicros();
        return key -> shards.stream()
                .filter(shard -> shard.descriptor().has(key) && shard.timeMicros() != 0)
                .mapToLong(ShardReply.Locked::timeMicros)
                .findFirst()
                .orElse(ownMicros);
    }

    /** Runs a step on a thread that may wait for the disk and for other nodes. Returns the next step. */
    private Runnable apply(ReadPool.Step step, StoredKeys shown) {
        return reads.await(pool, caller, reading.terms, () -> {
            try (GatheredKeys all = new GatheredKeys(reads, shown)) {
                keys = all;
                reading.requireTime();
                return requireNonNull(step.run());
            } finally {
                keys = null;
            }
        });
    }

    private @Nullable Runnable tryHold(long bytes) {
        return bytes <= ReadCodec.FREE_BYTES ? () -> {} : reads.tryHold(caller.tenant(), bytes);
    }

    private void meet(FetchedKeys.NeedsLocks stop) {
        meet(stop.key);
        if (!stop.ranges.isEmpty()) {
            scanned.addAll(
                    scanStops++ < ScanLimit.EXACT_CLAIMS_MAX
                            ? stop.ranges
                            : ReadableRanges.of(caller.current().user(), KeyRange.all()));
        }
    }

    /** Notes the key at which a step has stopped, unless it is null or was named. */
    private void meet(byte @Nullable [] key) {
        if (key != null && named.stream().noneMatch(each -> Arrays.equals(each, key))) {
            met.add(key);
        }
    }

    /**
     * Returns the ranges to lock besides the single keys, as far as the user may read: after two keys that were not
     * named their shards, and after three all shards. So such keys repeat a script at most three times. A shard that is
     * down is left out, since it must not fail a read that may never need it.
     */
    private List<KeyRange> shardsToLock() {
        if (met.size() < 2) {
            return List.of();
        }
        return reads.cut(ReadableRanges.of(caller.current().user(), KeyRange.all())).stream()
                .filter(own -> {
                    int shard = reads.shards
                            .map()
                            .shardWith(Descriptor.start(own.getFirst()))
                            .id();
                    // This also asks for an unknown leader, in time for the next repetition.
                    boolean hasLeader = reads.shards.router().leader(shard) != null;
                    return (met.size() > 2 && hasLeader) || met.stream().anyMatch(ShardReads.hull(own)::contains);
                })
                .flatMap(List::stream)
                .toList();
    }

    /** Takes the questions of the rounds to the replicas, each on a task. It never waits for memory. Thread-safe. */
    private final class Rounds implements TwoRounds.Replicas {
        private final int keyCount;
        private final ReadTerms terms;
        private final Queue<Runnable> heldValues = new ConcurrentLinkedQueue<>();

        /** The rounds leave half of the time to the locks. */
        Rounds(int keyCount) {
            long now = reads.nanos();
            long nanos = Math.min((reading.terms.deadlineNanos() - now) / 2, PATIENCE_NANOS + KEY_NANOS * keyCount);
            this.keyCount = keyCount;
            this.terms = new ReadTerms(Consistency.LINEARIZABLE, null, null, now + nanos);
        }

        @Override
        public int shardOf(byte[] key) {
            return reads.shards.map().shardWith(key).id();
        }

        /** Asks for short values first. If they are longer, it takes their memory, and asks once more. */
        @Override
        public CompletableFuture<Optional<Shown>> show(List<Wanted> own) {
            return start(Optional.empty(), () -> {
                int freeBytes = own.size() * Math.max(SHORT_BYTES, ReadCodec.FREE_BYTES / keyCount);
                Shown shown = reads.replicas.ask(caller, terms, ShardQuestion.roundOne(own, freeBytes, false));
                if (shown.keys().isEmpty() && shown.valueBytes() > ANSWER_BYTES_MAX) {
                    throw new ServiceException(
                            ServiceException.Kind.TOO_LARGE, "the values do not fit into one answer");
                } else if (shown.keys().isEmpty()) {
                    int bytes = (int) (shown.valueBytes() + shown.valueBytes() / 8); // They may grow meanwhile.
                    heldValues.add(reads.hold(caller.tenant(), bytes));
                    shown = reads.replicas.ask(caller, terms, ShardQuestion.roundOne(own, bytes, false));
                }
                return shown.keys().isEmpty() ? Optional.empty() : Optional.of(shown);
            });
        }

        @Override
        public CompletableFuture<Boolean> isUnchanged(List<byte[]> own, Mark mark) {
            return start(false, () -> reads.replicas.ask(caller, terms, ShardQuestion.roundTwo(own, mark)));
        }

        private <T> CompletableFuture<T> start(T ifSplit, Supplier<T> question) {
            return reads.tasks.start(caller.tenant(), () -> {
                try {
                    return question.get();
                } catch (ServiceException e) {
                    if (ReplicaReads.isSplit(e)) {
                        return ifSplit;
                    }
                    throw e;
                }
            });
        }

        @Override
        public void dropValues() {
            for (Runnable free = heldValues.poll(); free != null; free = heldValues.poll()) {
                free.run();
            }
        }
    }
}
