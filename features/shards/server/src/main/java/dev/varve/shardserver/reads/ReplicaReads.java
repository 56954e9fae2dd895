package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.Replica;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.RangeSet;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.sharding.catalogue.KnownGaps;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.Outage;
import dev.varve.sharding.protocol.Setback;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.shardserver.reads.ShardSnapshot.Use;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.LongConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the task of a read can ask of the shards: the answer of one replica, and locks. Each method waits, and fails
 * with a {@link ServiceException}. Thread-safe.
 */
final class ReplicaReads {

    /** Stands for the floor of a read whose answer has no revision. A raise would cost it a write in each shard. */
    static final long NO_RAISE = -1;

    /** Writes wait for the locks of a read, so a replica that is slower than this loses them. */
    private static final long LOCKED_MILLIS_MAX = 2000;

    /** A handler or a lock ends by itself at the deadline, and then has so long to say why. */
    private static final long GRACE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final ShardReads reads;

    private static final class Split extends Retries.MayPass {
        private static final long serialVersionUID = 1L;
    }

    ReplicaReads(ShardReads reads) {
        this.reads = reads;
    }

    /** Returns whether a question has failed because its keys lie in several shards by now. */
    static boolean isSplit(ServiceException failure) {
        return failure.getCause() instanceof Split;
    }

    /** Returns whether a question has failed because no message can carry it. */
    static boolean isUnsendable(ServiceException failure) {
        return failure.getCause() instanceof UnsupportedOperationException;
    }

    // ---- Replicas ----

    /** Asks this node's replica if that serves, and otherwise the others. */
    <A> A ask(Caller caller, ReadTerms terms, ShardQuestion<A> question) {
        return inShard(terms, question, shard -> {
            Replica own = reads.serving(shard, terms.consistency());
            if (own == null) {
                Peers.Answered<BodyReader> answer = send(caller, terms, question, ReadCodec.FREE_BYTES, shard);
                return question.reader().apply(answer.value(), new ShardQuestion.Origin(shard, answer.node()));
            }
            CompletableFuture<A> result = new CompletableFuture<>();
            ReplicaRequest request = new ReplicaRequest(reads, own, caller.tenant(), 0);
            var _ = request.answer.whenComplete((_, failure) -> result.completeExceptionally(failure));
            request.take(() -> question.handler()
                    .accept(new RoutedReading(reads, caller, terms, own, request, null), result::complete));
            return await(result, terms, late -> {
                if (late instanceof ShardSnapshot snapshot) {
                    snapshot.close();
                }
            });
        });
    }

    /** Asks each shard about its part of some ranges, side by side. The results are in the order of the keys. */
    <A> List<A> askEach(
            Caller caller,
            ReadTerms terms,
            List<KeyRange> ranges,
            Function<List<KeyRange>, ShardQuestion<A>> question) {
        Retries retries = new Retries(reads, terms);
        while (true) {
            try {
                return reads.tasks.inParallel(reads.cut(ranges), own -> ask(caller, terms, question.apply(own)));
            } catch (StoreException | ServiceException e) {
                retries.pauseOrThrow(e);
            }
        }
    }

    /** Returns the result of any replica, whose values have at most the granted size. */
    BodyReader ask(Caller caller, ReadTerms terms, KeyQuestion question, int grantedBytes) {
        return inShard(
                terms,
                question,
                shard -> send(caller, terms, question, grantedBytes, shard).value());
    }

    /** Sends a question once, if another node is known to lead its shard. Unlike the other methods it never waits. */
    CompletableFuture<byte[]> sendToLeader(Caller caller, ReadTerms terms, KeyQuestion question, int grantedBytes) {
        Peers peers = reads.shards.host().peers();
        int shard = reads.shards.map().shardWith(question.homeKey()).id();
        String leader = reads.shards.router().leader(shard);
        if (leader == null || leader.equals(peers.node())) {
            return CompletableFuture.failedFuture(outage(shard));
        }
        try {
            byte[] body = encode(caller, terms, question, grantedBytes);
            return peers.send(
                    leader, shard, ReadCodec.READ, () -> body, caller.tenant(), peers.at(terms.deadlineNanos()));
        } catch (ServiceException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    /** Sends a question once, to a replica that has answered an earlier one. It never waits either. */
    <A> CompletableFuture<A> sendTo(
            ShardQuestion.Origin to, Caller caller, ReadTerms terms, ShardQuestion<A> question) {
        Peers peers = reads.shards.host().peers();
        byte[] body = encode(caller, terms, question, ReadCodec.FREE_BYTES);
        return peers.send(
                        to.node(),
                        to.shard(),
                        ReadCodec.READ,
                        () -> body,
                        caller.tenant(),
                        peers.at(terms.deadlineNanos()))
                .thenApply(answer ->
                        question.reader().apply(ReadCodec.answer(answer).result(), to));
    }

    /** Repeats an attempt on the shard of a question. Each one looks at the map again. */
    private <A> A inShard(ReadTerms terms, Question question, IntFunction<A> attempt) {
        Retries retries = new Retries(reads, terms, Retries.MARGIN_MILLIS);
        while (true) {
            Descriptor shard = reads.shards.map().shardWith(question.homeKey()).descriptor();
            if (reads.shards.gaps().contain(question.homeKey())) {
                throw ServiceException.of(KnownGaps.failure());
            } else if (!question.liesIn(shard)) {
                throw new ServiceException(
                        ServiceException.Kind.BLOCKED, "a shard has been split; try again", new Split());
            }
            try {
                return attempt.apply(shard.id());
            } catch (StoreException | ServiceException e) {
                ServiceException failure = ServiceException.ofFuture(e);
                boolean isOutage = failure.kind() == ServiceException.Kind.NO_LEADER && lacksLeader(shard.id());
                retries.pauseOrThrow(isOutage ? outage(shard.id()) : failure);
            }
        }
    }

    /** Asks each replica once, until one answers. Then it waits for the users that this replica has seen. */
    private Peers.Answered<BodyReader> send(
            Caller caller, ReadTerms terms, Question question, int grantedBytes, int shard) {
        Peers peers = reads.shards.host().peers();
        Deadline deadline = peers.at(terms.deadlineNanos());
        boolean endsEarly = lacksLeader(shard) && deadline.leftMillis() > Retries.MARGIN_MILLIS;
        Peers.Answered<byte[]> given = peers.anyReplica(
                shard,
                ReadCodec.READ,
                () -> encode(caller, terms, question, grantedBytes),
                endsEarly ? deadline.minus(Retries.MARGIN_MILLIS) : deadline);
        ReadCodec.Answer answer = ReadCodec.answer(given.value());
        reads.shards.router().answered(answer.revision());
        peers.awaitUsers(answer.usersRevision(), deadline);
        return new Peers.Answered<>(given.node(), answer.result());
    }

    private byte[] encode(Caller caller, ReadTerms terms, Question question, int grantedBytes) {
        BodyWriter out = ReadCodec.head(caller.current().sender(), terms, reads.nanos(), grantedBytes);
        byte[] bytes = question.write(out) ? out.bytes() : null;
        if (bytes == null || bytes.length > ReadCodec.QUESTION_BYTES_MAX) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "the user's rights cut the range into too many parts",
                    new UnsupportedOperationException());
        }
        return bytes;
    }

    private boolean lacksLeader(int shard) {
        return reads.shards.router().leader(shard) == null;
    }

    private static ServiceException outage(int shard) {
        return new ServiceException(ServiceException.Kind.NO_LEADER, Outage.of(shard));
    }

    // ---- Locks ----

    /**
     * Opens snapshots that show some ranges at one moment. One shard needs no lock for that, unless a prepared row has
     * one of the keys.
     *
     * @param shards the ranges of each shard; at least one
     * @param floor each shard is raised to this revision first, and locked ones to a common one; or {@link #NO_RAISE}
     * @return a commit revision up to which the snapshots have all writes of the ranges, unless they were not raised
     */
    long openAtOneMoment(
            Caller caller,
            ReadTerms terms,
            List<List<KeyRange>> shards,
            Use use,
            long floor,
            ShardSnapshots snapshots) {
        if (shards.size() == 1) {
            var question = ShardQuestion.snapshot(
                    reads, caller.tenant(), shards.getFirst(), use, ShardQuestion.UNLOCKED, Math.max(0, floor), 0);
            ShardSnapshot unlocked = ask(caller, terms, question);
            if (!unlocked.metPrepared()) {
                return snapshots.add(unlocked).revision();
            }
            unlocked.close();
        }
        List<KeyRange> ranges =
                new RangeSet(shards.stream().flatMap(List::stream).toList()).ranges();
        try (LockSet locks = lock(caller.tenant(), terms, List.of(), ranges)) {
            long revision = locks.shards().stream()
                    .mapToLong(ShardReply.Locked::revision)
                    .reduce(floor, Math::max);
            openAndConfirm(
                    caller,
                    terms,
                    locks,
                    shard -> ShardReads.clip(ranges, shard),
                    use,
                    floor == NO_RAISE ? 0 : revision,
                    snapshots);
            return revision;
        }
    }

    /** Locks keys and ranges, for at most two seconds. The caller must close the result. */
    LockSet lock(Tenant tenant, ReadTerms terms, List<byte[]> keys, List<KeyRange> ranges) {
        CompletableFuture<LockSet> result = new CompletableFuture<>();
        reads.locks().lock(tenant, keys, ranges, terms.deadlineNanos(), (locks, failure) -> {
            if (locks == null) {
                result.completeExceptionally(requireNonNull(failure));
            } else {
                locks.closeAfter(LOCKED_MILLIS_MAX);
                result.complete(locks);
            }
        });
        try {
            return await(result, terms, LockSet::close);
        } catch (ServiceException e) {
            throw e.kind() == ServiceException.Kind.OVERLOADED ? outageOr(e, keys, ranges) : e;
        }
    }

    /** Locks report each setback as an overload, also that a shard has no leader. */
    private ServiceException outageOr(ServiceException failure, List<byte[]> keys, List<KeyRange> ranges) {
        if (reads.shards.gaps().containAny(keys, ranges)) {
            return ServiceException.of(KnownGaps.failure());
        }
        ShardMap map = reads.shards.map();
        return Stream.concat(
                        keys.stream().map(map::shardWith), ranges.stream().flatMap(each -> map.shardsIn(each).stream()))
                .map(ShardMap.Shard::id)
                .distinct()
                .filter(this::lacksLeader)
                .findFirst()
                .map(ReplicaReads::outage)
                .orElse(failure);
    }

    /**
     * Opens a snapshot in each of some locked shards, and then confirms all locks, which ends them. So the snapshots
     * show the locked keys at one moment. All judge deadlines by the latest time of any shard: a shard that may have a
     * deadline before that logs this time, and gets another snapshot.
     *
     * @param rangesOf returns the ranges for the snapshot of a shard; none if the shard needs no snapshot
     * @param floor each shard with a snapshot is raised to this revision first
     */
    void openAndConfirm(
            Caller caller,
            ReadTerms terms,
            LockSet locks,
            Function<Descriptor, List<KeyRange>> rangesOf,
            Use use,
            long floor,
            ShardSnapshots snapshots) {
        long deadlineNanos = reads.nanos() + TimeUnit.MILLISECONDS.toNanos(LOCKED_MILLIS_MAX);
        ReadTerms brief = new ReadTerms(Consistency.LINEARIZABLE, terms.least(), null, deadlineNanos);
        LongConsumer open = passedMicros -> {
            List<ShardQuestion<ShardSnapshot>> questions = new ArrayList<>();
            for (ShardReply.Locked shard : locks.shards()) {
                List<KeyRange> own = rangesOf.apply(shard.descriptor());
                if (!own.isEmpty() && (passedMicros == 0 || shard.dueMicros() <= passedMicros)) {
                    questions.add(ShardQuestion.snapshot(
                            reads, caller.tenant(), own, use, shard.revision(), floor, passedMicros));
                }
            }
            var _ = reads.tasks.inParallel(questions, question -> snapshots.add(ask(caller, brief, question)));
        };
        open.accept(0);
        // A later lock may show a write that has followed an expiry under an earlier one. The snapshots know that time.
        long micros =
                snapshots.all().stream().mapToLong(ShardSnapshot::openedMicros).reduce(locks.latestMicros(), Math::max);
        if (locks.shards().size() > 1 && locks.lags(micros)) {
            awaitStep(locks, done -> locks.passTime(micros, done));
            open.accept(micros);
        }
        awaitStep(locks, locks::confirm);
    }

    /** Takes a step of some locks, and waits for its end. */
    private static void awaitStep(LockSet locks, Consumer<Consumer<@Nullable Setback>> step) {
        try {
            Tasks.await(done -> step.accept(setback -> done.accept(setback == null ? null : setback.failure())));
        } catch (StoreException e) {
            throw afterSetback(ServiceException.ofFuture(e), locks);
        }
    }

    /** Returns a failure as one that may pass if the locks have had a setback that is not final. */
    private static ServiceException afterSetback(ServiceException failure, LockSet locks) {
        Setback setback = locks.setback();
        return setback == null || setback.isFinal() ? failure : Retries.passing(failure);
    }

    /** @param discard frees a result that comes too late */
    private <T> T await(CompletableFuture<T> result, ReadTerms terms, Consumer<T> discard) {
        if (!reads.at(terms.deadlineNanos() + GRACE_NANOS).await(result)) {
            var _ = result.thenAccept(discard);
            throw new ServiceException(ServiceException.Kind.NOT_READY, "a shard has not answered in time; try again");
        }
        try {
            return result.join();
        } catch (CompletionException e) {
            throw ServiceException.ofFuture(e);
        }
    }
}
