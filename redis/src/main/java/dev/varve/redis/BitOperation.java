package dev.varve.redis;

import dev.varve.commands.events.KeyEvent;
import dev.varve.commands.operations.KeyView;
import java.util.Arrays;
import java.util.function.IntBinaryOperator;
import org.jspecify.annotations.Nullable;

/** The operations of {@code BITOP}. Zeros follow the end of a string. */
enum BitOperation {
    AND,
    OR,
    XOR,
    NOT,
    /** The bits of the first source that no other source has. */
    DIFF,
    /** The bits of the other sources that the first one lacks. */
    DIFF1,
    /** The bits of the first source that another source has too. */
    ANDOR,
    /** The bits that exactly one source has. */
    ONE;

    private static final int FIRST_SOURCE = 3;

    private static @Nullable BitOperation named(Arguments arguments) {
        for (BitOperation operation : values()) {
            if (arguments.is(1, operation.name())) {
                return operation;
            }
        }
        return null;
    }

    /** Returns whether a call has one of the operations that came with Redis 8.2. */
    static boolean isLater(Arguments arguments) {
        BitOperation operation = named(arguments);
        return operation != null && (operation == ONE || operation.setsFirstApart());
    }

    private boolean setsFirstApart() {
        return this == DIFF || this == DIFF1 || this == ANDOR;
    }

    static void run(Call call, ReplyWriter out) {
        BitOperation operation = named(call);
        boolean hasOneSource = call.size() == FIRST_SOURCE + 1;
        if (operation == null) {
            throw CommandException.syntax();
        } else if (operation == NOT && !hasOneSource) {
            throw new CommandException("ERR BITOP NOT must be called with a single source key.");
        } else if (operation.setsFirstApart() && hasOneSource) {
            throw new CommandException("ERR BITOP " + operation + " must be called with at least two source keys.");
        }
        byte[] target = call.key(2);
        byte[] result = operation.compute(call);
        if (result.length > 0) {
            call.view().put(target, result, 0);
            call.emit(KeyEvent.SET, 2);
        } else if (call.view().find(target) != null) {
            call.view().delete(target);
            call.emit(KeyEvent.DEL, 2);
        }
        out.integer(result.length);
    }

    private byte[] compute(Call call) {
        KeyView view = call.view();
        byte[] first = source(call, FIRST_SOURCE, 0);
        byte[] result = view.copy(setsFirstApart() ? new byte[0] : first, first.length);
        byte[] repeated = {}; // For ONE: the bits that several sources have.
        int shortest = first.length;
        long sourceBytes = first.length;
        for (int index = FIRST_SOURCE + 1; index < call.size(); index++) {
            byte[] source = source(call, index, sourceBytes);
            sourceBytes += source.length;
            shortest = Math.min(shortest, source.length);
            result = source.length > result.length ? view.copy(result, source.length) : result;
            if (this == ONE) {
                repeated = source.length > repeated.length ? view.copy(repeated, source.length) : repeated;
                for (int i = 0; i < source.length; i++) {
                    repeated[i] |= (byte) (result[i] & source[i]);
                }
            }
            combine(result, source, this == AND ? (a, b) -> a & b : this == XOR ? (a, b) -> a ^ b : (a, b) -> a | b);
        }
        switch (this) {
            case AND -> Arrays.fill(result, shortest, result.length, (byte) 0);
            case NOT -> combine(result, first, (_, bits) -> ~bits);
            case ONE -> combine(result, repeated, (any, several) -> any & ~several);
            case DIFF1 -> combine(result, first, (others, own) -> others & ~own);
            case DIFF, ANDOR -> {
                combine(result, first, this == DIFF ? (others, own) -> own & ~others : (others, own) -> own & others);
                Arrays.fill(result, first.length, result.length, (byte) 0);
            }
            case OR, XOR -> {}
        }
        return result;
    }

    /** Reads a source. A key counts each time that it is named, which bounds the work. */
    private static byte[] source(Call call, int index, long earlierBytes) {
        byte[] source = StringValue.read(call, index).bytes();
        call.view().limits().check("read", earlierBytes + source.length);
        call.view().spend(1 + source.length / StringValue.STEP_BYTES);
        return source;
    }

    private static void combine(byte[] result, byte[] source, IntBinaryOperator operator) {
        for (int i = 0; i < source.length; i++) {
            result[i] = (byte) operator.applyAsInt(result[i], source[i]);
        }
    }
}
