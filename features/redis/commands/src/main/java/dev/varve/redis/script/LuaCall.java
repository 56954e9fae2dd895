package dev.varve.redis.script;

import dev.varve.lua.Chunk;
import dev.varve.lua.Meter;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Origin;
import dev.varve.redis.ReplyBytes;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.memory.Allocator;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A call of a script or a function as an operation. Its result is the encoded reply. Thread-safe. */
abstract sealed class LuaCall implements EncodedOperation, Origin.Publisher permits ScriptCall, FunctionCall {

    static final int VERSION_3 = 1;
    static final int READ_ONLY = 2;

    /** The text is only loaded, and nothing is called. */
    static final int LOAD_ONLY = 4;

    static final int IN_PIPELINE = 8;

    /** The number of the result is 1 after {@link UndeclaredReads}. Version 0.6.0 ignores this flag. */
    static final int REPORTS_READS = 128;

    final Scripts scripts;

    /** The number of keys, the keys and the values. */
    final Arguments arguments;

    final int flags;

    /** The limit of the client's node, which also waits that long for the reply. */
    final int timeLimitMillis;

    final @Nullable Origin origin;

    private final List<byte[]> keys;

    /** A run may be repeated, also when a pipeline is split, so the call remembers this. */
    private volatile boolean killed;

    LuaCall(Scripts scripts, Arguments arguments, int flags, int timeLimitMillis, @Nullable Origin origin) {
        this.scripts = scripts;
        this.arguments = arguments;
        this.flags = flags;
        this.origin = origin;
        this.timeLimitMillis = timeLimitMillis;
        int count = countKeys(arguments);
        this.keys = new ArrayList<>(count);
        for (int i = 1; i <= count; i++) {
            if (arguments.bytes(i).length > 0) { // Programs pass an empty name for a key that they do not use.
                keys.add(arguments.key(i));
            }
        }
    }

    /**
     * Returns the number of keys, which is the first argument.
     *
     * @throws CommandException if that is not possible
     */
    static int countKeys(Arguments arguments) {
        long count = arguments.number(0);
        if (count >= arguments.size()) {
            throw new CommandException("ERR Number of keys can't be greater than number of args");
        } else if (count < 0) {
            throw new CommandException("ERR Number of keys can't be negative");
        }
        return (int) count;
    }

    final boolean has(int flag) {
        return (flags & flag) != 0;
    }

    /** Returns whether the write has no commands of a pipeline that the script could delay. */
    boolean isAlone() {
        return !has(IN_PIPELINE);
    }

    void kill() {
        killed = true;
    }

    boolean isKilled() {
        return killed;
    }

    /** Returns a copy with one more flag. */
    abstract LuaCall with(int flag);

    @Override
    public final EncodedOperation inPipeline() {
        return with(IN_PIPELINE);
    }

    /** Returns the text that travels with the call, besides its arguments. */
    abstract byte[] sentText();

    /** Compiles a script if need be, and lets it write a reply, all within the limits. */
    final Result run(KeyView view, Script script, boolean readOnly, ReplyBytes out, BiConsumer<ScriptRun, Chunk> body) {
        UndeclaredReads reads = has(REPORTS_READS) ? new UndeclaredReads(keys) : null;
        try (RunLimits limits = new RunLimits(scripts, this, view, ScriptGroup.of(view))) {
            limits.begin();
            Chunk chunk = script.chunk();
            if (chunk == null) {
                limits.needThread();
                chunk = scripts.compile(script, new Meter(limits));
            }
            body.accept(new ScriptRun(scripts, view, limits, arguments, readOnly, reads), chunk);
        } catch (CommandException e) {
            out.error(e.reply());
        } catch (RunLimits.NotAlone e) {
            return Result.of(Result.Failure.SEND_AGAIN);
        }
        Result reply = out.result();
        return reads != null && reads.found() ? new Result(null, 1, reply.value()) : reply;
    }

    @Override
    public List<byte[]> keys() {
        return keys;
    }

    /** A script may only read a key that it declares, so the view checks the right to write when the script writes. */
    @Override
    public List<byte[]> changedKeys() {
        return List.of();
    }

    @Override
    public List<byte[]> keysWithValue() {
        return List.of();
    }

    @Override
    public boolean returnsValue() {
        return true;
    }

    @Override
    public boolean onlyReads() {
        return has(READ_ONLY);
    }

    @Override
    public long sizeBytes() {
        return arguments.sizeBytes() + sentText().length;
    }

    @Override
    public long paddingBytes() {
        return IntStream.range(0, arguments.size())
                .mapToLong(i -> Allocator.sizeOf(arguments.bytes(i).length) - arguments.bytes(i).length)
                .sum();
    }

    @Override
    public ThreadShare share() {
        return scripts.share();
    }

    @Override
    public boolean needsName() {
        return true;
    }

    @Override
    public long extraNanos() {
        return TimeUnit.MILLISECONDS.toNanos(timeLimitMillis);
    }

    @Override
    public boolean isInPipeline() {
        return has(IN_PIPELINE);
    }

    static byte[] take(ByteBuffer in, int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
