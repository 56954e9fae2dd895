package dev.varve.redis.script;

import dev.varve.lua.Chunk;
import dev.varve.lua.DepthException;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaError;
import dev.varve.lua.LuaFunction;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Meter;
import dev.varve.lua.Values;
import dev.varve.lua.library.StandardLibrary;
import dev.varve.redis.Arguments;
import dev.varve.redis.Call;
import dev.varve.redis.CommandException;
import dev.varve.redis.EmptyKey;
import dev.varve.redis.MissingFeature;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommand.Flag;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.ReplyWriter;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.storage.StoreException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** One run of a script on a view: everything that the libraries keep between their calls. Not thread-safe. */
final class ScriptRun {

    /** The work of a command besides the reads and writes, which the view counts. */
    private static final int COMMAND_STEPS = 10;

    private static final int LOG_LINES_MAX = 100;

    /** Commands of Redis that belong to a connection or a server, and so have no function on a view. */
    private static final Set<String> NOT_ALLOWED = Set.of(("acl asking auth bgrewriteaof bgsave client cluster command"
                    + " config debug discard eval eval_ro evalsha evalsha_ro exec fcall fcall_ro function hello lastsave"
                    + " latency module monitor multi psubscribe pubsub punsubscribe quit readonly readwrite reset role"
                    + " save script sentinel shutdown slowlog ssubscribe subscribe sunsubscribe unsubscribe unwatch"
                    + " watch")
            .split(" ", -1));

    private final Scripts scripts;
    private final KeyView view;
    private final RunLimits limits;
    private final Meter meter;
    private final boolean readOnly;
    private final @Nullable UndeclaredReads reads;
    private final LuaTable keys;
    private final LuaTable values;
    private final List<String> logLines = new ArrayList<>(0);

    private Database database;
    private boolean version3;
    private boolean hasWritten;
    private @Nullable JsonLibrary json;
    private @Nullable ScriptRandom random;

    /** Null unless the code of a library runs. */
    private @Nullable Registry registry;

    /** The last error that stands for a limit. */
    private @Nullable LuaError limitError;

    /**
     * @param arguments the number of keys, the keys and the values
     * @param reads null unless the client caches the reply
     */
    ScriptRun(
            Scripts scripts,
            KeyView view,
            RunLimits limits,
            Arguments arguments,
            boolean readOnly,
            @Nullable UndeclaredReads reads) {
        this.scripts = scripts;
        this.view = view;
        this.limits = limits;
        this.meter = new Meter(limits);
        this.readOnly = readOnly;
        this.reads = reads;
        this.database = arguments.database();
        int firstValue = 1 + (int) arguments.number(0);
        this.keys = table(arguments, 1, firstValue);
        this.values = table(arguments, firstValue, arguments.size());
    }

    static ScriptRun of(Frame frame) {
        return (ScriptRun) frame.context();
    }

    private LuaTable table(Arguments arguments, int from, int to) {
        LuaTable table = new LuaTable(meter, to - from, 0);
        meter.keep(table);
        for (int i = from; i < to; i++) {
            meter.allocateString(arguments.bytes(i).length);
            table.put(i - from + 1, new String(arguments.bytes(i), StandardCharsets.ISO_8859_1));
        }
        return table;
    }

    /** Runs a script, and writes its result or its error. After an error the script's changes stay in the view. */
    void run(Script script, Chunk chunk, ReplyWriter out) {
        run(script, script.name(), () -> chunk.run(meter, this), out);
    }

    /** Runs the code of a library, and then one of the functions that it has registered. */
    void runFunction(Script library, Chunk chunk, String name, ReplyWriter out) {
        LuaFunction function = load(chunk).callback(name);
        run(library, name, () -> chunk.call(function, meter, this, keys, values), out);
    }

    /**
     * Runs the code of a library, and returns what it has registered.
     *
     * @throws CommandException if the code raises an error
     */
    Registry load(Chunk chunk) {
        Registry loading = new Registry();
        registry = loading;
        try {
            chunk.run(meter, this);
        } catch (LuaError e) {
            throw new CommandException("ERR Error registering functions: " + message(e));
        } catch (DepthException e) {
            throw overflow(e);
        }
        registry = null;
        logLines.clear(); // Each call would repeat them.
        return loading;
    }

    private void run(Script script, String name, Supplier<@Nullable Object> body, ReplyWriter out) {
        try {
            Object result = body.get();
            new ReplyConversion(meter, out, version3).write(result, 0);
        } catch (LuaError e) {
            if (e.equals(limitError)) {
                throw RunLimits.exceeded(String.valueOf(e.value()));
            }
            out.error(message(e) + " script: " + name + ", on @" + script.chunkName() + ":" + e.line() + ".");
        } catch (DepthException e) {
            throw overflow(e);
        }
        limits.spend(meter.unreportedSteps());
        logLines.forEach(line -> scripts.log(view.tenant(), name, line));
    }

    private static StoreException overflow(DepthException cause) {
        return RunLimits.exceeded("stack overflow in the script: " + cause.getMessage());
    }

    private String message(LuaError error) {
        if (error.value() instanceof LuaTable table) {
            String text = Values.string(table.get("err"), meter);
            return text == null ? "ERR unknown error" : ReplyConversion.line(text, meter);
        }
        return "ERR " + ReplyConversion.line(StandardLibrary.text(error.value(), meter), meter);
    }

    // ---- For the libraries ----

    /**
     * Carries out a command.
     *
     * @param dropsReply whether the script ignores the reply. {@code PUBLISH} then asks no other node for its count
     * @throws CommandException if it is refused
     */
    LuaReply call(byte[][] all, boolean dropsReply) {
        meter.spend(COMMAND_STEPS);
        limits.checkTime();
        LuaReply reply = new LuaReply(meter, version3);
        try (ScriptView own = new ScriptView(view, limits)) {
            Call call =
                    new Call(new Arguments(all), database, own, scripts.node(), dropsReply ? null : limits.origin());
            RedisCommand command = RedisCommands.find(all[0]);
            if (command == null) {
                callWithoutKeys(call, reply);
            } else {
                call(command, call, reply);
            }
        }
        return reply;
    }

    private void call(RedisCommand command, Call call, ReplyWriter reply) {
        requireArity(command.accepts(call.size()));
        if (command.has(Flag.NO_SCRIPT)) {
            throw notAllowed();
        } else if (readOnly && command.has(Flag.WRITE)) {
            throw new CommandException("ERR Write commands are not allowed from read-only scripts.");
        }
        EmptyKey.check(command, call);
        if (reads != null) {
            reads.note(command, call);
        }
        if (!hasWritten && command.has(Flag.WRITE)) { // As in Redis, the first write decides when memory is full.
            hasWritten = true;
            if (command.takesItems() || !command.has(Flag.DENY_OOM)) {
                view.noteTaker();
            }
        }
        command.function().run(call, reply);
    }

    private void callWithoutKeys(Call call, ReplyWriter reply) {
        if (call.is(0, "SELECT")) {
            requireArity(call.size() == 2);
            database = call.database(1);
            reply.ok();
        } else if (call.is(0, "WAIT")) {
            requireArity(call.size() == 3);
            reply.integer(0);
        } else if (call.is(0, "WAITAOF")) {
            requireArity(call.size() == 4);
            reply.array(2);
            reply.integer(1);
            reply.integer(0);
        } else if (NOT_ALLOWED.contains(call.shown(0).toLowerCase(Locale.ROOT))) {
            throw notAllowed();
        } else {
            MissingFeature missing = MissingFeature.of(call.shown(0));
            throw new CommandException("ERR Unknown Redis command called from script"
                    + (missing == null ? "" : ", since " + missing.explanation()));
        }
    }

    private static void requireArity(boolean correct) {
        if (!correct) {
            throw new CommandException("ERR Wrong number of args calling Redis command from script");
        }
    }

    private static CommandException notAllowed() {
        return new CommandException("ERR This Redis command is not allowed from script");
    }

    boolean isLoading() {
        return registry != null;
    }

    Registry registry(Frame frame) {
        if (registry == null) {
            throw RedisLibrary.refusal(frame, "redis.register_function can only be called on FUNCTION LOAD command");
        }
        return registry;
    }

    /** {@code os.clock()}. */
    double clockSeconds() {
        return limits.computedNanos() / 1e9;
    }

    LuaTable keys() {
        return keys;
    }

    LuaTable values() {
        return values;
    }

    void setVersion3(boolean version3) {
        this.version3 = version3;
    }

    JsonLibrary json() {
        json = json == null ? new JsonLibrary() : json;
        return json;
    }

    ScriptRandom random() {
        random = random == null ? new ScriptRandom(view.random().nextLong()) : random;
        return random;
    }

    /** Keeps a line until the run ends, since a run that is stopped starts again. Writing it may block. */
    void log(String line) {
        limits.needThread();
        if (logLines.size() < LOG_LINES_MAX) {
            logLines.add(ReplyConversion.line(line, meter));
            meter.keepBytes(2L * line.length());
        }
    }

    /** Marks an error that the script may catch, but that otherwise fails the whole write. */
    LuaError asLimit(LuaError error) {
        limitError = error;
        return error;
    }
}
