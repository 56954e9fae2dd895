package dev.varve.lua;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** Each line has a program and, behind {@code =>}, its results or its error in Lua 5.1. {@code $} is a line end. */
class LanguageTest {

    private static final String LANGUAGE = """
            return 1 + 2 * 3 ^ 2 / 6, -2 ^ 2, 2 ^ 3 ^ 2, 7 % -3, -7 % 3 => 4 -4 512 -2 2
            return 0.1, 1e15, 1e14 - 1, 1 / 3, 1e-5, 1 / 0, 0x1F => 0.1 1e+15 99999999999999 0.33333333333333 1e-05 inf 31
            return '10' + 1, ' 0x10 ' * 1, 1 .. 2, 'a' .. 1.5 .. 'b', '1' == 1 => 11 16 12 a1.5b false
            return nil or false, 1 and nil, 0 and 'x', not 0, 'a' < 'b', 'Z' >= 'a' => false nil x false true false
            return '\\65\\t\\'' == "A\\9'", [==[$a]]]==], #[[$$]] --[[ x ]] => true a]] 1
            return ('%#.3g %#.3g %#.3g'):format(999.9, 1000, 99.99) => 1.e+03 1.00e+03 100.
            return ({type$(1)})[1] => number
            local a, b, c = (function() return 1, 2 end)() a, b = b, a return a, b, c => 2 1 nil
            local t, i = {}, 1 i, t[i] = 2, 'x' return t[1], t[2] => x nil
            local function f(...) return select('#', ...), ... end return f(nil, 2), (f()), f(3, nil) => 2 0 2 3 nil
            local function f(a, ...) return a, arg.n, arg[2] end return f(1, 2, 3) => 1 2 3
            local f = {} for i = 1, 2 do f[i] = function() i = i * 10 return i end end return f[1](), f[1](), f[2]() => 10 100 20
            local n = 0 local function a() return function() n = n + 1 end end a()() a()() return n => 2
            local x = 1 do local x = x + 1 end local i = 0 repeat local j = i i = i + 1 until j == 2 return x, i => 1 3
            local s = '' for i = 3, 1, -1 do for j = 1, 9 do if j > 1 then break end s = s .. i end end return s => 321
            local function f(n) if n == 0 then return 'end' end return f(n - 1) end return f(100000) => end
            return #{1, nil, 3}, #{1, 2, nil}, #{n = 1}, ({[1] = 'a', 'b'})[1], #{unpack({1, 2})} => 3 2 0 b 2
            local t, s = {c = 1, a = 2, 'x'}, '' for k in pairs(t) do s = s .. k t[k] = nil end return s, next(t) => 1ca nil
            local o = {n = 1} function o:add(k) self.n = self.n + k return self end return o:add(2):add(3).n => 6
            local t = setmetatable({}, {__index = function(t, k) return k .. '!' end}) return t.a, rawget(t, 'a') => a! nil
            local u = {} local t = setmetatable({}, {__newindex = u}) t.a = 1 return t.a, u.a => nil 1
            local t = setmetatable({}, {__call = function(t, a) return a end, __unm = type}) return t(5), -t => 5 table
            local m = {__lt = rawequal, __eq = type} local a, b = setmetatable({}, m), setmetatable({}, m) return a <= b, a == b => true true
            return getmetatable(setmetatable({}, {__metatable = 1})), getmetatable('').__index == string => 1 true
            return pcall(error, {}) == false, select(2, pcall(error)), pcall(error, 'x') => true nil false x
            return xpcall(function() error('x', 0) end, string.upper) => false X
            return xpcall(error, error) => false error in error handling
            """;

    private static final String ERRORS = """
            local a$$return a.b => test:3: attempt to index local 'a' (a nil value)
            local t = {} return t.a.b => test:1: attempt to index field 'a' (a nil value)
            local u return (function() return u + 1 end)() => test:1: attempt to perform arithmetic on upvalue 'u' (a nil value)
            local t = {} return (false or t.none) % 2 => test:1: attempt to perform arithmetic on field 'none' (a nil value)
            local a, b return (a and 1 or b).x => test:1: attempt to index local 'b' (a nil value)
            local a, b return (a or b).x => test:1: attempt to index a nil value
            local a, b return #(not (a and 1) and b) => test:1: attempt to get length of local 'b' (a nil value)
            local b return (1 + 2 and b)() => test:1: attempt to call local 'b' (a nil value)
            local b return (1 / 0 and b)() => test:1: attempt to call a nil value
            local t = {} return t[(nil or 'k')].x => test:1: attempt to index field 'k' (a nil value)
            missing() => test:1: attempt to call global 'missing' (a nil value)
            ('x'):nothing() => test:1: attempt to call method 'nothing' (a nil value)
            return 'a' .. {} .. 'b' => test:1: attempt to concatenate a table value
            return 1 < '2' => test:1: attempt to compare number with string
            return {} <= {} => test:1: attempt to compare two table values
            local t = {} t[nil] = 1 => test:1: table index is nil
            for i = 1, 'x' do end => test:1: 'for' limit must be a number
            local function f() error('up', 2) end$f() => test:2: up
            string.rep() => test:1: bad argument #1 to 'rep' (string expected, got no value)
            ('x'):rep({}) => test:1: bad argument #1 to 'rep' (number expected, got table)
            x = 1 => test:1: Attempt to modify a readonly table
            rawset(_G, 'x', 1) => Attempt to modify a readonly table
            table.insert(string, 1) => Attempt to modify a readonly table
            setmetatable(math, {}) => Attempt to modify a readonly table
            getmetatable('').__index = 1 => test:1: Attempt to modify a readonly table
            local t = {} setmetatable(t, {__index = t}) return t.a => test:1: loop in gettable
            if true then$ => test:2: 'end' expected (to close 'if' at line 1) near '<eof>'
            x = = 1 => test:1: unexpected symbol near '='
            return 'a$' => test:1: unfinished string near ''a'
            return 1x => test:1: malformed number near '1x'
            break => test:1: no loop to break near '<eof>'
            return function() return ... end => test:1: cannot use '...' outside a vararg function near '...'
            """;

    private static final String LIBRARY = """
            return tonumber('1e1'), tonumber('z', 36), tonumber('1 2'), tonumber(''), select(-1, 1, 2) => 10 35 nil nil 2
            return ('hello'):sub(2, -2), ('aB'):upper(), ('ab'):rep(2), ('abc'):reverse(), ('ab'):byte(1, 2) => ell AB abab cba 97 98
            return ('a.b'):find('.', 1, true), ('key:12'):find('(%a+):(%d+)') => 2 1 6 key 12
            return ('f(a(b))c'):match('%b()'), ('THE (x)'):match('%f[%l]%l'), ('abab'):match('()(ab)%2') => (a(b)) x 1 ab
            return ('abc'):gsub('%w', '%0%0', 2), ('a b'):gsub('%a', {a = 1}), ('ab'):gsub('', '-') => aabbc 1 b -a-b- 3
            local s = '' for k, v in ('a=1,b=2'):gmatch('(%w)=(%w)') do s = s .. v .. k end return s => 1a2b
            return ('%5.2f|%-3d|%03x|%g|%e|%q'):format(2.675, 7, 255, 1e20, 0, 'a"') =>  2.67|7  |0ff|1e+20|0.000000e+00|"a\\""
            ('a'):find('[a') => test:1: malformed pattern (missing ']')
            local t = {3, 1, 2} table.sort(t) table.insert(t, 1, 0) return table.remove(t), table.concat(t, ',') => 3 0,1,2
            table.sort({1, 2, 3, 4, 5}, function() return true end) => test:1: invalid order function for sorting
            return table.concat({1, {}}) => test:1: invalid value (table) at index 2 in table for 'concat'
            return unpack({}, 1, 1e5) => test:1: too many results to unpack
            return math.floor(-1.5), math.max(1, 3, 2), math.fmod(-7, 3), math.frexp(8) => -2 3 -1 0.5 4
            """;

    @TestFactory
    Stream<DynamicTest> programsGiveTheResultsOfLua() {
        return (LANGUAGE + ERRORS + LIBRARY)
                .lines()
                .map(line -> line.split(" => ", -1))
                .map(parts -> DynamicTest.dynamicTest(
                        parts[0],
                        () -> assertThat(outcome(parts[0].replace('$', '\n'))).isEqualTo(parts[1])));
    }

    private static String outcome(String program) {
        try {
            Chunk.compile(program, "test", TestRun.GLOBALS, new Meter(new TestRun()));
            return String.valueOf(new TestRun()
                    .run("local function show(...) local t = {...} for i = 1, select('#', ...) do t[i] = tostring(t[i])"
                            + " end return table.concat(t, ' ') end return show((function() " + program + "\nend)())"));
        } catch (LuaError | SyntaxException e) {
            return String.valueOf(e.getMessage());
        }
    }

    @Test
    void threadsShareAChunk() {
        String text = "local n = 0 local function add(k) n = n + k end for i = 1, 1000 do add(i) end return n";
        Chunk chunk = Chunk.compile(text, "test", TestRun.GLOBALS, new Meter(new TestRun()));

        assertThat(IntStream.range(0, 100).parallel().mapToObj(_ -> chunk.run(new Meter(new TestRun()), "")))
                .containsOnly(500_500.0);
    }
}
