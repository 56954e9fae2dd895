package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Origin;
import dev.varve.redis.ReplyBytes;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A call of a function. It travels with the function's name, and the node that runs it finds the library. So it sees
 * the libraries as it sees the users. With {@link #LOAD_ONLY} it finds out which functions some code registers.
 * Thread-safe.
 */
final class FunctionCall extends LuaCall {

    /** The first byte of the encoding, which docs/formats/raft-messages.md describes. */
    static final byte TAG = 5;

    /** The command is {@code FCALL_RO}. {@code FCALL} is a read too, if the client's node knows that it can be. */
    static final int ASKS_READ_ONLY = 16;

    /** The first byte of a result that describes a library. No reply begins with it. */
    static final byte LIBRARY = 0;

    /** The name of the function, or the code of a library. */
    private final byte[] text;

    FunctionCall(
            Scripts scripts,
            byte[] text,
            Arguments arguments,
            int flags,
            int timeLimitMillis,
            @Nullable Origin origin) {
        super(scripts, arguments, flags, timeLimitMillis, origin);
        this.text = text;
    }

    @Override
    public Result apply(KeyView view) {
        ReplyBytes out = new ReplyBytes(has(VERSION_3), view);
        if (has(LOAD_ONLY)) {
            return inspect(view, out);
        }
        Libraries.Found found = scripts.functions().libraries().known().find(new String(text, ISO_8859_1));
        if (found == null) {
            out.error(Functions.NOT_FOUND);
            return out.result();
        }
        boolean readOnly = Functions.onlyReads(found.function());
        if (has(ASKS_READ_ONLY) && !readOnly) {
            out.error("ERR Can not execute a script with write flag using *_ro command.");
            return out.result();
        } else if (has(READ_ONLY) && !readOnly) {
            throw new StoreException(
                    StoreException.Kind.OVERLOADED,
                    "the function has just been replaced by one that writes; try again");
        }
        Script script = cached(found.library(), view);
        return run(
                view,
                script,
                readOnly,
                out,
                (run, chunk) -> run.runFunction(script, chunk, found.function().name(), out));
    }

    private Script cached(Library library, KeyView view) {
        Tenant user = Tenant.user(view.tenant().user());
        Script script = scripts.cache().use(library.digest(), user);
        return script != null ? script : scripts.cache().put(Script.of(library), user, true);
    }

    /** The result has the row of a library without its name and code, or an error. */
    private Result inspect(KeyView view, ReplyBytes out) {
        return run(view, cached(new Library("", text, List.of()), view), true, out, (run, chunk) -> {
            Registry registry = run.load(chunk);
            Library library = new Library("", new byte[0], registry.functions());
            if (library.functions().isEmpty()) {
                throw new CommandException("ERR No functions registered");
            } else if (library.sizeBytes() > Libraries.BYTES_MAX) {
                throw new CommandException("ERR " + LibraryChange.tooLarge(library.sizeBytes()));
            }
            out.encoded(new byte[] {LIBRARY});
            out.encoded(library.encode());
        });
    }

    @Override
    LuaCall with(int flag) {
        return new FunctionCall(scripts, text, arguments, flags | flag, timeLimitMillis, origin);
    }

    @Override
    public EncodedOperation complete(Collection<String> carried) {
        return new FunctionCall(scripts, text, arguments, flags & ~IN_PIPELINE, timeLimitMillis, origin);
    }

    @Override
    public EncodedOperation from(Origin.Source source) {
        return new FunctionCall(scripts, text, arguments, flags, timeLimitMillis, source.uncounted());
    }

    // ---- Between nodes ----

    @Override
    byte[] sentText() {
        return text;
    }

    @Override
    public byte[] encode() {
        byte[] end = Origin.encode(origin);
        ByteBuffer out =
                ByteBuffer.allocate(2 + 2 * Integer.BYTES + text.length + arguments.encodedBytes() + end.length);
        arguments.encode(out.put(TAG)
                .put((byte) flags)
                .putInt(timeLimitMillis)
                .putInt(text.length)
                .put(text));
        return out.put(end).array();
    }

    /** Reads a call after its tag. */
    static FunctionCall decode(ByteBuffer in, Scripts scripts) {
        int flags = Byte.toUnsignedInt(in.get());
        int timeLimitMillis = in.getInt();
        byte[] text = take(in, in.getInt());
        return new FunctionCall(scripts, text, Arguments.decode(in), flags, timeLimitMillis, Origin.decode(in));
    }
}
