package dev.varve.replication.messages;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.BitSet;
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
    private static final int KEY_UNCHANGED = 5;
    private static final int RANGE_UNCHANGED = 6;
    private static final int PUT = 1;
    private static final int DELETE = 2;
    private static final int DELETE_RANGE = 3;
    private static final int INCREMENT = 4;
    private static final int EXPIRING_PUT = 5;
    private static final int TRANSACTION = 6;
    private static final int ENCODED = 7;
    private static final int PUT_IN_ORDER = 8;
    private static final int DELETE_IN_ORDER = 9;
    private static final int DELETE_RANGE_IN_ORDER = 10;
    private static final int EXPIRE = 11;
    private static final int EXPIRING_INCREMENT = 12;
    private static final int COMMITTED = 1;
    private static final int CONDITION_FAILED = 2;
    private static final int FAILED = 3;

    /** Revisions fit into the numbers of JSON. A higher floor would use them up for good. */
    private static final long REVISION_MAX = 1L << 53;

    private static final Command NO_OPERATIONS = new Write().command(Sender.SYSTEM);

    private CommandCodec() {}

    /**
     * A command for the leader to decide.
     *
     * @param timeoutMillis how long the command may wait there
     * @param floor the revision that the write must exceed; 0 unless it goes to a shard
     */
    public record Forwarded(int timeoutMillis, Command command, long floor) {

        public Forwarded(int timeoutMillis, Command command) {
            this(timeoutMillis, command, 0);
        }
    }

    /** Encodes a command for the leader. */
    public static byte[] encode(Forwarded forwarded) {
        return write(forwarded).bytes();
    }

    /** Like {@link #encode(Forwarded)}, without a copy of large values. */
    public static BodyWriter write(Forwarded forwarded) {
        Command command = forwarded.command();
        List<Condition> conditions = command.conditions();
        List<Mutation> mutations = command.changes().mutations();
        BodyWriter out = new BodyWriter(Math.toIntExact(256 + command.sizeBytes()))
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
                case Condition.Unchanged is
                when is.isOfKey() -> out.u8(KEY_UNCHANGED).shortBytes(is.key()).i64(is.revision());
                case Condition.Unchanged is ->
                    out.u8(RANGE_UNCHANGED)
                            .shortBytes(is.key())
                            .optionalBytes(is.range().end())
                            .i64(is.revision());
            }
        }
        boolean transaction = command.onFailure() == Command.OnFailure.CONTINUE;
        out.i32(mutations.size() + (transaction ? 1 : command.operations().size()));
        for (Mutation mutation : mutations) {
            switch (mutation) {
                case Mutation.Put put -> out.u8(PUT).shortBytes(put.key()).longBytes(put.value());
                case Mutation.PutUntil _ -> throw new IllegalArgumentException("the leader sets the deadline itself");
                case Mutation.Delete delete -> out.u8(DELETE).shortBytes(delete.key());
                case Mutation.DeleteRange delete -> out.u8(DELETE_RANGE).range(delete.range());
            }
        }
        if (transaction) {
            OperationCodec.write(out.u8(TRANSACTION), command.operations());
        } else {
            command.operations().forEach(operation -> change(out, operation));
        }
        RequestId request = command.request();
        if (request == null) {
            out.u8(0);
        } else {
            out.u8(request.origin().number()).shortBytes(request.name()).shortBytes(request.mark());
        }
        Sender sender = command.sender();
        out.text(sender.user()).i64(sender.usersRevision()).i64(sender.secretId());
        if (transaction) {
            OperationCodec.writeWishes(out, command);
        }
        BitSet steps = command.steps();
        if (sender.tenant().connection() != 0 || forwarded.floor() != 0 || steps != null) {
            out.i64(sender.tenant().connection());
        }
        if (forwarded.floor() != 0 || steps != null) {
            out.i64(forwarded.floor());
        }
        if (steps != null) {
            out.shortBytes(steps.toByteArray());
        }
        return out;
    }

    private static void change(BodyWriter out, Operation operation) {
        switch (operation) {
            case Operation.Add add
            when add.ifNew().equals(Expiry.NEVER) ->
                out.u8(INCREMENT).shortBytes(add.key()).i64(add.by());
            case Operation.Add add ->
                OperationCodec.expiry(
                        out.u8(EXPIRING_INCREMENT).shortBytes(add.key()).i64(add.by()), add.ifNew());
            case Operation.Set set
            when set.isExpiringPut() ->
                out.u8(EXPIRING_PUT)
                        .shortBytes(set.key())
                        .longBytes(set.value())
                        .i64(set.expiry().encode());
            case Operation.Set set
            when set.isUnconditional() ->
                OperationCodec.expiry(out.u8(PUT_IN_ORDER).shortBytes(set.key()).longBytes(set.value()), set.expiry());
            case Operation.Delete delete
            when delete.isUnconditional() -> out.u8(DELETE_IN_ORDER).shortBytes(delete.key());
            case Operation.DeleteRange delete -> out.u8(DELETE_RANGE_IN_ORDER).range(delete.range());
            case Operation.Expire expire
            when expire.isUnconditional() ->
                OperationCodec.expiry(out.u8(EXPIRE).shortBytes(expire.key()), expire.expiry());
            case EncodedOperation encoded -> out.u8(ENCODED).operation(encoded);
            default -> throw new IllegalArgumentException("nodes send this operation only in a transaction");
        }
    }

    /**
     * Decodes a forwarded command.
     *
     * @throws IllegalArgumentException if the bytes are not a command
     */
    public static Forwarded decode(byte[] body, EncodedOperation.Decoder decoder) {
        BodyReader in = new BodyReader(body);
        int timeoutMillis = in.i32();
        Write write = new Write();
        for (int left = in.u16(); left > 0; left--) {
            int kind = in.u8();
            byte[] key = in.shortBytes();
            switch (kind) {
                case EXISTS -> write.ifExists(key);
                case ABSENT -> write.ifAbsent(key);
                case REVISION_IS -> write.ifRevision(key, in.i64());
                case VALUE_IS -> write.ifValue(key, in.longBytes());
                case KEY_UNCHANGED -> write.onlyIf(Condition.Unchanged.of(key, in.i64()));
                case RANGE_UNCHANGED ->
                    write.onlyIf(new Condition.Unchanged(new KeyRange(key, in.optionalBytes()), in.i64()));
                default -> throw new IllegalArgumentException("unknown kind of condition: " + kind);
            }
        }
        List<Operation> transaction = null;
        for (int left = in.i32(); left > 0; left--) {
            int kind = in.u8();
            switch (kind) {
                case PUT -> write.put(in.shortBytes(), in.longBytes());
                case DELETE -> write.delete(in.shortBytes());
                case DELETE_RANGE -> write.deleteRange(in.range());
                case INCREMENT -> write.increment(in.shortBytes(), in.i64());
                case EXPIRING_PUT ->
                    write.add(new Operation.Set(in.shortBytes(), in.longBytes(), Expiry.decode(in.i64())));
                case TRANSACTION -> transaction = OperationCodec.readOperations(in, decoder);
                case ENCODED -> write.add(decoder.decode(in.longSlice()));
                case PUT_IN_ORDER ->
                    write.add(new Operation.Set(in.shortBytes(), in.longBytes(), OperationCodec.expiry(in)));
                case DELETE_IN_ORDER -> write.add(new Operation.Delete(in.shortBytes(), null));
                case DELETE_RANGE_IN_ORDER -> write.add(new Operation.DeleteRange(in.range()));
                case EXPIRE -> write.expire(in.shortBytes(), OperationCodec.expiry(in));
                case EXPIRING_INCREMENT -> write.increment(in.shortBytes(), in.i64(), OperationCodec.expiry(in));
                default -> throw new IllegalArgumentException("unknown kind of change: " + kind);
            }
        }
        RequestId request = request(in);
        Sender sender = new Sender(in.textOr(Sender.ANONYMOUS.user()), in.i64Or(0), in.i64Or(0));
        if (transaction != null) {
            OperationCodec.readWishes(in, transaction, write);
        }
        long connection = in.i64Or(0);
        if (connection != 0) {
            sender =
                    new Sender(sender.user(), sender.usersRevision(), sender.secretId(), Tenant.connection(connection));
        }
        long floor = in.hasMore() ? revision(in) : 0;
        if (in.hasMore()) {
            write.inSteps(BitSet.valueOf(in.shortBytes()));
        }
        Command sent = write.command(sender);
        // A node of 0.6.0 repeats an operation that deletes all keys as a plain change of the transaction.
        WriteBatch changes = transaction == null ? sent.changes() : new WriteBatch();
        return new Forwarded(
                timeoutMillis,
                new Command(
                        sent.conditions(),
                        changes,
                        sent.operations(),
                        sent.onFailure(),
                        sent.resultBytesMax(),
                        request,
                        sender,
                        null,
                        null,
                        sent.steps()),
                floor);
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

    /** Reads a revision, and refuses one that no log could continue from. */
    public static long revision(BodyReader in) {
        long revision = in.i64();
        if (revision < 0 || revision > REVISION_MAX) {
            throw new IllegalArgumentException("a revision in a message is " + revision);
        }
        return revision;
    }

    public static Descriptor descriptor(BodyReader in) {
        try {
            return Descriptor.decode(in.longBytes());
        } catch (StoreException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    /** Writes a failure as the last field of a message. */
    public static void failure(BodyWriter out, StoreException failure) {
        out.text(WireNames.FAILURES.name(failure.kind())).text(String.valueOf(failure.getMessage()));
        Descriptor descriptor = WrongShard.of(failure);
        FailureReason reason = FailureReason.of(failure);
        if (descriptor != null) {
            out.longBytes(descriptor.encode());
        } else if (reason != null && failure.kind() != StoreException.Kind.BLOCKED) {
            out.text(reason.code());
        }
    }

    public static StoreException failure(BodyReader in) {
        StoreException failure = new StoreException(WireNames.FAILURES.constant(in.text()), in.text());
        if (!in.hasMore()) {
            return failure;
        } else if (failure.kind() == StoreException.Kind.BLOCKED) {
            return WrongShard.failure(descriptor(in));
        }
        FailureReason reason = FailureReason.ofCode(in.text());
        return reason == null ? failure : reason.addTo(failure);
    }

    /** Encodes the outcome of a request without operations. */
    public static byte[] encode(Outcome outcome) {
        return encode(outcome, NO_OPERATIONS);
    }

    /** Encodes the outcome of a command. Counters stand for the results, unless it is a transaction. */
    public static byte[] encode(Outcome outcome, Command command) {
        return write(outcome, command).bytes();
    }

    /** Like {@link #encode(Outcome, Command)}, without a copy of large results. */
    public static BodyWriter write(Outcome outcome, Command command) {
        BodyWriter out = new BodyWriter(expectedBytes(outcome, command));
        switch (outcome) {
            case Outcome.Committed committed -> {
                out.u8(COMMITTED).i64(committed.revision());
                long[] counters = command.counters(committed.results());
                if (counters.length > 0) {
                    out.i32(counters.length);
                    for (long counter : counters) {
                        out.i64(counter);
                    }
                } else if (command.onFailure() == Command.OnFailure.CONTINUE
                        && !committed.results().isEmpty()) {
                    OperationCodec.writeResults(out.i32(0), committed.results());
                }
            }
            case Outcome.ConditionFailed failed ->
                out.u8(CONDITION_FAILED).u16(failed.condition()).i64(failed.keyRevision());
            case Outcome.Failed failed -> failure(out.u8(FAILED), failed.failure());
        }
        return out;
    }

    /** The size is exact for results, so that the body need not grow. */
    private static int expectedBytes(Outcome outcome, Command command) {
        return outcome instanceof Outcome.Committed committed && command.onFailure() == Command.OnFailure.CONTINUE
                ? 1 + Long.BYTES + Integer.BYTES + OperationCodec.sizeBytes(committed.results())
                : 64;
    }

    /** Decodes the outcome of a request without operations; see {@link #decodeAnswer(byte[], Command)}. */
    public static Outcome decodeAnswer(byte[] body) {
        return decodeAnswer(body, NO_OPERATIONS);
    }

    /**
     * Decodes the outcome of a forwarded command.
     *
     * @throws IllegalArgumentException if the bytes are not an outcome
     */
    public static Outcome decodeAnswer(byte[] body, Command command) {
        BodyReader in = new BodyReader(body);
        int kind = in.u8();
        return switch (kind) {
            case COMMITTED -> {
                long revision = in.i64();
                long[] counters = in.i64sOr(new long[0]);
                yield new Outcome.Committed(
                        revision, in.hasMore() ? OperationCodec.readResults(in) : command.results(counters));
            }
            case CONDITION_FAILED -> new Outcome.ConditionFailed(in.u16(), in.i64());
            case FAILED -> new Outcome.Failed(failure(in));
            default -> throw new IllegalArgumentException("unknown kind of answer: " + kind);
        };
    }
}
