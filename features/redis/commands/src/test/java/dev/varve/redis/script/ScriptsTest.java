package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.redis.Arguments;
import dev.varve.redis.Audience;
import dev.varve.redis.Origin;
import dev.varve.redis.Publication;
import dev.varve.redis.RedisCall;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.RedisNode;
import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Scripts on a sequencer with four threads. Their clock moves only when a test moves it. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ScriptsTest {

    private static final int THREADS = 4;
    private static final long HEAP_BYTES = 32 << 20;
    private static final long MINUTE = Duration.ofMinutes(1).toNanos();

    private static final Tenant ANN = Tenant.user("ann");
    private static final Tenant BOB = Tenant.user("bob");

    /** Each line has a script and, behind {@code =>}, its reply in RESP3. */
    private static final String REPLIES = """
            return {1.9, 'a', true, false, {ok = 'fine'}, nil, 2} => *5 :1 $1 a :1 _ +fine
            return {{double = 0.5}, {map = {a = 1}}, {set = {b = 1}}, {big_number = '7'}} => *4 ,0.5 %1 $1 a :1 ~1 $1 b (7
            redis.setresp(3) return {false, {verbatim_string = {format = 'txt', string = 'a'}}} => *2 #f =5 txt:a
            return {redis.error_reply('bad'), redis.error_reply('-MY own'), {err = 'a\\nb'}} => *3 -ERR bad -MY own -a b
            return {redis.call('set', KEYS[1], 0.1).ok, redis.call('get', KEYS[1]), ARGV[1]} => *3 $2 OK $3 0.1 $1 v
            redis.call('zadd', 'z', 1e15, 'a') return redis.call('zrange', 'z', 0, 0, 'withscores') => *2 $1 a $16 1000000000000000
            redis.setresp(3) redis.call('hset', 'h', 'a', 1) return redis.call('hgetall', 'h').map.a => $1 1
            return {redis.call('get', 'none') == false, redis.call('mget', 'none', 'none')} => *2 :1 *2 _ _
            redis.call('select', 3) redis.call('set', 'd', 3) redis.call('select', 0) return redis.call('get', '@redis-db/3/d') => $1 3
            return redis.pcall('get') => -ERR Wrong number of args calling Redis command from script
            return redis.pcall('multi') => -ERR This Redis command is not allowed from script
            return {pcall(redis.call, 'nope')} => *2 _ $44 ERR Unknown Redis command called from script
            return redis.pcall('FT.SEARCH') => -ERR Unknown Redis command called from script, since Varve does not support search indexes. Keep a Redis for them
            return {server == redis, server.call('incr', 'visits'), server.pcall('get', 'visits')} => *3 :1 :1 $1 1
            server.call = 1 => -ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.
            return redis.call('blpop', 'none', 0) => _
            redis.call('get', {}) => -ERR Lua redis lib command arguments must be strings or integers script: SHA, on @user_script:1.
            return io => -ERR user_script:1: Script attempted to access nonexistent global variable 'io' script: SHA, on @user_script:1.
            return {next(os) == 'clock', next(os, 'clock') == nil, os.clock()} => *3 :1 :1 :0
            os.clock = 1 => -ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.
            return redis.call('xread', 'block', 0, 'streams', 'none', '$') => _
            return redis.call('waitaof', 1, 1, 0) => *2 :1 :0
            redis.call = 1 => -ERR user_script:1: Attempt to modify a readonly table script: SHA, on @user_script:1.
            return cjson.encode({a = {1, cjson.null, 'é/'}, b = {}}) => $28 {"a":[1,null,"é\\/"],"b":{}}
            return cjson.decode('{"a": [1, "\\\\u0041"]}').a => *2 :1 $1 A
            return {pcall(cjson.decode, ('['):rep(2000))} => *2 _ $62 Found too many nested data structures (1001) at character 1001
            cjson.encode_number_precision(2) return cjson.encode(1 / 3) => $4 0.33
            return cjson.encode(1 / 3) => $16 0.33333333333333
            return {cmsgpack.pack({1, -200, 'a'}):byte(1, -1)} => *7 :147 :1 :209 :255 :56 :161 :97
            return {cmsgpack.unpack_one(cmsgpack.pack({a = 1}, 70000), 4)} => *2 :-1 :70000
            local t = {b = nil, a = 1} t.b = 2 return cjson.encode(t) => $13 {"a":1,"b":2}
            return {struct.unpack('>hBc0d', struct.pack('>hBc0d', -2, 2, 'ab', 3))} => *4 :-2 $2 ab :3 :14
            return {bit.tohex(bit.bor(bit.lshift(1, 31), 255)), bit.bnot(0)} => *2 $8 800000ff :-1
            math.randomseed(0) return math.random(1000000) => :170829
            return redis.sha1hex('') => $40 da39a3ee5e6b4b0d3255bfef95601890afd80709
            """;

    private final AtomicLong nanos = new AtomicLong();
    private final AtomicLong cpuNanos = new AtomicLong();
    private final List<String> log = new CopyOnWriteArrayList<>();
    private final ExecutorService pool = Executors.newFixedThreadPool(
            THREADS,
            Thread.ofPlatform().name("pool-", 1).stackSize(Scripts.STACK_BYTES).factory());
    private final Scripts scripts = node();

    /** Gets a permit whenever a thread of the pool reads the clock of scripts. */
    private final Semaphore clockReads = new Semaphore(0);

    private volatile long tickNanos;

    /** Whether the time passes without the processor, as while a script waits for the disk. */
    private volatile boolean waits;

    private Store store;
    private LocalSequencer sequencer;

    private Scripts node() {
        Scripts.Limits limits = new Scripts.Limits(Duration.ofSeconds(1), 8 << 20, THREADS, HEAP_BYTES);
        return new Scripts(new RedisNode(), limits, this::clock, cpuNanos::get, log::add);
    }

    private long clock() {
        if (Thread.currentThread().getName().startsWith("pool-") && clockReads.availablePermits() < 1000) {
            clockReads.release();
        }
        return pass(tickNanos);
    }

    private long pass(long moreNanos) {
        cpuNanos.addAndGet(waits ? 0 : moreNanos);
        return nanos.addAndGet(moreNanos);
    }

    @BeforeAll
    void open(@TempDir Path directory) {
        store = Store.open(directory, StoreOptions.defaults());
        sequencer = new LocalSequencer(store, pool);
    }

    @AfterAll
    void close() {
        tickNanos = MINUTE;
        sequencer.close();
        pool.close();
        store.close();
    }

    private static Arguments arguments(Stream<String> words) {
        return new Arguments(words.map(word -> word.getBytes(ISO_8859_1)).toArray(byte[][]::new));
    }

    private static EncodedOperation call(Scripts node, String script, String... rest) {
        Arguments arguments = arguments(Stream.concat(Stream.of("EVAL", script), Stream.of(rest)));
        return (EncodedOperation)
                node.call(node.named(Tenant.ANONYMOUS, arguments, false, true), arguments, false, true)
                        .operations()
                        .getFirst();
    }

    /** Returns the last reply with spaces for line ends, or the reason why nothing was written. */
    private CompletableFuture<String> submit(EncodedOperation... operations) {
        return submit(Tenant.ANONYMOUS, operations);
    }

    private CompletableFuture<String> submit(Tenant tenant, EncodedOperation... operations) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        Write write = new Write().continueOnFailure(Integer.MAX_VALUE);
        Stream.of(operations).forEach(write::add);
        sequencer.submit(
                write.command(new Sender(Sender.ANONYMOUS.user(), 0, 0, tenant)),
                Durability.ACCEPTED,
                outcome::complete);
        return outcome.thenApply(ended -> {
            if (ended instanceof Outcome.Failed failed) {
                return "failed: " + failed.failure().getMessage();
            }
            Result result = ((Outcome.Committed) ended).results().getLast();
            return result.failure() != null
                    ? result.failure().name()
                    : new String(Objects.requireNonNull(result.value()), ISO_8859_1)
                            .replace("\r\n", " ")
                            .strip();
        });
    }

    private String eval(String script) {
        return submit(call(scripts, script, "1", "k", "v")).join();
    }

    private String whileTimePasses(EncodedOperation operation) {
        return whileTimePasses(operation, 10_000_000);
    }

    private String whileTimePasses(EncodedOperation operation, long nanosPerRead) {
        tickNanos = nanosPerRead;
        try {
            return submit(operation).join();
        } finally {
            tickNanos = 0;
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            redis.call('publish', 'c', 1) return 0                                             | :0 | 0
            return redis.call('publish', 'c', 1)                                               | :7 | 1
            local n = redis.pcall('spublish', 'c', 1) return n                                 | :7 | 1
            local t = {} table.insert(t, redis.call('publish', 'c', 1)) return t[1]            | :7 | 1
            local function f() type(1) end f() return select(2, pcall(redis.call, 'publish', 'c', 1)) | :7 | 1
            """)
    void onlyAScriptThatReadsTheCountOfPublishAsksTheClientsNode(String script, String reply, int questions) {
        AtomicLong asked = new AtomicLong();
        Scripts node = node();
        node.node().setAudience(new Audience() {
            @Override
            public long receivers(Publication publication, IntConsumer spend) {
                return 2;
            }

            @Override
            public String originName() {
                return "follower";
            }

            @Override
            public long receiversAt(Origin origin, Publication publication, KeyView view) {
                asked.incrementAndGet();
                return origin.node().equals("follower") ? 5 : 0;
            }
        });
        Origin.Source source = Objects.requireNonNull(Origin.Source.of(node.node(), User.administrator("ann")));
        EncodedOperation sent = ((Origin.Publisher) call(node, script, "0")).from(source);

        assertThat(submit(node.decode(sent.encode())).join()).isEqualTo(reply);
        assertThat(Long.signum(asked.get())).isEqualTo(questions);
    }

    @TestFactory
    Stream<DynamicTest> scriptsReplyAsInRedis() {
        return LuaReply.bytesOf(REPLIES)
                .lines()
                .map(line -> line.split(" => ", -1))
                .map(parts -> DynamicTest.dynamicTest(
                        parts[0],
                        () -> assertThat(eval(parts[0]))
                                .isEqualTo(parts[1].replace("SHA", Script.nameOf(parts[0].getBytes(ISO_8859_1))))));
    }

    @Test
    void aScriptThatRaisesAnErrorKeepsItsEarlierChanges() {
        assertThat(eval("redis.call('set', 'kept', 'x')\nredis.call('incr', 'kept')"))
                .matches("-ERR value is not an integer or out of range script: \\w{40}, on @user_script:2\\.");
        assertThat(eval("return redis.call('get', 'kept')")).isEqualTo("$1 x");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            pcall(string.rep, 'x', 1e9)                                | --script-memory-limit
            local t = {} while true do t[#t + 1] = redis.pcall('echo', ('x'):rep(1e5)) end | --script-memory-limit
            local t while true do t = {t, cjson.new().encode} end      | --script-memory-limit
            local function f() pcall(f) end f()                        | nested more than 2000 levels
            pcall(string.find, ('a'):rep(300), ('a?'):rep(300))        | nested more than 200 levels
            pcall(cmsgpack.unpack, ('\\145'):rep(2000))                | nested more than 1000 levels
            local function f(n) if n > 0 then f(n - 1) end cjson.decode(('['):rep(2000)) end f(300) | too many nested
            cjson.decode(('['):rep(2000))                              | too many nested data structures
            cjson.encode_max_depth(1e6) local t = {} t[1] = t pcall(cjson.encode, t) | nested more than 1000 levels
            local t = {} for i = 1, 15 do t = {t, t, ('x'):rep(999)} end cmsgpack.pack(t)      | --script-memory-limit
            """)
    void aScriptThatExceedsALimitWritesNothing(String script, String reason) {
        assertThat(eval("redis.call('set', 'limit', 1) " + script))
                .startsWith("failed: ")
                .contains(reason)
                .endsWith("nothing was written");
        assertThat(eval("return redis.call('exists', 'limit')")).isEqualTo(":0");
    }

    @Test
    void aScriptThatExceedsItsTimeWritesNothing() {
        String script = "redis.call('set', 'late', 1) while true do pcall(function() while true do end end) end";
        scripts.setTimeLimitMillis(300);
        EncodedOperation shorter = call(scripts, script, "0");
        scripts.setTimeLimitMillis(0);

        assertThat(whileTimePasses(shorter)).contains("limit of 300 ms (--script-time-limit)");
        assertThat(whileTimePasses(call(scripts, script, "0"))).contains("limit of 1000 ms");
        assertThat(whileTimePasses(call(scripts, script, "0").inPipeline())).isEqualTo("SEND_AGAIN");
        assertThat(eval("return redis.call('exists', 'late')")).isEqualTo(":0");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'lpos', 'long', 'none'",
                "'ltrim', 'long', -1, -1",
                "'lcs', 'text', 'text', 'len'",
                "'keys', '*none'"
            })
    void theTimeLimitEndsALongCommand(String command) {
        eval("""
                if redis.call('setnx', 'text', ('x'):rep(1500)) == 0 then return end
                for i = 1, 12000 do redis.call('rpush', 'long', 1) redis.call('set', 'many' .. i, 1) end""");
        scripts.setTimeLimitMillis(300_000);
        EncodedOperation call = call(scripts, "redis.call(" + command + ")", "0");
        scripts.setTimeLimitMillis(0);

        assertThat(whileTimePasses(call, MINUTE)).contains("limit of 300000 ms (--script-time-limit)");
        assertThat(eval("return redis.call('llen', 'long')")).isEqualTo(":12000");
    }

    @Test
    void garbageDoesNotCountButArgumentsDo() {
        assertThat(eval("""
                        for i = 1, 500 do redis.call('rpush', 'lines', ('x'):rep(996) .. 1000 + i) end
                        local all = ''
                        for _, line in ipairs(redis.call('lrange', 'lines', 0, -1)) do all = all .. line .. ',' end
                        for i = 1, 500 do redis.call('echo', cjson.decode(cjson.encode(all:sub(1, 5e4)))) end
                        return #all""")).isEqualTo(":500500");

        String half = "x".repeat((int) (scripts.memoryLimitBytes() / 2));
        String text = "collectgarbage() return #(ARGV[1]:sub(2) .. 'y')";
        assertThat(submit(call(scripts, text, "0", half)).join()).contains("--script-memory-limit");
    }

    @Test
    void theMemoryOfACommandIsFreeForTheNextOne() {
        assertThat(eval("""
                        redis.call('sadd', 'wide', ('x'):rep(3000))
                        for i = 1, 6000 do redis.call('sunionstore', 'copy', 'wide') end
                        return 1""")).isEqualTo(":1");
    }

    @Test
    void endlessScriptsDelayOnlyTheirKeysAndLeaveHalfOfThePool() throws Exception {
        clockReads.drainPermits();
        List<CompletableFuture<String>> endless = new ArrayList<>();
        for (int i = 0; i < THREADS; i++) {
            endless.add(submit(call(scripts, "while true do end", "1", "busy" + i)));
        }
        CompletableFuture<String> behind = submit(call(scripts, "return redis.call('incr', 'busy0')", "0"));
        try {
            clockReads.acquire(100);

            Arguments other = arguments(Stream.of("INCR", "free"));
            RedisCommand incr = Objects.requireNonNull(RedisCommands.find(other.bytes(0)));
            assertThat(submit(new RedisCall(incr, other, true, scripts.node())).join())
                    .isEqualTo(":1");
            assertThat(pool.submit(() -> "a free thread").get()).isEqualTo("a free thread");
            assertThat(behind).isNotDone();
            assertThat(endless).noneMatch(CompletableFuture::isDone);
        } finally {
            while (!endless.stream().allMatch(CompletableFuture::isDone)) {
                pass(MINUTE);
                LockSupport.parkNanos(1_000_000);
            }
        }
        assertThat(endless).allMatch(reply -> reply.join().contains("--script-time-limit"));
        assertThat(behind.join()).matches(":1|.*--script-time-limit.*");
    }

    @Test
    void largeScriptsTakeTurnsAndReturnTheirMemory() {
        String large = "local t = {} for i = 1, 6 do t[i] = ('x'):rep(1e6) end return #t";
        List<CompletableFuture<String>> replies = Stream.generate(() -> submit(call(scripts, large, "0")))
                .limit(6)
                .toList();

        assertThat(replies).allMatch(reply -> reply.join().equals(":6"));
        assertThat(scripts.memory().tryTake(ANN, HEAP_BYTES / 16)).isTrue();
        assertThat(scripts.memory().tryTake(ANN, 1)).isFalse();
        assertThat(scripts.memory().tryTake(BOB, HEAP_BYTES / 128)).isTrue();
        scripts.memory().release(BOB, HEAP_BYTES / 128);
        scripts.memory().release(ANN, HEAP_BYTES / 16);
    }

    @Test
    void theTextTravelsOnlyToALeaderThatLacksIt() {
        Scripts leader = node();
        String text = "return ARGV[1] --" + "x".repeat(1000);
        EncodedOperation call = call(scripts, text, "0", "a");

        assertThat(call.encode().length).isLessThan(100);
        assertThat(submit(leader.decode(call.encode())).join()).isEqualTo("SEND_AGAIN");
        EncodedOperation complete = leader.decode(call.complete(new HashSet<>()).encode());
        assertThat(leader.cachedScripts()).as("decoding compiles nothing").isZero();
        assertThat(submit(complete).join()).isEqualTo("$1 a");
        assertThat(submit(leader.decode(call.encode())).join()).isEqualTo("$1 a");
    }

    @Test
    void aCallThatWaitsKeepsNoCodeOutsideTheCache() {
        Scripts node = node();
        String table = "return #{" + "1,".repeat(2000) + "}";
        EncodedOperation waiting = call(node, table, "0");
        Script script = Objects.requireNonNull(node.find(Script.nameOf(table.getBytes(ISO_8859_1))));
        for (int i = 0; i < 50; i++) {
            call(node, "return " + i + " --" + "x".repeat(50_000), "0");
        }

        assertThat(script.chunk()).isNull();
        assertThat(submit(waiting).join()).isEqualTo(":2000");
        node.flush();
        assertThat(script.chunk()).isNull();
        assertThat(node.cachedBytes()).isZero();
    }

    @Test
    void aCallThatRunsAfterAFlushDoesNotBringItsScriptBack() {
        Scripts node = node();
        EncodedOperation waiting = call(node, "return 7", "0");
        node.flush();

        assertThat(submit(waiting).join()).isEqualTo(":7");
        assertThat(node.cachedScripts()).isZero();
    }

    @Test
    void aTransactionCarriesTheTextOfAScriptOnce() {
        Scripts leader = node();
        EncodedOperation call = call(scripts, "return 7 --" + "x".repeat(1000), "0");
        Set<String> carried = new HashSet<>();
        EncodedOperation first = call.complete(carried);
        EncodedOperation second = call.complete(carried);

        assertThat(second.sizeBytes()).isLessThan(100);
        assertThat(submit(leader.decode(first.encode())).join()).isEqualTo(":7");
        assertThat(submit(leader.decode(second.encode())).join()).isEqualTo(":7");
    }

    @Test
    void aLargeTextIsCompiledInThePool() {
        Scripts node = node();
        EncodedOperation wrong = call(node, "return ) --" + "x".repeat(100_000), "0");
        clockReads.drainPermits();

        assertThat(submit(wrong).join()).startsWith("-ERR Error compiling script (new function): user_script:1:");
        assertThat(clockReads.availablePermits()).isPositive();
        assertThat(node.cachedScripts()).isZero();
        assertThat(submit(call(node, "return {" + "1,".repeat(40_000) + "}", "0"))
                        .join())
                .contains("the compiled script needs");
        assertThatThrownBy(() -> call(node, "return )", "0")).hasMessageContaining("unexpected symbol near ')'");
    }

    @Test
    void aTransactionKeepsAScriptThatTheLeaderDropsAtOnce() {
        Scripts leader = node();
        for (int i = 0; i < 3; i++) {
            leader.load(ANN, ("--" + i + "x".repeat(600_000)).getBytes(ISO_8859_1), false);
        }
        EncodedOperation call = call(scripts, "return 7 --" + "x".repeat(600_000), "0");
        Set<String> carried = new HashSet<>();
        EncodedOperation first = leader.decode(call.complete(carried).encode());
        EncodedOperation second = leader.decode(call.complete(carried).encode());

        assertThat(submit(first, second).join()).isEqualTo(":7");
        assertThat(leader.cachedScripts()).isEqualTo(3);
    }

    @Test
    void eventLoopsCompileOnlyAShareForEachTenant() {
        Scripts node = node();
        List<Script> many = IntStream.range(0, 200)
                .mapToObj(i -> node.load(ANN, ("--" + i + "x".repeat(5000)).getBytes(ISO_8859_1), true))
                .toList();

        assertThat(many.getFirst().chunk()).isNotNull();
        assertThat(many.getLast().chunk()).isNull();
        assertThat(node.load(BOB, ("--" + "x".repeat(60_000)).getBytes(ISO_8859_1), true)
                        .chunk())
                .isNotNull();
        pass(MINUTE);
        assertThat(node.load(ANN, many.getLast().text(), true).chunk()).isNotNull();
    }

    @Test
    void aScriptThatOnlyWaitsEndsToo() {
        waits = true;
        try {
            assertThat(whileTimePasses(call(scripts, "while true do end", "0")))
                    .contains("has run and waited 2 s longer than the limit of 1000 ms");
        } finally {
            waits = false;
        }
    }

    @Test
    void theScriptsOfATransactionShareOneTimeLimit() {
        EncodedOperation slow = call(scripts, "for i = 1, 2e4 do end return redis.call('incr', 'shared')", "0");
        EncodedOperation[] many = Collections.nCopies(100, slow).toArray(EncodedOperation[]::new);
        tickNanos = 1_000_000;
        try {
            assertThat(submit(many).join()).contains("the scripts of the transaction have run longer than the limit");
            assertThat(submit(slow).join()).isEqualTo(":1");
        } finally {
            tickNanos = 0;
        }
    }

    @Test
    void aCommandOnFewLargeValuesIsEndedToo() {
        eval("for i = 1, 20 do redis.call('rpush', 'large', ('x'):rep(5e4)) end");

        assertThat(whileTimePasses(call(scripts, "redis.call('lpos', 'large', 'none')", "0"), 100_000_000))
                .contains("limit of 1000 ms");
    }

    @Test
    void aKilledScriptWritesNothingAndDoesNotRunAgain() {
        scripts.setTimeLimitMillis(Scripts.TIME_LIMIT_MAX.toMillis());
        EncodedOperation endless = call(scripts, "redis.call('set', 'killed', 1) while true do end", "0");
        scripts.setTimeLimitMillis(0);
        tickNanos = 10_000;
        try {
            CompletableFuture<String> reply = submit(ANN, endless);
            while (!scripts.kill(ANN::equals)) {
                assertThat(scripts.kill(BOB::equals)).isFalse();
                assertThat(reply).isNotDone();
                LockSupport.parkNanos(1_000_000);
            }
            assertThat(reply.join()).contains("Script killed by user");
        } finally {
            tickNanos = 0;
        }
        assertThat(scripts.kill(_ -> true)).isFalse();
        assertThat(submit(ANN, endless).join()).contains("Script killed by user");
        assertThat(eval("return redis.call('exists', 'killed')")).isEqualTo(":0");
    }

    @Test
    void otherUsersGetThreadsAndOneKillAlsoEndsTheLongScriptsThatWaitForOne() {
        String finite = "for i = 1, 1e5 do end return 1";
        scripts.setTimeLimitMillis(Scripts.TIME_LIMIT_MAX.toMillis());
        List<CompletableFuture<String>> endless = IntStream.range(0, THREADS)
                .mapToObj(i -> submit(ANN, call(scripts, "while true do end", "1", "killed" + i)))
                .toList();
        scripts.setTimeLimitMillis(0);
        assertThat(submit(BOB, call(scripts, finite, "0")).join()).isEqualTo(":1");
        assertThat(scripts.kill(BOB::equals)).isFalse();

        // The clock stands still, so no script is long yet, and this kill reaches only those that wait.
        assertThat(scripts.kill(ANN::equals)).isTrue();
        tickNanos = 10_000;
        try {
            assertThat(endless.subList(THREADS / 2, THREADS))
                    .allMatch(reply -> reply.join().contains("Script killed by user"));
            assertThat(endless.subList(0, THREADS / 2)).noneMatch(CompletableFuture::isDone);
        } finally {
            while (!endless.stream().allMatch(CompletableFuture::isDone)) {
                scripts.kill(ANN::equals);
                LockSupport.parkNanos(1_000_000);
            }
            tickNanos = 0;
        }
    }

    @Test
    void aStoppedNodeEndsEveryLongScript() {
        Scripts stopped = node();
        stopped.stop();

        assertThat(whileTimePasses(call(stopped, "while true do end", "0"))).contains("Script killed");
    }

    @Test
    void aLineIsLoggedOnceAlthoughTheRunIsRepeated() {
        eval("redis.log(redis.LOG_DEBUG, 'no') redis.log(redis.LOG_WARNING, 'a\\nb', 1) for i = 1, 1e5 do end");

        assertThat(log).singleElement().asString().endsWith(": a b 1");
    }
}
