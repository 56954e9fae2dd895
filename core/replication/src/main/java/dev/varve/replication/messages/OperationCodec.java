package dev.varve.replication.messages;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;

/** Encodes the operations of a transaction and their results: {@code docs/formats/raft-messages.md}. */
final class OperationCodec {

    private static final int GET = 1;
    private static final int SET = 2;
    private static final int SET_ALL_IF_ABSENT = 3;
    private static final int APPEND = 4;
    private static final int WRITE_AT = 5;
    private static final int ADD = 6;
    private static final int ADD_DECIMAL = 7;
    private static final int DELETE = 8;
    private static final int DELETE_ALL = 9;
    private static final int EXPIRE = 10;
    private static final int COPY = 11;
    private static final int ENCODED = 12;

    private OperationCodec() {}

    // ---- Operations ----

    static void write(BodyWriter out, List<Operation> operations) {
        out.i32(operations.size());
        for (Operation operation : operations) {
            switch (operation) {
                case Operation.Get get -> out.u8(GET).shortBytes(get.key());
                case Operation.Set set -> {
                    out.u8(SET).shortBytes(set.key()).longBytes(set.value());
                    expiry(out, set.expiry());
                    out.text(WireNames.SETS.name(set.only())).optionalBytes(set.expected());
                    out.u8(set.returnsOld() ? 1 : 0);
                }
                case Operation.SetAllIfAbsent set -> {
                    out.u8(SET_ALL_IF_ABSENT).i32(set.keys().size());
                    for (int i = 0; i < set.keys().size(); i++) {
                        out.shortBytes(set.keys().get(i)).longBytes(set.values().get(i));
                    }
                }
                case Operation.Append append ->
                    out.u8(APPEND).shortBytes(append.key()).longBytes(append.suffix());
                case Operation.WriteAt write ->
                    out.u8(WRITE_AT).shortBytes(write.key()).i64(write.offset()).longBytes(write.bytes());
                case Operation.Add add
                when add.ifNew().equals(Expiry.NEVER) ->
                    out.u8(ADD).shortBytes(add.key()).i64(add.by());
                case Operation.AddDecimal add ->
                    out.u8(ADD_DECIMAL)
                            .shortBytes(add.key())
                            .i32(add.by().scale())
                            .longBytes(add.by().unscaledValue().toByteArray());
                case Operation.Delete delete ->
                    out.u8(DELETE).shortBytes(delete.key()).optionalBytes(delete.expected());
                case Operation.DeleteAll _ -> out.u8(DELETE_ALL);
                case Operation.Expire expire -> {
                    expiry(out.u8(EXPIRE).shortBytes(expire.key()), expire.expiry());
                    out.text(WireNames.DEADLINES.name(expire.only())).optionalBytes(expire.expected());
                }
                case Operation.Copy copy ->
                    out.u8(COPY)
                            .shortBytes(copy.from())
                            .shortBytes(copy.to())
                            .u8(copy.moves() ? 1 : 0)
                            .u8(copy.replaces() ? 1 : 0);
                case EncodedOperation encoded -> out.u8(ENCODED).operation(encoded);
                default -> throw new IllegalArgumentException("nodes do not send this operation: " + operation);
            }
        }
    }

    static List<Operation> readOperations(BodyReader in, EncodedOperation.Decoder decoder) {
        List<Operation> operations = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            int kind = in.u8();
            operations.add(
                    switch (kind) {
                        case GET -> new Operation.Get(in.shortBytes());
                        case SET ->
                            new Operation.Set(
                                    in.shortBytes(),
                                    in.longBytes(),
                                    expiry(in),
                                    WireNames.SETS.constant(in.text()),
                                    in.optionalBytes(),
                                    in.u8() != 0);
                        case SET_ALL_IF_ABSENT -> setAllIfAbsent(in);
                        case APPEND -> new Operation.Append(in.shortBytes(), in.longBytes());
                        case WRITE_AT -> new Operation.WriteAt(in.shortBytes(), in.i64(), in.longBytes());
                        case ADD -> new Operation.Add(in.shortBytes(), in.i64());
                        case ADD_DECIMAL -> addDecimal(in);
                        case DELETE -> new Operation.Delete(in.shortBytes(), in.optionalBytes(), true);
                        case DELETE_ALL -> new Operation.DeleteAll();
                        case EXPIRE ->
                            new Operation.Expire(
                                    in.shortBytes(),
                                    expiry(in),
                                    WireNames.DEADLINES.constant(in.text()),
                                    in.optionalBytes());
                        case COPY -> new Operation.Copy(in.shortBytes(), in.shortBytes(), in.u8() != 0, in.u8() != 0);
                        case ENCODED -> decoder.decode(in.longSlice());
                        default -> throw new IllegalArgumentException("unknown kind of operation: " + kind);
                    });
        }
        return operations;
    }

    /** Writes what a transaction's sender wants of its results. */
    static void writeWishes(BodyWriter out, Command command) {
        BitSet withoutValue = new BitSet();
        List<Operation> operations = command.operations();
        for (int i = 0; i < operations.size(); i++) {
            withoutValue.set(i, !operations.get(i).returnsValue());
        }
        out.i32(command.resultBytesMax()).longBytes(withoutValue.toByteArray());
    }

    /** Adds operations to a write, with what {@link #writeWishes} has written, if it has. */
    static void readWishes(BodyReader in, List<Operation> operations, Write write) {
        boolean given = in.hasMore();
        write.continueOnFailure(given ? in.i32() : Integer.MAX_VALUE);
        BitSet withoutValue = given ? BitSet.valueOf(in.longBytes()) : new BitSet();
        int index = 0;
        for (Operation operation : operations) {
            boolean returnsValue = !withoutValue.get(index++);
            write.add(
                    switch (operation) {
                        case Operation.Get get -> new Operation.Get(get.key(), returnsValue);
                        case Operation.Delete delete ->
                            new Operation.Delete(delete.key(), delete.expected(), returnsValue);
                        default -> operation;
                    });
        }
    }

    private static Operation setAllIfAbsent(BodyReader in) {
        List<byte[]> keys = new ArrayList<>();
        List<byte[]> values = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            keys.add(in.shortBytes());
            values.add(in.longBytes());
        }
        return new Operation.SetAllIfAbsent(keys, values);
    }

    private static Operation addDecimal(BodyReader in) {
        byte[] key = in.shortBytes();
        int scale = in.i32();
        return new Operation.AddDecimal(key, new BigDecimal(new BigInteger(in.longBytes()), scale));
    }

    static void expiry(BodyWriter out, Expiry expiry) {
        out.text(WireNames.EXPIRIES.name(expiry.kind())).i64(expiry.micros());
    }

    static Expiry expiry(BodyReader in) {
        return new Expiry(WireNames.EXPIRIES.constant(in.text()), in.i64());
    }

    // ---- Results ----

    /** Returns how many bytes {@link #writeResults} writes. */
    static int sizeBytes(List<Result> results) {
        int bytes = Integer.BYTES;
        for (int i = 0; i < results.size(); i++) {
            byte[] value = results.get(i).value();
            bytes += 2 + Long.BYTES + (value == null ? 0 : Integer.BYTES + value.length);
        }
        return bytes;
    }

    static void writeResults(BodyWriter out, List<Result> results) {
        out.i32(results.size());
        for (Result result : results) {
            Result.Failure failure = result.failure();
            out.u8(failure == null ? 0 : failure.number()).i64(result.number()).optionalBytes(result.value());
        }
    }

    static List<Result> readResults(BodyReader in) {
        List<Result> results = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            int failure = in.u8();
            if (failure != 0 && Result.Failure.of(failure) == null) {
                throw new IllegalArgumentException("unknown failure of an operation: " + failure);
            }
            results.add(new Result(Result.Failure.of(failure), in.i64(), in.optionalBytes()));
        }
        return results;
    }
}
