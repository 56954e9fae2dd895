package dev.varve.redis;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.ValueLimits;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.LongBinaryOperator;
import java.util.function.ObjIntConsumer;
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

    /** The memory of the objects for one source. */
    private static final int SOURCE_BYTES = 64;

    /** The result is computed in parts of this size. */
    private static final int PART_BYTES = 128 << 10;

    private static final byte[] ZEROS = new byte[PART_BYTES];
    private static final VarHandle WORDS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.nativeOrder());

    /** The sources together may have this many times the length of the longest string. That bounds the work. */
    private static final long LONGEST_SOURCES_MAX = 16;

    private static @Nullable BitOperation named(Arguments arguments) {
        for (BitOperation operation : values()) {
            if (arguments.is(1, operation.name())) {
                return operation;
            }
        }
        return null;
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
        List<StringValue> sources = sources(call);
        int length = sources.stream().mapToInt(StringValue::length).max().orElseThrow();
        if (length > 0) {
            operation.store(call.view(), sources, target, length);
            call.emit(KeyEvent.SET, 2);
        } else if (call.view().find(target) != null) {
            call.view().delete(target);
            call.emit(KeyEvent.DEL, 2);
        }
        call.view().hold(-(long) SOURCE_BYTES * sources.size());
        out.integer(length);
    }

    /** Opens the sources. A key counts each time that it is named. */
    private static List<StringValue> sources(Call call) {
        List<StringValue> sources = new ArrayList<>();
        ValueLimits limits = call.view().limits();
        long bytesMax = Math.max(limits.writeBytesMax(), LONGEST_SOURCES_MAX * limits.stringBytesMax());
        long plainBytes = 0;
        long bytes = 0;
        for (int index = FIRST_SOURCE; index < call.size(); index++) {
            StringValue source = StringValue.borrow(call, index);
            plainBytes += source.chunks() == null ? source.length() : 0;
            limits.check("read", plainBytes);
            bytes += source.length();
            if (bytes > bytesMax) {
                throw new CommandException("ERR the sources of BITOP have more than " + bytesMax
                        + " bytes, the limit for" + " this --max-string-bytes; combine fewer keys at once");
            }
            call.view().hold(SOURCE_BYTES);
            sources.add(source);
        }
        return sources;
    }

    /** Sets the target, in chunks if a source has some and the key allows it. A replaced source can still be read. */
    private void store(KeyView view, List<StringValue> sources, byte[] target, int length) {
        if (!ChunkedString.allowsKey(target) || sources.stream().allMatch(source -> source.chunks() == null)) {
            ChunkedString.requireWithin(view.limits(), length);
            byte[] result = view.copy(new byte[0], length);
            compute(view, sources, length, (part, offset) -> System.arraycopy(part, 0, result, offset, part.length));
            view.put(target, result, 0);
        } else {
            ChunkedString result = view.createChunked(target);
            ChunkedString first = sources.getFirst().chunks();
            if (this == NOT && first != null && length > view.limits().writeBytesMax()) {
                view.requireQuota(target, length - first.rows().sizeBytes()); // The gaps will fill many pieces.
            }
            compute(view, sources, length, (part, offset) -> result.write(offset, part));
            result.extend(length);
        }
    }

    /** Passes on the parts of the result with their offsets. It may leave out parts of zeros. */
    private void compute(KeyView view, List<StringValue> sources, int length, ObjIntConsumer<byte[]> result) {
        List<StringValue> others = new ArrayList<>(sources.subList(1, sources.size()));
        for (int offset = 0; offset < length; ) {
            int start = offset;
            others.removeIf(source -> source.length() <= start);
            byte[] part = new byte[Math.min(PART_BYTES, length - offset)];
            view.spend(1 + part.length / StringValue.STEP_BYTES);
            if (this != AND || others.size() == sources.size() - 1) {
                compute(view, sources.getFirst().part(offset, part.length), others, offset, part);
            }
            result.accept(part, offset);
            offset += PART_BYTES;
            if (this != NOT && offset < length && Arrays.equals(part, ZEROS)) { // Dense strings need no seeks.
                offset = endOfGap(sources.getFirst(), others, offset, length) / PART_BYTES * PART_BYTES;
            }
        }
    }

    /** Returns up to where all sources have only zeros, from an offset on. */
    private static int endOfGap(StringValue first, List<StringValue> others, int from, int length) {
        int end = length;
        for (int i = 0; i <= others.size() && end > from; i++) {
            StringValue source = i == 0 ? first : others.get(i - 1);
            int next = source.chunks() == null ? from : source.chunks().nextStored(from);
            end = next < source.length() ? Math.min(end, next) : end;
        }
        return end;
    }

    /** Computes one part into an array of zeros. All the other sources reach into the part. */
    private void compute(KeyView view, byte[] first, List<StringValue> others, int offset, byte[] result) {
        System.arraycopy(first, 0, result, 0, setsFirstApart() ? 0 : first.length);
        byte[] repeated = new byte[this == ONE ? result.length : 0]; // The bits that several sources have.
        int shortest = result.length;
        for (StringValue other : others) {
            byte[] source = other.part(offset, Math.min(result.length, other.length() - offset));
            view.spend(1 + source.length / StringValue.STEP_BYTES);
            shortest = Math.min(shortest, source.length);
            for (int i = 0; i < Math.min(repeated.length, source.length); i++) {
                repeated[i] |= (byte) (result[i] & source[i]);
            }
            combine(result, source, this == AND ? (a, b) -> a & b : this == XOR ? (a, b) -> a ^ b : (a, b) -> a | b);
        }
        switch (this) {
            case AND -> Arrays.fill(result, shortest, result.length, (byte) 0);
            case NOT -> combine(result, first, (_, bits) -> ~bits);
            case ONE -> combine(result, repeated, (any, several) -> any & ~several);
            case DIFF -> combine(result, first, (rest, own) -> own & ~rest);
            case DIFF1 -> combine(result, first, (rest, own) -> rest & ~own);
            case ANDOR -> combine(result, first, (rest, own) -> own & rest);
            case OR, XOR -> {}
        }
    }

    private static void combine(byte[] result, byte[] source, LongBinaryOperator operator) {
        int i = 0;
        for (; i + Long.BYTES <= source.length; i += Long.BYTES) {
            WORDS.set(result, i, operator.applyAsLong((long) WORDS.get(result, i), (long) WORDS.get(source, i)));
        }
        for (; i < source.length; i++) {
            result[i] = (byte) operator.applyAsLong(result[i], source[i]);
        }
    }
}
