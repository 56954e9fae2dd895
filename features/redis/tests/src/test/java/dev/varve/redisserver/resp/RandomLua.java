package dev.varve.redisserver.resp;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates Lua scripts that always end, and whose replies do not depend on the order of a table's keys or on
 * addresses. Many of them raise errors, whose messages and lines are part of the reply.
 */
final class RandomLua {

    /** Defines {@code show}, which turns any values into one text. */
    private static final String SHOW = """
            local function one(v, depth)
              if type(v) == 'function' or (type(v) == 'table' and depth > 3) then return type(v) end
              if type(v) ~= 'table' then return type(v):sub(1, 1) .. (v ~= v and 'nan' or tostring(v)) end
              local parts = {}
              for k, e in next, v do parts[#parts + 1] = one(k, depth + 1) .. '=' .. one(e, depth + 1) end
              table.sort(parts, function(a, b)
                for i = 1, math.min(#a, #b) do if a:byte(i) ~= b:byte(i) then return a:byte(i) < b:byte(i) end end
                return #a < #b
              end)
              return '{' .. table.concat(parts, ',') .. '}'
            end
            local function show(...)
              local parts = {}
              for i = 1, select('#', ...) do parts[i] = one(select(i, ...), 0) end
              return table.concat(parts, ' ')
            end
            """;

    /** Begins a program. {@code note} records values, and {@code m} has every metamethod. */
    private static final String PRELUDE = """
            local notes = {}
            local function note(...) notes[#notes + 1] = show(...) return ... end
            local meta = {}
            for _, event in ipairs{'add', 'sub', 'mul', 'div', 'mod', 'pow', 'unm', 'concat', 'lt', 'eq', 'call',
                'index', 'newindex'} do
              meta['__' .. event] = function(a, b) note(event, a, b) return #notes end
            end
            local m, t = setmetatable({}, meta), {1, 2, 'x', a = {4}, b = 5}
            local function main(a, b, ...)
            """;

    private static final String NUMBERS = "1 2 3 7 10 0.5 (-1) (-2.5) 255 1e3 0x10 1e15 1e100 3.14159 123456789012";
    private static final String ODD_NUMBERS = "0 1 -1 2 0.5 -0.5 1.5 2.5 7 100 127 128 -32 -33 -128 -129 255 256 65535"
            + " 65536 -32769 1e-5 0.0001 123456.789 1e14 1e15 2^31 -2^31 2^32 2^53 -2^53 1e100 1/3 99.995 5e-324 1/0";

    private final Random random;
    private final List<String> variables = new ArrayList<>();
    private boolean inFunction;

    RandomLua(Random random) {
        this.random = random;
    }

    /** Returns the next command. */
    List<String> next() {
        return switch (random.nextInt(13)) {
            case 0, 1, 2 -> List.of("EVAL", SHOW + program(), "0");
            case 3 -> List.of("SCRIPT", "LOAD", damaged());
            case 4, 5 -> call(search(), text("ab(c) 1.%\0", 8), pattern());
            case 6 -> call("string.format(ARGV[1], " + formatted() + ")", format());
            case 7 -> call(json(), jsonText());
            case 8 ->
                call(messagePack(), text("\1\u0081\u0091\u0092\u00a1\u00c0\u00c3\u00cc\u00d1\u00d9\u00dc\u00ffa", 6));
            case 9 -> call(struct(), repeated(3, () -> pick("< > ! !2 b B h H l L T i I3 i2 f d x s c c2 c0 y")));
            case 10 -> List.of("EVAL", naming(), "0");
            default -> call(library(), text("01.ex-+ afN", 5));
        };
    }

    private List<String> call(String expression, String... arguments) {
        String script = SHOW + "return show(pcall(function() return show(" + expression + ") end))";
        return Stream.concat(Stream.of("EVAL", script, "0"), Stream.of(arguments))
                .toList();
    }

    // ---- Choices ----

    private String pick(String words) {
        return oneOf(words.split(" ", -1));
    }

    private String oneOf(String... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private String repeated(int max, Supplier<String> part) {
        return joined(max, "", part);
    }

    private String joined(int max, String separator, Supplier<String> part) {
        return Stream.generate(part).limit(random.nextInt(max + 1)).collect(Collectors.joining(separator));
    }

    private String text(String alphabet, int max) {
        return repeated(max, () -> String.valueOf(alphabet.charAt(random.nextInt(alphabet.length()))));
    }

    // ---- Programs ----

    private String program() {
        variables.clear();
        variables.addAll(List.of("a", "b"));
        return PRELUDE + block(3) + "end\nreturn {show(pcall(main, 3, 4, 5, nil)), notes}";
    }

    /** Returns a program with one piece missing or added. It is only compiled. */
    private String damaged() {
        variables.clear();
        variables.add("a");
        String text = block(2);
        int at = random.nextInt(text.length() + 1);
        return text.substring(0, at)
                + pick("( ) [[ ]] [= -- --[[ ' end = , ... break 1x \\ ~ \n( . : { } ; function")
                        .repeat(random.nextInt(2))
                + text.substring(Math.min(text.length(), at + random.nextInt(4)));
    }

    /** Returns a program whose error names a variable or not, by the operators around it and by its line. */
    private String naming() {
        String use = oneOf("@ + 1", "-@", "#@", "@.x", "@()", "@:f()", "@ .. 'a'", "'a' .. @", "t[@].x", "t[@]()");
        return "local t, u = {} return (function(p) return {" + oneOf("", "", "type\n(1), ", "p\n.x, ", "none\n\n, ")
                + use.replace("@", "(" + condition(3) + ")") + "} end)()";
    }

    private String condition(int depth) {
        return switch (random.nextInt(depth == 0 ? 2 : 7)) {
            case 0 -> pick("p u t t.none");
            case 1 -> pick("nil false true 1 'k' 1+2 -(1) 1/0 1%0 2^0.5 '1'+1 p==u #t");
            case 2 -> "not (" + condition(depth - 1) + ")";
            case 3 -> "(" + condition(depth - 1) + ")";
            default -> condition(depth - 1) + " " + pick("and or") + " " + condition(depth - 1);
        };
    }

    private String block(int depth) {
        int visible = variables.size();
        String block = joined(4, "", () -> statement(depth) + ";\n") + "note(" + list(1) + ");\n";
        variables.subList(visible, variables.size()).clear();
        return block;
    }

    private String with(String variable, Supplier<String> scope) {
        variables.add(variable);
        String text = scope.get();
        variables.removeLast();
        return text;
    }

    private String variable() {
        return variables.get(random.nextInt(variables.size()));
    }

    private String statement(int depth) {
        String name = "v" + random.nextInt(4);
        return switch (random.nextInt(depth == 0 ? 5 : 13)) {
            case 0 -> {
                String declaration = "local " + name + ", w = " + list(2);
                variables.add(name);
                yield declaration;
            }
            case 1 -> variable() + " = " + expression(2);
            case 2 -> variable() + ", " + pick("t.b t.c m.x t.a[1]") + " = " + list(1);
            case 3 -> "note(" + list(2) + ")";
            case 4 -> "note(pcall(" + function(() -> "return " + list(3)) + "))";
            case 5 ->
                "if " + expression(2) + " then\n" + block(depth - 1) + "elseif " + expression(1) + " then\n"
                        + block(depth - 1) + "else\n" + block(0) + "end";
            case 6 -> "for i = " + pick("1,2 2,1,-1 1,2,0.5 '1',1 1,0 1,{}") + " do\n" + loopBody("i", depth) + "end";
            case 7 -> "for _, e in " + pick("ipairs pairs") + "({" + list(1) + "}) do\n" + loopBody("e", depth) + "end";
            case 8 ->
                "do local n = 0 repeat n = n + 1; local k = n\n" + loopBody("k", depth) + "until k ~= 1 or n > 2 end";
            case 9 -> "do local n = 0 while n < 2 do n = n + 1\n" + loopBody("a", depth) + "end end";
            case 10 ->
                "do local fs = {} for i = 1, 2 do fs[i] = "
                        + with("i", () -> function(() -> "i = i + 1; return i, " + expression(1)))
                        + " end note(fs[1](), fs[1](), fs[2]()) end";
            case 11 -> "note(xpcall(" + function(() -> block(depth - 1) + raise()) + ", note))";
            default -> "note(pcall(" + function(() -> block(depth - 1) + "return " + list(1)) + ", " + list(1) + "))";
        };
    }

    private String raise() {
        return oneOf("error('x')", "error('y', 0)", "error({1})", "error()", "assert(false)", "assert(nil, 'z')", "");
    }

    private String loopBody(String variable, int depth) {
        return with(variable, () -> block(depth - 1) + "if " + expression(1) + " then break end\n");
    }

    /** Lua reads a variable later than Varve if a call in the same expression changes it, so none is changed there. */
    private String function(Supplier<String> body) {
        boolean outer = inFunction;
        inFunction = true;
        String text = "function(p) " + with("p", body) + " end";
        inFunction = outer;
        return text;
    }

    private String list(int depth) {
        return joined(2, "", () -> expression(depth) + ", ") + expression(depth);
    }

    private String expression(int depth) {
        return switch (random.nextInt(depth == 0 ? 6 : 17)) {
            case 0, 1 -> pick(NUMBERS);
            case 2, 3 -> variable();
            case 4 -> pick("'5' '0x1' 'x' [[7]] \"\\65\\n\" nil true false m t.b t[1] t.a[1] #t t.none");
            case 5 -> inFunction ? "p" : pick("... (...) select('#',...) select(2,...)");
            case 6, 7, 8 -> expression(depth - 1) + " " + pick("+ - * /") + " " + expression(depth - 1);
            case 9 -> "(" + expression(depth - 1) + ") " + pick("% == ~=") + " " + pick(NUMBERS);
            case 10 -> expression(depth - 1) + " " + pick("and or == ~= < <= > >=") + " " + expression(depth - 1);
            case 11 -> pick("- not") + " " + expression(depth - 1);
            case 12 -> "(" + pick("'a' 1 0.1 m t.b t nil") + " .. " + pick("'b' 2^2 1e20 m t.none") + " .. 3)";
            case 13 -> "{" + oneOf("", "k = 1, ", "[0.5] = true; ") + list(depth - 1) + "}";
            case 14 -> pick("note m type tonumber select unpack rawequal math.max") + "(" + list(depth - 1) + ")";
            case 15 -> pick("m m m t t a") + pick(".x [1] .a.b :f(1) ['k']");
            default -> "(" + function(() -> "return " + list(depth - 1)) + ")(" + expression(0) + ")";
        };
    }

    // ---- Libraries ----

    private String pattern() {
        String items =
                "a b c . . %a %d %s %w %p %A %z [ab] [^a] [a-c] [%d.] []] %( %% %. ( ) () (a) (.-) %1 %b() %f[%w] [ % $";
        return oneOf("", "", "", "^") + repeated(4, () -> pick(items) + oneOf("", "", "", "*", "+", "-", "?"));
    }

    private String search() {
        String start = pick("1 2 -3 0 20 nil");
        return oneOf(
                "ARGV[1]:find(ARGV[2], " + start + ", " + pick("nil nil true") + ")",
                "ARGV[1]:match(ARGV[2], " + start + ")",
                "ARGV[1]:gsub(ARGV[2], " + pick("'<%0>' '%1%%' '%2' '' 5 {a='A',b=false,c={}} show nil") + ", "
                        + pick("nil nil 1 0") + ")",
                "(function() local r = {} for x, y in ARGV[1]:gmatch(ARGV[2]) do r[#r + 1] = {x, y} end return r end)()");
    }

    private String format() {
        return text("a%", 1) + "%" + text("-+ #0", 2) + oneOf("", "", "1", "7", "12", "100")
                + oneOf("", "", ".", ".0", ".2", ".17") + pick("d i u o x X c e E f f g g G s q y");
    }

    private String formatted() {
        return random.nextInt(8) == 0 ? pick("'12' 'a\\0b\\n\"' {} nil") : pick(ODD_NUMBERS);
    }

    /** Returns a value whose tables have at most one key that is no index. */
    private String value(int depth) {
        return switch (random.nextInt(depth == 0 ? 3 : 6)) {
            case 0 -> pick(ODD_NUMBERS);
            case 1 -> pick("true false nil cjson.null type {}");
            case 2 -> pick("'' 'a/\"\\\\' '\\0\\8\\9\\11\\127\\200' ('x'):rep(32) ('y'):rep(256)");
            case 3 -> "{[" + pick("'k' 2 20 0 1.5 true") + "] = " + value(depth - 1) + "}";
            default -> "{" + joined(4, ", ", () -> value(depth - 1)) + "}";
        };
    }

    private String json() {
        return oneOf("cjson.encode(" + value(2) + ")", "cjson.decode(ARGV[1])", "#cjson.decode(ARGV[1])");
    }

    private String jsonText() {
        String text = jsonValue(2);
        int at = random.nextInt(text.length() + 1);
        return random.nextBoolean() ? text : text.substring(0, at) + text("[]{},:\"\\ -.e0u", 1) + text.substring(at);
    }

    private String jsonValue(int depth) {
        return switch (random.nextInt(depth == 0 ? 2 : 4)) {
            case 0 -> pick("0 -1 1.5e3 012 0x1f +1 1e999 -Infinity true false null 12345678901234567890");
            case 1 -> "\"" + repeated(3, () -> pick("a \\n \\/ \\u00e9 \\u20ac \\ud83d\\ude00 \\ud83d \u00e4")) + "\"";
            case 2 -> "[" + joined(3, ", ", () -> jsonValue(depth - 1)) + "]";
            default -> "{" + joined(2, ",", () -> "\"" + pick("a b") + "\": " + jsonValue(depth - 1)) + "}";
        };
    }

    private String messagePack() {
        String packed = "cmsgpack.pack(" + value(2) + ", " + value(1) + ")";
        return oneOf(
                packed,
                "cmsgpack.unpack(" + packed + ")",
                "#cmsgpack.unpack('\\149' .. cmsgpack.pack(" + joined(6, "", () -> pick("1, nil,")) + "1))",
                "cmsgpack.unpack(ARGV[1])",
                "cmsgpack.unpack_one(ARGV[1], " + pick("0 1 9 -1") + ")",
                "cmsgpack.unpack_limit(ARGV[1], " + pick("0 2") + ", " + pick("0 1") + ")");
    }

    private String struct() {
        return oneOf(
                "struct.pack(ARGV[1]" + repeated(4, () -> ", " + pick("1 -2 300 70000.5 2^40 'abc' '7'")) + ")",
                "struct.unpack(ARGV[1], '\\2\\255\\128a\\0bcdefg\\1\\2\\3\\4\\5\\64', " + pick("nil 1 3 0") + ")",
                "struct.size(ARGV[1])");
    }

    private String library() {
        String list = "{" + joined(9, ",", () -> pick("1 2 3 4 5 6 'a'")) + "}";
        String small = pick("nil 0 1 2 3 -1 -2 9") + ", " + pick("nil 0 1 2 4 -1 9");
        return oneOf(
                "tonumber(ARGV[1], " + pick("nil nil nil 16 2 36 1") + ")",
                "string." + pick("sub byte rep upper reverse len") + "(ARGV[1], " + small + ")",
                "math." + pick("floor ceil abs sqrt modf frexp fmod min max") + "(" + pick(ODD_NUMBERS) + ", "
                        + pick(ODD_NUMBERS) + ")",
                "bit." + pick("tobit bnot band bor bxor lshift rshift arshift rol ror bswap tohex") + "("
                        + pick(ODD_NUMBERS) + ", " + pick("1 4 -3 33 255") + ")",
                "math.randomseed(" + pick("1 -5 77") + "), math.random(), math.random(" + small + ")",
                "table.concat(" + list + ", '-', " + small + ")",
                "unpack(" + list + ", " + small + ")",
                "(function(t) return table." + pick("insert remove maxn") + "(t, " + small + "), t end)(" + list + ")",
                "(function(t) table.sort(t" + oneOf("", ", function(a, b) return a % 3 < b % 3 end")
                        + ") return t end)(" + list + ")",
                "redis." + pick("error_reply status_reply sha1hex") + "(ARGV[1])");
    }
}
