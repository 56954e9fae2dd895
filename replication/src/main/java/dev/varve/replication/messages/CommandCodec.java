package dev.varve.replication.messages;

import dev.varve.commands.Command;
import dev.varve.commands.CommandCallback;
import dev.varve.commands.ComputedChange;
import dev.varve.commands.Condition;
import dev.varve.commands.RequestId;
import dev.varve.commands.Sender;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Transaction;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes commands and their answers for transport between nodes: {@code docs/formats/raft-messages.md}.
 */
public final class CommandCodec {

    private static final int EXISTS = 1;
    private static final int ABSENT = 2;
    private static final int REVISION_IS = 3;
    private static final int VALUE_IS = 4;
    private static final int PUT = 1;
    private static final int DELETE = 2;
    private static final int DELETE_RANGE = 3;
    private static final int INCREMENT = 4;
    private static final int EXPIRING_PUT = 5;
    private static final int TRANSACTION = 6;
    private static final int COMMITTED = 1;
    private static final int CONDITION_FAILED = 2;
    private static final int FAILED = 3;

    private CommandCodec() {}

    /**
     * A command for the leader to decide.
     *
     * @param timeoutMillis how long the command may wait there
     */
    public record Forwarded(int timeoutMillis, Command command) {}

    /** The outcome of a forwarded command. */
    public sealed interface Answer {

        /** The changes were made; see {@link CommandCallback#committed}. */
        @SuppressWarnings("ArrayRecordComponent") // Never compared.
        record Committed(long revision, long[] counters, List<Result> results) implements Answer {

            /** The answer to a command without counters. */
            public Committed(long revision) {
                this(revision, CommandCallback.NO_COUNTERS);
            }

            /** The answer to a command that is no transaction. */
            public Committed(long revision, long[] counters) {
                this(revision, counters, List.of());
            }
        }

        /**
         * One of the command's conditions did not hold.
         *
         * @param condition the index of that condition
         */
        record ConditionFailed(int condition, long currentRevision) implements Answer {}

        record Failed(StoreException failure) implements Answer {}
    }

    public static byte[] encode(Forwarded forwarded) {
        List<Condition> conditions = forwarded.command().conditions();
        List<Mutation> mutations = forwarded.command().effects().mutations();
        BodyWriter out = new BodyWriter(
                        Math.toIntExact(256 + forwarded.command().sizeBytes()))
                .i32(forwarded.timeoutMillis())
                .u16(conditions.size());
        for (Condition condition : conditions) {
            switch (condition) {
                case Condition.Exists exists -> out.u8(EXISTS).shortBytes(exists.key());
                case Condition.Absent absent -> out.u8(ABSENT).shortBytes(absent.key());
                case Condition.RevisionIs is ->
                    out.u8(REVISION_IS).shortBytes(is.key()).i64(is.revision());
                case Condition.ValueIs is ->
                    out.u8(VALUE_IS).shortBytes(is.key()).longBytes(is.value());
                case Condition.Added _ -> throw new IllegalArgumentException("the leader adds this condition itself");
            }
        }
        List<ComputedChange> computed = forwarded.command().computed();
        Transaction transaction = forwarded.command().transaction();
        out.i32(mutations.size() + (transaction == null ? computed.size() : 1));
        for (Mutation mutation : mutations) {
            switch (mutation) {
                case Mutation.Put put -> out.u8(PUT).shortBytes(put.key()).longBytes(put.value());
                case Mutation.PutUntil _ -> throw new IllegalArgumentException("the leader sets the deadline itself");
                case Mutation.Delete delete -> out.u8(DELETE).shortBytes(delete.key());
                case Mutation.DeleteRange delete -> {
                    out.u8(DELETE_RANGE);
                    bound(out, delete.range().start());
                    bound(out, delete.range().end());
                }
            }
        }
        if (transaction != null) {
            OperationCodec.write(out.u8(TRANSACTION), transaction.operations());
        }
        for (ComputedChange change : computed) {
            switch (change) {
                case ComputedChange.Involved _ -> {} // The operations name their keys.
                case ComputedChange.Expire _ -> throw new IllegalArgumentException("only the leader ends keys");
                case ComputedChange.Increment increment ->
                    out.u8(INCREMENT).shortBytes(increment.key()).i64(increment.by());
                case ComputedChange.ExpiringPut put ->
                    out.u8(EXPIRING_PUT)
                            .shortBytes(put.key())
                            .longBytes(put.value())
                            .i64(put.lifetimeMicros());
            }
        }
        RequestId request = forwarded.command().request();
        if (request == null) {
            out.u8(0);
        } else {
            out.u8(request.origin().number()).shortBytes(request.name()).shortBytes(request.mark());
        }
        Sender sender = forwarded.command().sender();
        out.text(sender.user()).i64(sender.usersRevision()).i64(sender.secretId());
        if (transaction != null) {
            OperationCodec.writeWishes(out, transaction);
        }
        return out.bytes();
    }

    /**
     * Decodes a forwarded command.
     *
     * @throws IllegalArgumentException if the bytes are not a command
     */
    public static Forwarded decode(byte[] body) {
        BodyReader in = new BodyReader(body);
        int timeoutMillis = in.i32();
        List<Condition> conditions = new ArrayList<>();
        for (int left = in.u16(); left > 0; left--) {
            int kind = in.u8();
            byte[] key = in.shortBytes();
            conditions.add(
                    switch (kind) {
                        case EXISTS -> new Condition.Exists(key);
                        case ABSENT -> new Condition.Absent(key);
                        case REVISION_IS -> new Condition.RevisionIs(key, in.i64());
                        case VALUE_IS -> new Condition.ValueIs(key, in.longBytes());
                        default -> throw new IllegalArgumentException("unknown kind of condition: " + kind);
                    });
        }
        WriteBatch effects = new WriteBatch();
        List<ComputedChange> computed = new ArrayList<>();
        List<Operation> operations = null;
        for (int left = in.i32(); left > 0; left--) {
            int kind = in.u8();
            switch (kind) {
                case PUT -> effects.put(in.shortBytes(), in.longBytes());
                case DELETE -> effects.delete(in.shortBytes());
                case DELETE_RANGE -> effects.deleteRange(new KeyRange(bound(in), bound(in)));
                case INCREMENT -> computed.add(new ComputedChange.Increment(in.shortBytes(), in.i64()));
                case EXPIRING_PUT ->
                    computed.add(new ComputedChange.ExpiringPut(in.shortBytes(), in.longBytes(), in.i64()));
                case TRANSACTION -> operations = OperationCodec.readOperations(in);
                default -> throw new IllegalArgumentException("unknown kind of change: " + kind);
            }
        }
        RequestId request = request(in);
        Sender sender = new Sender(in.textOr(Sender.ANONYMOUS.user()), in.i64Or(0), in.i64Or(0));
        if (operations != null) {
            computed.addAll(Command.transact(List.of(), OperationCodec.readWishes(in, operations))
                    .computed());
        }
        return new Forwarded(timeoutMillis, new Command(conditions, effects, computed, request, sender, null));
    }

    private static @Nullable RequestId request(BodyReader in) {
        int number = in.u8();
        if (number == 0) {
            return null;
        }
        RequestId.Origin origin = RequestId.Origin.of(number);
        if (origin == null) {
            throw new IllegalArgumentException("unknown origin of a request name: " + number);
        }
        return new RequestId(origin, in.shortBytes(), in.shortBytes());
    }

    private static void bound(BodyWriter out, byte @Nullable [] key) {
        out.u8(key == null ? 0 : 1);
        if (key != null) {
            out.longBytes(key);
        }
    }

    private static byte @Nullable [] bound(BodyReader in) {
        return in.u8() == 0 ? null : in.longBytes();
    }

    public static byte[] encode(Answer answer) {
        BodyWriter out = new BodyWriter(64);
        switch (answer) {
            case Answer.Committed committed -> {
                out.u8(COMMITTED).i64(committed.revision());
                boolean hasResults = !committed.results().isEmpty();
                if (committed.counters().length > 0 || hasResults) {
                    out.i32(committed.counters().length);
                    for (long counter : committed.counters()) {
                        out.i64(counter);
                    }
                }
                if (hasResults) {
                    OperationCodec.writeResults(out, committed.results());
                }
            }
            case Answer.ConditionFailed failed ->
                out.u8(CONDITION_FAILED).u16(failed.condition()).i64(failed.currentRevision());
            case Answer.Failed failed ->
                out.u8(FAILED)
                        .text(failed.failure().kind().name())
                        .text(String.valueOf(failed.failure().getMessage()));
        }
        return out.bytes();
    }

    /**
     * Decodes the answer to a forwarded command.
     *
     * @throws IllegalArgumentException if the bytes are not an answer
     */
    public static Answer decodeAnswer(byte[] body) {
        BodyReader in = new BodyReader(body);
        int kind = in.u8();
        return switch (kind) {
            case COMMITTED ->
                new Answer.Committed(
                        in.i64(),
                        in.i64sOr(CommandCallback.NO_COUNTERS),
                        in.hasMore() ? OperationCodec.readResults(in) : List.of());
            case CONDITION_FAILED -> new Answer.ConditionFailed(in.u16(), in.i64());
            case FAILED -> new Answer.Failed(new StoreException(StoreException.Kind.valueOf(in.text()), in.text()));
            default -> throw new IllegalArgumentException("unknown kind of answer: " + kind);
        };
    }
}
