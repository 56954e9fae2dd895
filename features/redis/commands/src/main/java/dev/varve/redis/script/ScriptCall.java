package dev.varve.redis.script;

import dev.varve.redis.Arguments;
import dev.varve.redis.Origin;
import dev.varve.redis.ReplyBytes;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import org.jspecify.annotations.Nullable;

/**
 * A call of a script. It travels to the leader with the name of the script. A leader that lacks the script has the
 * call {@linkplain #complete sent again} with the text. Thread-safe.
 */
final class ScriptCall extends LuaCall {

    /** The first byte of the encoding, which docs/formats/raft-messages.md describes. */
    static final byte TAG = 2;

    private static final int WITH_TEXT = 16;

    /** Set by the leader when it decodes the call. It is not sent. */
    private static final int FORWARDED = 256;

    private final String name;

    /** Null for a forwarded call without the text. */
    private final @Nullable Script script;

    ScriptCall(
            Scripts scripts,
            String name,
            @Nullable Script script,
            Arguments arguments,
            int flags,
            int timeLimitMillis,
            @Nullable Origin origin) {
        super(scripts, arguments, flags, timeLimitMillis, origin);
        this.name = name;
        this.script = script;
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
        Script called = has(FORWARDED) ? received(view, ScriptGroup.of(view)) : script;
        if (called == null) {
            return Result.of(Result.Failure.SEND_AGAIN);
        }
        ReplyBytes out = new ReplyBytes(has(VERSION_3), view);
        return run(view, called, has(READ_ONLY), out, (run, chunk) -> {
            if (has(LOAD_ONLY)) {
                out.bulk(name);
            } else {
                run.run(called, chunk, out);
            }
        });
    }

    @Override
    LuaCall with(int flag) {
        return new ScriptCall(scripts, name, script, arguments, flags | flag, timeLimitMillis, origin);
    }

    @Override
    public EncodedOperation complete(Collection<String> carried) {
        int text = carried.contains(name) ? 0 : WITH_TEXT; // The leader keeps the text of the first call.
        carried.add(name);
        return new ScriptCall(scripts, name, script, arguments, (flags & ~IN_PIPELINE) | text, timeLimitMillis, origin);
    }

    @Override
    public EncodedOperation from(Origin.Source source) {
        return new ScriptCall(scripts, name, script, arguments, flags, timeLimitMillis, source.uncounted());
    }

    // ---- Between nodes ----

    @Override
    byte[] sentText() {
        return has(WITH_TEXT) && script != null ? script.text() : new byte[0];
    }

    @Override
    public byte[] encode() {
        byte[] text = sentText();
        byte[] end = Origin.encode(origin);
        ByteBuffer out = ByteBuffer.allocate(
                2 + 2 * Integer.BYTES + Script.NAME_LENGTH + text.length + arguments.encodedBytes() + end.length);
        out.put(TAG).put((byte) flags).putInt(timeLimitMillis).put(name.getBytes(StandardCharsets.US_ASCII));
        arguments.encode(out.putInt(text.length).put(text));
        return out.put(end).array();
    }

    /** Reads a call after its tag. It compiles nothing. */
    static ScriptCall decode(ByteBuffer in, Scripts scripts) {
        int flags = Byte.toUnsignedInt(in.get()) | FORWARDED;
        int timeLimitMillis = in.getInt();
        String name = new String(take(in, Script.NAME_LENGTH), StandardCharsets.US_ASCII);
        byte[] text = take(in, in.getInt());
        Script script = (flags & WITH_TEXT) == 0 ? null : new Script(Script.nameOf(text), text);
        return new ScriptCall(scripts, name, script, Arguments.decode(in), flags, timeLimitMillis, Origin.decode(in));
    }
}
