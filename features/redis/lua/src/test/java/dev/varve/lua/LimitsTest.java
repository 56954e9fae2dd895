package dev.varve.lua;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Every program ends at a limit, also inside {@code pcall}, and before Java's stack or heap does. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class LimitsTest {

    /** A quarter of the stack that an event loop has. */
    private static final int SMALL_STACK_BYTES = 256 << 10;

    private static final String LONG = "local a, b = ('x'):rep(1e6), ('x'):rep(1e6) ";

    private final TestRun run = new TestRun();

    private static String caught(String program) {
        return "xpcall(function() pcall(function() " + program + " end) end, type) return 'caught'";
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "while true do end",
                "repeat until false",
                "for i = 1, 1, 0 do end",
                "for k in type, 1 do end",
                "local function f() return f() end f()",
                "('a'):rep(40):match(('a*'):rep(20) .. 'b')",
                "('('):rep(1e4):find('%b()')",
                "table.insert({}, -2e9, 1)",
                "local t = {} for i = 1, 5000 do t[i] = -i end table.sort(t) table.sort(t) table.sort(t)",
                // These loops are short, but each round does much work.
                LONG + "for i = 1, 100 do local same = a == b end",
                LONG + "for i = 1, 100 do local less = a < b end",
                LONG + "local t = {[a] = 1} for i = 1, 100 do local v = t[b] end",
                LONG + "for i = 1, 100 do tonumber(a) end",
                "local a, b = ('x'):rep(1e6) .. 1, ('x'):rep(1e6) .. 2 a = setmetatable({}, {__eq = a})"
                        + " b = setmetatable({}, {__eq = b}) for i = 1, 100 do local same = a == b end",
                LONG + "a:find(b:sub(1, 1e5) .. 'y', 1, true)",
                "local t = {} for i = 1, 2e4 do t[i] = 1 end for i = 1, 2e4 do t[i] = nil end for i = 1, 100 do next(t) end",
                "local t = {} for i = 0, 2047 do local k = '' for b = 0, 10 do"
                        + " k = k .. (i % 2 ^ (b + 1) < 2 ^ b and 'Aa' or 'BB') end t[k] = 1 end"
            })
    void workIsCounted(String program) {
        run.stepsMax = 150_000;
        assertThatThrownBy(() -> run.run(caught(program))).hasMessage("steps");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "('x'):rep(2e9)",
                "('x'):rep(1e5):rep(2e9)",
                "local s = 'x' while true do s = s .. s end",
                "local s = 'x' while true do s = s .. s .. s end",
                "local s = 'x' while true do s = s:gsub('.+', '%0%0') end",
                "local s = 'x' while true do s = ('%s%s'):format(s, s) end",
                "local s = 'x' while true do s = table.concat({s, s}) end",
                "local t = {} for i = 1, 1e9 do t[i] = i end",
                "local t = {} for i = 1, 1e9 do t[-i] = i end",
                "local t while true do t = {t} end",
                "local f while true do local g = f f = function() return g end end",
                "local function g(n, ...) if n > 0 then g(n - 1, ...) end end" + " g(200, unpack({}, 1, 7000))"
            })
    void memoryIsCountedBeforeItIsAllocated(String program) {
        run.bytesMax = 1 << 20;
        assertThatThrownBy(() -> run.run(caught(program))).hasMessage("bytes");
    }

    /** Each program allocates far more than the limit, and never reaches more than that. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "local s = '' for i = 1, 500 do s = s .. ('x'):rep(500) .. ',' end",
                "for i = 1, 50 do local s = ('x'):rep(9e5) end",
                "for i = 1, 50 do local n, s = 1, ('x'):rep(9e5) end",
                "local function f() local s = ('x'):rep(9e5) end f() f() f()",
                "local t = {('x'):rep(9e5)} t = nil t = ('x'):rep(9e5)",
                "for i = 1, 1e5 do local t = {i, {}} t.self = t end",
                "for i = 1, 1e5 do local f = function() return i end end",
                "local s, t = ('x'):rep(4e5), {} for i = 1, 1000 do t[i] = s end for i = 1, 50 do s:sub(2) end",
                "local t = {} for i = 1, 1e5 do t['k' .. i] = 1 t['k' .. i - 1] = nil end",
                "for i = 1, 50 do pcall(function() local s = ('x'):rep(9e5) error(function() return #s end) end) end",
                "for i = 1, 50 do pcall(string.gsub, ('x'):rep(3e5), 'x+', function(s) error({s .. 1}) end) end",
                "for i = 1, 50 do for c in ('x'):rep(9e5):gmatch('x') do break end end",
                "('x'):rep(1e5):gsub('(.)', '%1')",
                "('x'):rep(1e5):gsub('.', function(c) return c .. c end)",
                "local t = {} for i = 1, 16e3 do t[i] = i end table.concat(t)",
                "local function f(n, s) if n > 0 then return f(n - 1, s:sub(2)) end end f(100, ('x'):rep(2e5))"
            })
    void garbageDoesNotCount(String program) {
        run.bytesMax = 1 << 20;
        assertThat(run.run(program + " return 'done'")).isEqualTo("done");
    }

    /** Each of ten nested calls of {@code f} holds a string of 200 KB, in another place in each program. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "local s = big() f()",
                "local s = big() return (function() f() return s end)()",
                "local s = box() local g = function() return s end s = nil s = {[{big()}] = 1} f()",
                "local t = setmetatable({}, box()) f()",
                "local i = big():gmatch('x') f()",
                "local b = big() == f()",
                "local b = big() < tostring((f()))",
                "local n = setmetatable(box(), {__add = type}) + f()",
                "local s = big() .. tostring((f()))",
                "local s = setmetatable({}, {__concat = function(a, b) b = nil f() end}) .. (big() .. '')",
                "local v = box()[f()]",
                "box().k = f()",
                "({})[big()] = f()",
                "local a a, box().k = big():sub(1, 1), f()",
                "local t = {k = big(), f()}",
                "local t = {[big()] = f()}",
                "local t = {big(), f()}",
                "type(big(), f())",
                "closure()(f())",
                "(function(...) f() end)(big())",
                "for i = (' '):rep(2e5) .. 1, f() or 0 do end",
                "for k in next, {1, big()} do f() break end",
                "for c in big():gmatch('x') do f() break end",
                "for k in function(s, c) return not c and big() or nil end do k = nil f() end",
                "local v = setmetatable({}, {__index = function(t, k) k = nil f() end})[big()]",
                "local v = setmetatable(box(), {__index = setmetatable({}, {__index = function() f() end})}).k",
                "setmetatable({}, {__newindex = function(t, k, v) v = nil f() end}).k = big()",
                "xpcall(function() error(box()) end, function(e) e = nil f() end)",
                "('ab'):gsub('.', function(c) return c == 'a' and big() or f() end)",
                "local t = {box(), {}} table.sort(t, function(a, b) a, b, t[1], t[2] = nil f() end)"
            })
    void whateverARunStillHoldsCounts(String holding) {
        String program = "local function big() return ('x'):rep(2e5) end local function box() return {big()} end"
                + " local function closure() local s = big() return function() return s end end"
                + " local depth, f = 0 f = function() depth = depth + 1 if depth > 10 then return end " + holding
                + " end f() return 'done'";
        assertThat(run.run(program)).isEqualTo("done");
        run.bytesMax = 1 << 20;
        run.steps = 0;
        assertThatThrownBy(() -> run.run(program)).hasMessage("bytes");
    }

    @Test
    void findingTheGarbageIsWork() {
        run.bytesMax = 1 << 20;
        run.stepsMax = 1_000_000;
        String full = "local t = {} for i = 1, 32768 do t[i] = i end local s = ('x'):rep(39e4) ";
        assertThatThrownBy(() -> run.run(full + "for i = 1, 1000 do s:sub(1, 2000) end"))
                .hasMessage("steps");
    }

    @Test
    void theCountFallsAfterACollection() {
        assertThat(run.run("local s = ('x'):rep(1e6) local before = collectgarbage('count') s = nil collectgarbage()"
                        + " return before > 900 and collectgarbage('count') < 10"))
                .isEqualTo(true);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "local function f() f() end f()",
                "local function f() return 1 + f() end f()",
                "local function f() return pcall(f) end f()",
                "local function f() return xpcall(error, f) end f()",
                "local function f() return ('x'):gsub('.', f) end f()",
                "local function f() return table.sort({1, 2}, f) end f()",
                "local t = setmetatable({}, {__index = function(t) return t.a end}) return t.a",
                "local m = {} m.__tostring = tostring tostring(setmetatable({}, m))",
                "local m = {} m.__call = pcall local t = setmetatable({}, m) t()",
                "('a'):rep(300):match(('a?'):rep(300))"
            })
    void deepRecursionEndsBeforeTheStackDoes(String program) {
        assertThatThrownBy(() -> onStack(Chunk.STACK_BYTES / 3, caught(program)))
                .hasCauseInstanceOf(DepthException.class);

        run.mayGoDeep = false;
        assertThatThrownBy(() -> onStack(SMALL_STACK_BYTES, caught(program))).hasRootCauseMessage("deep");
    }

    @Test
    void highTreesCountAsDepth() {
        String calls = "local function f() return " + "type(".repeat(150) + "f()" + ")".repeat(150) + " end f()";
        String chain = "local function f() return f()" + "()".repeat(900) + " end f()";

        assertThatThrownBy(() -> onStack(Chunk.STACK_BYTES / 3, calls)).hasCauseInstanceOf(DepthException.class);
        assertThatThrownBy(() -> onStack(Chunk.STACK_BYTES / 3, chain)).hasCauseInstanceOf(DepthException.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"(", "{", "- ", "1 .. ", "x + ", "a.b", "a[", "f(", "function() return ", "function() do "})
    void theParserRefusesDeepNesting(String piece) {
        assertThatThrownBy(() -> onStack(2 * SMALL_STACK_BYTES, "return " + piece.repeat(5000) + "1"))
                .cause()
                .isInstanceOf(SyntaxException.class)
                .hasMessageContaining(piece.startsWith("function() do") ? "test:1: " : "too many syntax levels");
    }

    @Test
    void aShallowRunNeedsNoLargeStack() {
        run.mayGoDeep = false;
        assertThat(run.run("local function f(n) return n == 0 and 0 or 1 + f(n - 1) end return f(20)"))
                .isEqualTo(20.0);
    }

    @Test
    void anErrorOfJavaPassesThroughEveryFunction() {
        assertThatThrownBy(() -> run.run(caught("('x'):gsub('.', function() table.sort({1, 2}, stop) end)")))
                .isInstanceOf(TestRun.Stopped.class)
                .hasMessage("stop");
    }

    private void onStack(int bytes, String program) throws Exception {
        FutureTask<String> task = new FutureTask<>(() -> String.valueOf(run.run(program)));
        Thread.ofPlatform().stackSize(bytes).start(task);
        task.get();
    }
}
