package dev.varve.service.waits;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.PreparedKeys;
import dev.varve.commands.sharing.Tenant;
import dev.varve.redis.Arguments;
import dev.varve.redis.Demand;
import dev.varve.redis.RedisCommands;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.service.LocalKeys;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.ReplicaCalls;
import dev.varve.service.feeds.ShardLogs;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the keys of blocked commands have something for them. It reads a replica on this node within the
 * call. Any other one gets the commands, and answers later: {@code docs/formats/raft-messages.md}. Used on the
 * follower's thread, and by the handler of these questions.
 */
final class KeyLooks {

    private static final int NO_TYPE = 0xff;
    private static final byte[] NO_KEY = {};

    /** Keys of a shard, and the revision that its replica must have. */
    record Place(int shard, KeyRange keys, long revision) {

        static final Place ROOT = new Place(Descriptor.ROOT, KeyRange.all(), 0);
    }

    /**
     * The result of a look.
     *
     * @param type that of the key, if one was asked for and exists
     * @param elements its {@link Demand#elements}
     * @param ready the indexes of the commands that must be tried
     */
    record Sight(@Nullable KeyType type, long elements, BitSet ready) {

        boolean isReady(int index) {
            return ready.get(index);
        }
    }

    /** Receives a sight or a failure on the follower's thread. With neither, the look should be repeated soon. */
    interface Outcome {
        void ended(@Nullable Sight sight, @Nullable ServiceException failure);
    }

    /**
     * @param key has no bytes in a look for a whole command, which must not miss a prepared write
     * @param first whether the commands {@linkplain Demand#begin begin} with this look
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Question(Tenant tenant, long revision, byte[] key, List<Demand> demands, boolean first) {

        List<byte[]> keys() {
            return demands.stream().flatMap(demand -> demand.keys().stream()).toList();
        }
    }

    private final ShardLogs logs;
    private final LocalKeys keys;
    private final Executor follower;

    KeyLooks(ShardLogs logs, LocalKeys keys, Executor follower) {
        this.logs = logs;
        this.keys = keys;
        this.follower = follower;
        logs.calls().handle(ReplicaCalls.LOOK, this::answer);
    }

    /** Looks at a key, and whether some commands are {@linkplain Demand#isReady ready}. */
    void atKey(Place place, Tenant tenant, byte[] key, List<Demand> demands, Outcome outcome) {
        look(place, new Question(tenant, place.revision, key, demands, false), outcome);
    }

    /** Looks whether a command must be tried, in each place of its keys. That is the command with the index 0. */
    void atDemand(Collection<Place> places, Tenant tenant, Demand demand, boolean first, Outcome outcome) {
        Outcome all = places.size() == 1 ? outcome : new Joint(places.size(), outcome);
        for (Place place : places) {
            Demand part = demand.within(place.keys);
            look(place, new Question(tenant, place.revision, NO_KEY, List.of(part), first), (sight, failure) -> {
                if (sight != null && first) {
                    demand.resolve(place.keys, part.arguments());
                }
                all.ended(sight, failure);
            });
        }
    }

    /** Joins the looks for one command. */
    private static final class Joint implements Outcome {

        private final Outcome outcome;
        private final BitSet ready = new BitSet();
        private int open;
        private boolean incomplete;
        private @Nullable ServiceException failed;

        Joint(int looks, Outcome outcome) {
            this.open = looks;
            this.outcome = outcome;
        }

        @Override
        public void ended(@Nullable Sight sight, @Nullable ServiceException failure) {
            if (sight == null) {
                incomplete = true;
                failed = failure == null ? failed : failure;
            } else {
                ready.or(sight.ready);
            }
            if (--open == 0) {
                outcome.ended(incomplete ? null : new Sight(null, 0, ready), failed);
            }
        }
    }

    private void look(Place place, Question question, Outcome outcome) {
        Sight sight = null;
        try {
            Replica replica = logs.replica(place.shard);
            if (replica != null && (place.shard == Descriptor.ROOT || isReady((ShardReplica) replica, question))) {
                sight = read(replica, question);
            } else {
                ask(place, question, outcome);
                return;
            }
        } catch (RuntimeException e) {
            ServiceException failure = ServiceException.ofRead(e);
            if (!logs.isSharded() || failure.kind() == ServiceException.Kind.DEFECT) {
                outcome.ended(null, failure);
                return;
            } else if (place.shard != Descriptor.ROOT) {
                ask(place, question, outcome);
                return;
            }
        }
        outcome.ended(sight, null);
    }

    /** Returns whether a replica can answer without a wait. */
    private static boolean isReady(ShardReplica replica, Question question) {
        return replica.isServing()
                && replica.store().revision() >= question.revision
                && prepared(replica, question).isEmpty();
    }

    private static List<byte[]> prepared(ShardReplica replica, Question question) {
        if (question.key.length > 0) {
            return List.of();
        }
        PreparedKeys prepared = replica.shardView().prepared();
        long before = replica.store().revision();
        return question.keys().stream()
                .filter(key -> prepared.mayHave(key, before))
                .toList();
    }

    /** Returns null if a split has taken a key away. */
    private @Nullable Sight read(Replica replica, Question question) {
        return keys.look(replica, view -> hasKeys(replica, question) ? read(view, question) : null);
    }

    private static boolean hasKeys(Replica replica, Question question) {
        Descriptor shard =
                replica instanceof ShardReplica hosted ? hosted.shardView().descriptor() : Descriptor.UNSHARDED;
        return !shard.isSharded()
                || ((question.key.length == 0 || shard.has(question.key))
                        && question.keys().stream().allMatch(shard::has));
    }

    private static Sight read(KeyView view, Question question) {
        BitSet ready = new BitSet(0);
        for (int i = 0; i < question.demands.size(); i++) {
            Demand demand = question.demands.get(i);
            ready.set(i, question.first ? demand.begin(view) : demand.isReady(view));
        }
        return question.key.length == 0
                ? new Sight(null, 0, ready)
                : new Sight(view.type(question.key), Demand.elements(view, question.key), ready);
    }

    // ---- Asking a replica that may have to wait ----

    private void ask(Place place, Question question, Outcome outcome) {
        BodyWriter out = new BodyWriter(256).text(question.tenant.user()).i64(question.tenant.connection());
        out.i64(question.revision).longBytes(question.key).u8(question.first ? 1 : 0);
        out.i32(question.demands.size());
        question.demands.forEach(demand -> write(out, demand.arguments()));
        byte[] body = out.bytes();
        ReplicaCalls calls = logs.calls();
        calls.reserve(
                question.tenant,
                2L * body.length,
                memory -> calls.ask(place.shard, ReplicaCalls.LOOK, body, result -> {
                    memory.run();
                    byte[] answer = result.answer();
                    follower.execute(() -> outcome.ended(answer == null ? null : decode(answer, question), null));
                }));
    }

    private static void write(BodyWriter out, Arguments arguments) {
        ByteBuffer encoded = ByteBuffer.allocate(arguments.encodedBytes());
        arguments.encode(encoded);
        out.longBytes(encoded.array());
    }

    private static Sight decode(byte[] answer, Question question) {
        BodyReader in = new BodyReader(answer);
        Sight sight = new Sight(KeyType.of(in.u8()), in.i64(), BitSet.valueOf(in.longBytes()));
        if (question.first) {
            question.demands.forEach(demand -> demand.resolve(KeyRange.all(), Arguments.decode(in.longSlice())));
        }
        return sight;
    }

    private void answer(ShardReplica replica, BodyReader in, ReplicaCalls.Reply reply) {
        Tenant tenant = new Tenant(in.text(), in.i64());
        long revision = in.i64();
        byte[] key = in.longBytes();
        boolean first = in.u8() != 0;
        List<Demand> demands = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            Arguments arguments = Arguments.decode(in.longSlice());
            demands.add(Objects.requireNonNull(
                    Demand.of(Objects.requireNonNull(RedisCommands.find(arguments.bytes(0))), arguments)));
        }
        Question question = new Question(tenant, revision, key, demands, first);
        if (!replica.isServing()) {
            reply.refuse();
            return;
        }
        replica.awaitRevision(revision, logs.nanos() + ReplicaCalls.WAIT_NANOS_MAX / 2, failure -> {
            if (failure == null) {
                onPool(question, reply, () -> awaitPrepared(replica, question, reply));
            } else {
                reply.refuse();
            }
        });
    }

    private void onPool(Question question, ReplicaCalls.Reply reply, Runnable step) {
        if (!logs.pool().begin(question.tenant, () -> reply.guard(step))) {
            reply.refuse();
        }
    }

    /** Answers when the writes are finished that have prepared a key by now. */
    private void awaitPrepared(ShardReplica replica, Question question, ReplicaCalls.Reply reply) {
        List<byte[]> prepared = prepared(replica, question);
        if (prepared.isEmpty()) {
            answer(replica, question, reply);
            return;
        }
        AtomicInteger open = new AtomicInteger(prepared.size());
        AtomicBoolean ended = new AtomicBoolean();
        Runnable finished = () -> {
            if (open.decrementAndGet() == 0 && !ended.getAndSet(true)) {
                onPool(question, reply, () -> answer(replica, question, reply));
            }
        };
        List<Runnable> waits = prepared.stream()
                .map(key -> replica.shardView().prepared().await(KeyRange.closed(key, key), finished))
                .toList();
        logs.later(
                () -> {
                    if (!ended.getAndSet(true)) {
                        waits.forEach(Runnable::run);
                        reply.refuse();
                    }
                },
                TimeUnit.NANOSECONDS.toMillis(ReplicaCalls.WAIT_NANOS_MAX));
    }

    private void answer(ShardReplica replica, Question question, ReplicaCalls.Reply reply) {
        Sight sight = read(replica, question);
        if (sight == null) {
            reply.refuse();
            return;
        }
        BodyWriter out = new BodyWriter(64).u8(sight.type == null ? NO_TYPE : sight.type.number());
        out.i64(sight.elements).longBytes(sight.ready.toByteArray());
        if (question.first) {
            question.demands.forEach(demand -> write(out, demand.arguments()));
        }
        reply.answer(out.bytes());
    }
}
