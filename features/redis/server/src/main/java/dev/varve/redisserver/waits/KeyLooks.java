package dev.varve.redisserver.waits;

import static java.util.Objects.requireNonNull;

import dev.varve.redis.Arguments;
import dev.varve.redis.Demand;
import dev.varve.redis.RedisCommands;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.LocalKeys;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.Refusal;
import dev.varve.service.feeds.RemoteRanges;
import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the keys of blocked commands have something for them. It reads a replica on this node within the
 * call. Any other one gets the commands, and answers later: {@code docs/formats/raft-messages.md}. Used on the
 * follower's thread, and by the handler of these questions.
 */
final class KeyLooks {

    static final FeedRpc<Question, Sight> LOOK = FeedRpc.of(
            MessageIds.FEED_LOOK,
            Codec.ofFields(Question::write, Question::read),
            Codec.ofFields(Sight::write, Sight::read));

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
     * @param begun the commands with ids in place of {@code $}, after a first look
     */
    record Sight(@Nullable KeyType type, long elements, BitSet ready, List<Arguments> begun) {

        boolean isReady(int index) {
            return ready.get(index);
        }

        private static BodyWriter write(BodyWriter out, Sight sight) {
            out.u8(sight.type == null ? NO_TYPE : sight.type.number()).i64(sight.elements);
            return writeAll(out.longBytes(sight.ready.toByteArray()), sight.begun);
        }

        private static Sight read(BodyReader in) {
            return new Sight(KeyType.of(in.u8()), in.i64(), BitSet.valueOf(in.longBytes()), readAll(in));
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
    record Question(Tenant tenant, long revision, byte[] key, boolean first, List<Demand> demands) {

        List<byte[]> keys() {
            return demands.stream().flatMap(demand -> demand.keys().stream()).toList();
        }

        /** Returns the keys whose prepared writes the look must wait for. */
        List<byte[]> awaitedKeys() {
            return key.length > 0 ? List.of() : keys();
        }

        List<Arguments> commands() {
            return demands.stream().map(Demand::arguments).toList();
        }

        private static BodyWriter write(BodyWriter out, Question question) {
            out.text(question.tenant.user()).i64(question.tenant.connection());
            out.i64(question.revision).longBytes(question.key).u8(question.first ? 1 : 0);
            return writeAll(out.i32(question.demands.size()), question.commands());
        }

        private static Question read(BodyReader in) {
            Question head =
                    new Question(new Tenant(in.text(), in.i64()), in.i64(), in.longBytes(), in.u8() != 0, List.of());
            var _ = in.i32(); // The commands end the message.
            return head.about(readAll(in));
        }

        /** Returns this question with new demands, which another thread may begin. */
        private Question about(List<Arguments> commands) {
            List<Demand> own = commands.stream()
                    .map(each -> requireNonNull(Demand.of(requireNonNull(RedisCommands.find(each.bytes(0))), each)))
                    .toList();
            return new Question(tenant, revision, key, first, own);
        }
    }

    private final NodeLogs logs;
    private final LocalKeys keys;
    private final Executor follower;

    KeyLooks(NodeLogs logs, LocalKeys keys, Executor follower) {
        this.logs = logs;
        this.keys = keys;
        this.follower = follower;
        NodeHost host = logs.served().host();
        if (host != null) {
            LOOK.serve(
                    host, (replica, asked) -> host.peers().tasks().start(asked.tenant, () -> answer(replica, asked)));
        }
    }

    /** Returns whether there are shards. Otherwise each look ends within its call, and is never repeated. */
    boolean mayBeRemote() {
        return logs.ranges() instanceof RemoteRanges;
    }

    /** Runs a quick task after a delay, if looks {@link #mayBeRemote}. */
    void later(Runnable task, long millis) {
        remote().later(task, millis);
    }

    private RemoteRanges remote() {
        if (logs.ranges() instanceof RemoteRanges remote) {
            return remote;
        }
        throw new Refusal();
    }

    /** Looks at a key, and whether some commands are {@linkplain Demand#isReady ready}. */
    void atKey(Place place, Tenant tenant, byte[] key, List<Demand> demands, Outcome outcome) {
        look(place, new Question(tenant, place.revision, key, false, demands), outcome);
    }

    /** Looks whether a command must be tried, in each place of its keys. That is the command with the index 0. */
    void atDemand(Collection<Place> places, Tenant tenant, Demand demand, boolean first, Outcome outcome) {
        Outcome all = places.size() == 1 ? outcome : new Joint(places.size(), outcome);
        for (Place place : places) {
            List<Demand> part = List.of(demand.within(place.keys));
            look(place, new Question(tenant, place.revision, NO_KEY, first, part), (sight, failure) -> {
                if (sight != null && first) {
                    demand.resolve(place.keys, sight.begun.getFirst());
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
                outcome.ended(incomplete ? null : new Sight(null, 0, ready, List.of()), failed);
            }
        }
    }

    private void look(Place place, Question question, Outcome outcome) {
        Sight sight = null;
        try {
            Replica replica = logs.ranges().replica(place.shard);
            if (replica != null
                    && (place.shard == Descriptor.ROOT
                            || remote().isSettled((ShardReplica) replica, question.revision, question.awaitedKeys()))) {
                sight = read(replica, question);
            } else {
                ask(place, question, outcome);
                return;
            }
        } catch (RuntimeException e) {
            ServiceException failure = ServiceException.ofRead(e);
            if (!mayBeRemote() || failure.kind() == ServiceException.Kind.DEFECT) {
                outcome.ended(null, failure);
                return;
            } else if (place.shard != Descriptor.ROOT) {
                ask(place, question, outcome);
                return;
            }
        }
        outcome.ended(sight, null);
    }

    /** Returns null if a split has taken a key away. */
    private @Nullable Sight read(Replica replica, Question question) {
        return keys.look(replica, view -> hasKeys(replica, question) ? read(view, question) : null);
    }

    private static boolean hasKeys(Replica replica, Question question) {
        Descriptor shard = replica.descriptor();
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
        List<Arguments> begun = question.first ? question.commands() : List.of();
        return question.key.length == 0
                ? new Sight(null, 0, ready, begun)
                : new Sight(view.type(question.key), Demand.elements(view, question.key), ready, begun);
    }

    // ---- Asking a replica that may have to wait ----

    private void ask(Place place, Question question, Outcome outcome) {
        Question sent = question.about(question.commands());
        int bytes = sent.key.length
                + sent.commands().stream().mapToInt(Arguments::encodedBytes).sum();
        var _ = remote().askAny(sent.tenant, LOOK, place.shard, sent, bytes)
                .whenComplete((sight, _) -> follower.execute(() -> outcome.ended(sight, null)));
    }

    private Sight answer(ShardReplica replica, Question asked) {
        return remote().readSettled(
                        asked.tenant, replica, asked.revision, asked.awaitedKeys(), () -> read(replica, asked));
    }

    private static BodyWriter writeAll(BodyWriter out, List<Arguments> commands) {
        for (Arguments command : commands) {
            ByteBuffer encoded = ByteBuffer.allocate(command.encodedBytes());
            command.encode(encoded);
            out.longBytes(encoded.array());
        }
        return out;
    }

    private static List<Arguments> readAll(BodyReader in) {
        List<Arguments> commands = new ArrayList<>();
        while (in.hasMore()) {
            commands.add(Arguments.decode(in.longSlice()));
        }
        return commands;
    }
}
