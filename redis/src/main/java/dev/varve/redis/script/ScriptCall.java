package dev.varve.redis.script;

import dev.varve.commands.operations.EncodedOperation;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Result;
import dev.varve.commands.sharing.Tenant;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.lua.Chunk;
import dev.varve.lua.Meter;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.ReplyBytes;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A call of a script as an operation. Its result is the encoded reply. It travels to the leader with the name of the
 * script. A leader that lacks the script has the call {@linkplain #complete sent again} with the text. Thread-safe.
 */
final class ScriptCall implements EncodedOperation {

    /** The first byte of the encoding, which docs/formats/raft-messages.md describes. */
    static final byte TAG = 2;

    static final int VERSION_3 = 1;
    static final int READ_ONLY = 2;

    /** {@code SCRIPT LOAD}: the script is compiled and not run, and the reply is its name. */
    static final int LOAD_ONLY = 4;

    private static final int IN_PIPELINE = 8;
    private static final int WITH_TEXT = 16;

    /** Set by the leader when it decodes the call. It is not sent. */
    private static final int FORWARDED = 256;

    private final Scripts scripts;
    private final String name;

    /** Null for a forwarded call without the text. */
    private final @Nullable Script script;

    /** The number of keys, the keys and the values. */
    private final Arguments arguments;

    private final int flags;

    /** The limit of the client's node, which also waits that long for the reply. */
    private final int timeLimitMillis;

    private final List<byte[]> keys;

    /** A run may be repeated, also when a pipeline is split, so the call remembers this. */
    private volatile boolean killed;

    ScriptCall(
            Scripts scripts,
            String name,
            @Nullable Script script,
            Arguments arguments,
            int flags,
            int timeLimitMillis) {
        this.scripts = scripts;
        this.name = name;
        this.script = script;
        this.arguments = arguments;
        this.flags = flags;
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

    private boolean has(int flag) {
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

    /** Returns the script of a forwarded call, or null. Only the view knows the tenant for whom it is cached. */
    private @Nullable Script received(KeyView view, ScriptGroup group) {
        Tenant user = Tenant.user(view.tenant().user()); // This node does not learn when the connection ends.
        if (script != null && has(WITH_TEXT)) {
            Script cached = scripts.cache().put(script, user, false);
            cached.markLoaded();
            group.carry(cached);
            return cached;
        }
        Script cached = scripts.cache().use(name, user);
        return cached != null ? cached : group.carried(name);
    }

    @Override
    public Result apply(KeyView view) {
        ScriptGroup group = ScriptGroup.of(view);
        Script called = has(FORWARDED) ? received(view, group) : script;
        if (called == null) {
            return Result.of(Result.Failure.SEND_AGAIN);
        }
        ReplyBytes out = new ReplyBytes(has(VERSION_3), view);
        try (RunLimits limits = new RunLimits(scripts, this, view, group)) {
            limits.begin();
            Chunk chunk = called.chunk();
            if (chunk == null) {
                limits.needThread();
                chunk = scripts.compile(called, new Meter(limits));
            }
            if (has(LOAD_ONLY)) {
                out.bulk(name);
            } else {
                new ScriptRun(scripts, view, limits, arguments, has(READ_ONLY)).run(called, chunk, out);
            }
        } catch (CommandException e) {
            out.error(e.reply());
        } catch (RunLimits.NotAlone e) {
            return Result.of(Result.Failure.SEND_AGAIN);
        }
        return out.result();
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
    public EncodedOperation inPipeline() {
        return new ScriptCall(scripts, name, script, arguments, flags | IN_PIPELINE, timeLimitMillis);
    }

    @Override
    public boolean isInPipeline() {
        return has(IN_PIPELINE);
    }

    @Override
    public EncodedOperation complete(Collection<String> carried) {
        int text = carried.contains(name) ? 0 : WITH_TEXT; // The leader keeps the text of the first call.
        carried.add(name);
        return new ScriptCall(scripts, name, script, arguments, (flags & ~IN_PIPELINE) | text, timeLimitMillis);
    }

    // ---- Between nodes ----

    private byte[] sentText() {
        return has(WITH_TEXT) && script != null ? script.text() : new byte[0];
    }

    @Override
    public byte[] encode() {
        byte[] text = sentText();
        ByteBuffer out = ByteBuffer.allocate(
                2 + 2 * Integer.BYTES + Script.NAME_LENGTH + text.length + arguments.encodedBytes());
        out.put(TAG).put((byte) flags).putInt(timeLimitMillis).put(name.getBytes(StandardCharsets.US_ASCII));
        arguments.encode(out.putInt(text.length).put(text));
        return out.array();
    }

    /** Reads a call after its tag. It compiles nothing. */
    static ScriptCall decode(ByteBuffer in, Scripts scripts) {
        int flags = Byte.toUnsignedInt(in.get()) | FORWARDED;
        int timeLimitMillis = in.getInt();
        String name = new String(take(in, Script.NAME_LENGTH), StandardCharsets.US_ASCII);
        byte[] text = take(in, in.getInt());
        Script script = (flags & WITH_TEXT) == 0 ? null : new Script(Script.nameOf(text), text);
        return new ScriptCall(scripts, name, script, Arguments.decode(in), flags, timeLimitMillis);
    }

    private static byte[] take(ByteBuffer in, int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
