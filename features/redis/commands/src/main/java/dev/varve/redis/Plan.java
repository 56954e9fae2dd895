package dev.varve.redis;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Times;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * What a command asks of the store. A transaction carries out the operations of several plans as one write.
 *
 * @param operations are carried out in this order. If all are reads, the command is no write
 * @param reply encodes their results
 */
public record Plan(List<Operation> operations, Reply reply) implements Task {

    /** Encodes the reply to a command. */
    @FunctionalInterface
    public interface Reply {

        /**
         * Encodes the reply.
         *
         * @param results one for each operation of the plan
         * @param times tells when they were carried out. Few replies need that, and clocks take time to read
         */
        void write(List<Result> results, Supplier<Times> times, ReplyWriter out);
    }

    /** A reply that depends on the only operation of a plan. */
    @FunctionalInterface
    public interface SingleReply {
        void write(Result result, ReplyWriter out);
    }

    public static Plan of(Operation operation, SingleReply reply) {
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
    public static Plan reply(Consumer<ReplyWriter> reply) {
        return new Plan(List.of(), (results, times, out) -> reply.accept(out));
    }

    /** A command whose only operation returns the encoded reply. Only a {@link RespEncoder} can take that. */
    public static Plan encoded(EncodedOperation operation) {
        return of(operation, (result, out) -> ((RespEncoder) out).encoded(Objects.requireNonNull(result.value())));
    }

    @Override
    public Plan plan(Form form) {
        return this;
    }

    /** Applies the operations and writes the reply. After a failure, the later operations that write are left out. */
    void run(KeyView view, ReplyWriter out) {
        List<Result> results = new ArrayList<>(operations.size());
        Result failed = null;
        for (int i = 0; i < operations.size(); i++) {
            Operation operation = operations.get(i);
            Result result = failed == null || operation.onlyReads() ? operation.apply(view) : failed;
            failed = result.failure() == null ? failed : result;
            results.add(result);
        }
        reply.write(results, view::times, out);
    }

    static String text(Result.Failure failure) {
        return switch (failure) {
            case NOT_A_NUMBER -> "ERR value is not an integer or out of range";
            case OUT_OF_RANGE -> "ERR increment or decrement would overflow";
            case NOT_A_DECIMAL -> "ERR value is not a valid float";
            case NO_SUCH_KEY -> "ERR no such key";
            case WRONG_TYPE -> CommandException.wrongType().reply();
            case SEND_AGAIN -> throw new IllegalStateException("the command has no reply yet");
            case TOO_LARGE -> "ERR string exceeds maximum allowed size (--max-string-bytes)";
            case RESULTS_TOO_LARGE -> "ERR string exceeds maximum allowed size (--max-value-bytes)";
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

    /** Returns whether the command changes nothing, so that any node can carry it out. */
    public boolean onlyReads() {
        for (int i = 0; i < operations.size(); i++) {
            if (!operations.get(i).onlyReads()) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether the reply can contain a stored value. */
    public boolean returnsValues() {
        for (Operation operation : operations) {
            if (operation.returnsValue()) {
                return true;
            }
        }
        return false;
    }
}
