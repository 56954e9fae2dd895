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
