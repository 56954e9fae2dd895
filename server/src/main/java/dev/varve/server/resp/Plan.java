package dev.varve.server.resp;

import dev.varve.commands.Write;
import dev.varve.commands.operations.Expiry;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Times;
import dev.varve.service.SizeLimits;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What a command asks of the store. A transaction carries out the operations of several plans as one write.
 *
 * @param operations are carried out in this order. If all are reads, the command is no write
 * @param reply encodes their results
 */
record Plan(List<Operation> operations, Reply reply) {

    private static final Result DONE = new Result(null, 1, null);
    private static final Result NOT_DONE = new Result(null, 0, null);

    /** Encodes the reply to a command. */
    @FunctionalInterface
    interface Reply {

        /**
         * Encodes the reply.
         *
         * @param results one for each operation of the plan
         * @param times when they were carried out
         */
        void write(List<Result> results, Times times, RespWriter out);
    }

    /** A reply that depends on the only operation of a plan. */
    @FunctionalInterface
    interface SingleReply {
        void write(Result result, RespWriter out);
    }

    static Plan of(Operation operation, SingleReply reply) {
        return new Plan(List.of(operation), (results, times, out) -> {
            Result result = results.getFirst();
            Result.Failure failure = result.failure();
            if (failure == null) {
                reply.write(result, out);
            } else {
                out.error(text(failure));
            }
        });
    }

    /** A command that needs nothing of the store. */
    static Plan reply(Consumer<RespWriter> reply) {
        return new Plan(List.of(), (results, times, out) -> reply.accept(out));
    }

    private static String text(Result.Failure failure) {
        return switch (failure) {
            case NOT_A_NUMBER -> "ERR value is not an integer or out of range";
            case OUT_OF_RANGE -> "ERR increment or decrement would overflow";
            case NOT_A_DECIMAL -> "ERR value is not a valid float";
            case NO_SUCH_KEY -> "ERR no such key";
            case WRONG_TYPE -> "WRONGTYPE Operation against a key holding the wrong kind of value";
            case TOO_LARGE, RESULTS_TOO_LARGE -> "ERR string exceeds maximum allowed size (--max-value-bytes)";
        };
    }

    /** Carries out several plans as one. The reply is an array of theirs. */
    static Plan all(List<Plan> plans) {
        List<Operation> operations = new ArrayList<>();
        plans.forEach(plan -> operations.addAll(plan.operations));
        return new Plan(operations, (results, times, out) -> {
            out.array(plans.size());
            int begin = 0;
            for (Plan plan : plans) {
                int end = begin + plan.operations.size();
                plan.reply.write(results.subList(begin, end), times, out);
                begin = end;
            }
        });
    }

    /** Returns the results of a {@linkplain #plainWrite plain write} that was made, or was not. */
    List<Result> done(boolean made) {
        return Collections.nCopies(operations.size(), made ? DONE : NOT_DONE);
    }

    /** Returns the operation if it is the only one, and sets a value whatever the key is; otherwise null. */
    Operation.@Nullable Set plainSet() {
        return operations.size() == 1 && operations.getFirst() instanceof Operation.Set set && isPlain(set)
                ? set
                : null;
    }

    private static boolean isPlain(Operation.Set set) {
        return set.only() == Operation.Set.Only.ALWAYS && set.expiry().equals(Expiry.NEVER) && !set.returnsOld();
    }

    /**
     * Returns the same write without operations, or null if it depends on old values. Nodes of every version can do it.
     *
     * @param watches whether it gets conditions. Those of a plain write need the right to write their keys
     */
    @Nullable
    Write plainWrite(SizeLimits limits, boolean watches) {
        Write write = new Write();
        if (operations.getFirst().deletesAll() && operations.stream().allMatch(Operation.DeleteAll.class::isInstance)) {
            return write.deleteRange(KeyRange.all());
        }
        if (watches) {
            return null;
        }
        if (operations.size() == 1
                && operations.getFirst() instanceof Operation.Delete delete
                && delete.keysWithValue().isEmpty()
                && delete.key().length <= limits.keyBytesMax()) {
            return write.delete(delete.key()).ifExists(delete.key());
        }
        for (Operation operation : operations) {
            if (!(operation instanceof Operation.Set set) || !isPlain(set)) {
                return null;
            }
            write.put(set.key(), set.value());
        }
        return write;
    }

    /** Returns whether the command changes nothing, so that any node can carry it out. */
    boolean onlyReads() {
        for (Operation operation : operations) {
            if (!operation.onlyReads()) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the reply can contain a stored value. */
    boolean returnsValues() {
        for (Operation operation : operations) {
            if (operation.returnsValue()) {
                return true;
            }
        }
        return false;
    }
}
