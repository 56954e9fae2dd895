package dev.varve.redis.script;

import dev.varve.lua.Chunk;
import dev.varve.lua.Meter;
import dev.varve.lua.Supervisor;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.RedisNode;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.NumberedRead;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The scripts of one node: their cache, their limits, and the operations that call them. Every server has one, because
 * every node may lead. It decodes all forwarded operations, and leaves those that are no scripts to the
 * {@link RedisNode}. Thread-safe.
 */
public final class Scripts implements EncodedOperation.Decoder {

    public static final Duration TIME_LIMIT_MAX = Duration.ofHours(1);

    /** The stack that the threads of the read pool need for scripts. Only the part that is used takes memory. */
    public static final int STACK_BYTES = Chunk.STACK_BYTES;

    private static final long CACHE_BYTES = 16L << 20;
    private static final long DEFAULT_MEMORY_BYTES_MIN = 64L << 20;
    private static final long DEFAULT_MEMORY_BYTES_MAX = 1L << 30;

    /** More text, of one script or of one transaction, is compiled by a thread of the read pool. */
    public static final int AT_ONCE_BYTES_MAX = 64 << 10;

    /** One tenant's texts that event loops compile in a tenth of a second. That takes them a few milliseconds. */
    private static final int AT_ONCE_BYTES_PER_PERIOD = 4 * AT_ONCE_BYTES_MAX;

    private static final int LOG_LINES_PER_SECOND = 100;
    static final Arguments NO_KEYS = new Arguments(new byte[][] {{'0'}});

    /** For texts whose length bounds the work and the memory of the compiler. */
    private static final Supervisor UNLIMITED = new Supervisor() {
        @Override
        public void worked(long steps) {}

        @Override
        public long grant(long bytes) {
            return Long.MAX_VALUE;
        }

        @Override
        public void goesDeep() {}
    };

    /**
     * What scripts may use.
     *
     * @param timeLimit how much processor time a script, or all scripts of a transaction, may take
     * @param memoryBytes how much a script may allocate; at most a third of the heap is allowed. 0 stands for a
     *     quarter of the heap, from 64 MiB to 1 GiB
     * @param readThreads the size of the read pool, of which scripts use half
     * @param heapBytes the size of the heap. The cache, and the memory that running scripts share, take a 16th each
     */
    public record Limits(Duration timeLimit, long memoryBytes, int readThreads, long heapBytes) {}

    private final RedisNode node;
    private final Limits limits;
    private final LongSupplier clock;
    private final LongSupplier cpuClock;
    private final Consumer<String> log;
    private final ScriptCache cache;
    private final SharedScripts shared;
    private final ScriptMemory memory;
    private final ThreadShare share;
    private final Functions functions = new Functions(this);
    private final LongRuns longRuns = new LongRuns();
    private final RateBudget compiledAtOnce =
            new RateBudget(AT_ONCE_BYTES_PER_PERIOD, AT_ONCE_BYTES_PER_PERIOD, Duration.ofMillis(100));
    private final RateBudget logLines =
            new RateBudget(LOG_LINES_PER_SECOND, LOG_LINES_PER_SECOND / 2, Duration.ofSeconds(1));
    private volatile int timeLimitMillis;

    /**
     * @param clock a monotonic time in nanoseconds
     * @param cpuClock the processor time of the calling thread, in nanoseconds
     * @param log takes the lines of {@code redis.log}
     */
    public Scripts(RedisNode node, Limits limits, LongSupplier clock, LongSupplier cpuClock, Consumer<String> log) {
        this.node = node;
        this.limits = limits;
        this.clock = clock;
        this.cpuClock = cpuClock;
        this.log = log;
        this.cache = new ScriptCache(Math.min(CACHE_BYTES, limits.heapBytes / 16));
        this.shared = new SharedScripts(cache);
        this.memory = new ScriptMemory(limits.heapBytes / 16);
        this.share = new ThreadShare(Math.max(1, limits.readThreads / 2));
        node.setShare(share);
        setTimeLimitMillis(0);
    }

    // ---- Settings and counts ----

    /** Returns the time limit for the scripts of this node's clients. */
    public long timeLimitMillis() {
        return timeLimitMillis;
    }

    /** Changes the time limit, up to {@link #TIME_LIMIT_MAX}. 0 restores the limit that the server started with. */
    public void setTimeLimitMillis(long millis) {
        timeLimitMillis =
                Math.clamp(millis == 0 ? limits.timeLimit.toMillis() : millis, 1, (int) TIME_LIMIT_MAX.toMillis());
    }

    public int cachedScripts() {
        return cache.size();
    }

    public long cachedBytes() {
        return cache.usedBytes();
    }

    // ---- Commands ----

    public Functions functions() {
        return functions;
    }

    public SharedScripts shared() {
        return shared;
    }

    /** Returns the script with a SHA-1, in capitals or not; or null. */
    public @Nullable Script find(String name) {
        return name.length() == Script.NAME_LENGTH ? cache.find(name.toLowerCase(Locale.ROOT)) : null;
    }

    public void flush() {
        cache.clear();
    }

    /**
     * Ends the long runs of some tenants on this node, which then write nothing. Their calls that wait for a thread get
     * one at once, and end in the same way unless they are short. Returns whether there are any of either kind.
     */
    public boolean kill(Predicate<Tenant> tenants) {
        boolean waited = share.expel(tenants, LongRuns::runKilled); // First, or they would take the freed threads.
        return longRuns.kill(tenants) || waited;
    }

    /** Ends every long run from now on, because the server stops and no client waits any more. */
    public void stop() {
        longRuns.close();
    }

    /** Lets the scripts of a connection that has ended count with those of all other such connections. */
    public void disown(Tenant connection) {
        cache.transfer(connection, Tenant.ANONYMOUS);
    }

    /**
     * Returns the script that {@code EVAL} or {@code EVALSHA} names, and caches a new one.
     *
     * @param mayCompile false to leave even a short text to the read pool
     * @throws CommandException if the script is unknown or wrong, or the number of keys is wrong
     */
    public Script named(Tenant tenant, Arguments arguments, boolean bySha1, boolean mayCompile) {
        Script script = null;
        if (!bySha1 || arguments.bytes(1).length == Script.NAME_LENGTH) {
            LuaCall.countKeys(arguments.from(2));
            script = bySha1
                    ? cache.use(arguments.text(1).toLowerCase(Locale.ROOT), tenant)
                    : add(tenant, arguments.bytes(1), false, mayCompile);
        }
        if (script == null) {
            throw unknown();
        }
        return script;
    }

    public static CommandException unknown() {
        return new CommandException("NOSCRIPT No matching script. Please use EVAL.");
    }

    /**
     * Plans a call.
     *
     * @param arguments those of {@code EVAL} or {@code EVALSHA}, with their database
     * @param readOnly whether the command ends in {@code _RO}
     */
    public Plan call(Script script, Arguments arguments, boolean readOnly, boolean version3) {
        if (readOnly && script.declaresWrites()) {
            throw new CommandException("ERR Can not execute a script with write flag using *_ro command.");
        }
        int flags = (version3 ? LuaCall.VERSION_3 : 0) | (readOnly || script.noWrites() ? LuaCall.READ_ONLY : 0);
        return Plan.encoded(
                new ScriptCall(this, script.name(), script, arguments.from(2), flags, timeLimitMillis, null));
    }

    /** Plans the rest of {@code SCRIPT LOAD}, after {@link #load}. */
    public Plan planLoad(Script script) {
        int flags = LuaCall.LOAD_ONLY | LuaCall.READ_ONLY;
        return script.chunk() == null
                ? Plan.encoded(new ScriptCall(this, script.name(), script, NO_KEYS, flags, timeLimitMillis, null))
                : Plan.reply(out -> out.bulk(script.name()));
    }

    /**
     * Returns the script of {@code SCRIPT LOAD}, and caches a new one.
     *
     * @param mayCompile false to leave even a short text to the read pool
     */
    public Script load(Tenant tenant, byte[] text, boolean mayCompile) {
        return add(tenant, text, true, mayCompile);
    }

    /** A new script enters the cache before it is compiled. */
    private Script add(Tenant tenant, byte[] text, boolean byLoad, boolean mayCompile) {
        Script script = cache.put(new Script(Script.nameOf(text), text), tenant, byLoad);
        if (mayCompile
                && script.chunk() == null
                && text.length <= AT_ONCE_BYTES_MAX
                && compiledAtOnce.tryTake(tenant, text.length, nanos())) {
            compile(script, new Meter(UNLIMITED));
        }
        return script;
    }

    @Override
    public EncodedOperation decode(byte[] bytes) {
        return decode(ByteBuffer.wrap(bytes));
    }

    @Override
    public EncodedOperation decode(ByteBuffer in) {
        if (!in.hasRemaining() || (in.get(0) != ScriptCall.TAG && in.get(0) != FunctionCall.TAG)) {
            return node.decode(in);
        }
        try {
            return in.get() == ScriptCall.TAG ? ScriptCall.decode(in, this) : FunctionCall.decode(in, this);
        } catch (BufferUnderflowException | CommandException e) {
            throw new IllegalArgumentException("a forwarded script is malformed", e);
        }
    }

    @Override
    public NumberedRead decodeRead(byte kind, long first, long second, byte[] key) {
        return node.decodeRead(kind, first, second, key);
    }

    // ---- For calls and runs ----

    /** Compiles a script, and drops it from the cache if that is not possible. */
    Chunk compile(Script script, Meter meter) {
        try {
            Chunk chunk = script.compile(meter, cache.capacityBytes());
            cache.recount(script);
            return chunk;
        } catch (CommandException e) {
            cache.remove(script.name());
            throw e;
        }
    }

    void log(Tenant tenant, String name, String line) {
        if (logLines.tryTake(tenant, 1, nanos())) {
            log.accept("Script " + name + ": " + line.replaceAll("[\\p{Cc}\\p{Zl}\\p{Zp}]", " "));
        }
    }

    public RedisNode node() {
        return node;
    }

    long nanos() {
        return clock.getAsLong();
    }

    long cpuNanos() {
        return cpuClock.getAsLong();
    }

    ScriptCache cache() {
        return cache;
    }

    LongRuns longRuns() {
        return longRuns;
    }

    long memoryLimitBytes() {
        long wanted = limits.memoryBytes == 0
                ? Math.clamp(limits.heapBytes / 4, DEFAULT_MEMORY_BYTES_MIN, DEFAULT_MEMORY_BYTES_MAX)
                : limits.memoryBytes;
        return Math.min(wanted, limits.heapBytes / 3);
    }

    ScriptMemory memory() {
        return memory;
    }

    ThreadShare share() {
        return share;
    }
}
