package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.RedisNode;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;

/** Passes any bytes to the parser or a library. They must end in a reply or at a limit, and in no other exception. */
enum ScriptFuzzing {
    PARSER(
            "",
            "local t = {1, k = 'a\\65', [2.5] = [[x]]} for i, v in pairs(t) do t[i] = v .. #t end return t",
            "local function f(n, ...) if n < 1 then return ... end return f(n - 1, n, ...) end return {f(0x3)}",
            "local s = '' repeat s = s .. ('%5.1f'):format(2^-1) until #s > 9 --[=[ ]=] return s:rep(2):byte(1, -1)",
            "local t = setmetatable({3, 1}, {__index = math}) table.sort(t) return {pcall(t.max, unpack(t))}",
            "#!lua flags=no-writes\nreturn {map = {a = {set = {1}}}, bit.tohex(7, -2), tonumber('f', 16)}"),
    PATTERNS(
            "local s, p = ARGV[1]:match('^([^|]*)|?(.*)') pcall(string.find, s, p, -3) pcall(string.format, p, 1.5, s)"
                    + " for x in s:gmatch(p) do end return s:gsub(p, s)",
            "key:12 (a(b))%1|^(%a+):()%d-%s*%b()",
            "aab]c|(a?)%1[^%]a-c]%f[%w].$",
            "x|%-+ #05.3g%q%%"),
    JSON(
            "return cjson.encode(cjson.decode(ARGV[1]))",
            "{\"a\": [1, -2.5e3, true, null, {}], \"b\": \"\\u00e9\\ud83d\\ude00\\n\"}",
            "[0x1p3, -inf, [[], \"\"]]"),
    MESSAGE_PACK(
            "pcall(cmsgpack.unpack_limit, ARGV[1], 2, 1) return cmsgpack.pack(cmsgpack.unpack(ARGV[1]))",
            "\u0093\1\u00a2ab\u0081\u00c3\u00cb12345678\u00dc\0\2\u00c0\u00d1ab",
            "\u00df\0\0\0\1\u00db\0\0\0\1a\u00ca1234\u00cf12345678"),
    STRUCT(
            "local f, s = ARGV[1]:match('^([^|]*)|?(.*)') pcall(struct.size, f) pcall(struct.pack, f, 1, s, -2, s, 3)"
                    + " return {struct.unpack(f, s, s:byte() - 2)}",
            ">!4 Bc0 i3 s d|\3\0\2ab\0\0\0xyz\0\0\0\0\0\012345678",
            "<hxI17fc2 lT|\0030123456789012345678901234567890123456789012345");

    /** A view without keys. */
    private static final KeyView VIEW = (KeyView) Proxy.newProxyInstance(
            KeyView.class.getClassLoader(),
            new Class<?>[] {KeyView.class},
            (_, method, _) -> switch (method.getName()) {
                case "spend", "hold" -> null;
                case "diskNanos", "heldBytes" -> 0L;
                case "tenant" -> Tenant.ANONYMOUS;
                case "shared" -> new ScriptGroup();
                case "random" -> new Random(1);
                default -> throw new CommandException("ERR there are no keys");
            });

    private final String script;

    @SuppressWarnings("ImmutableEnumChecker") // The list is immutable.
    private final List<String> samples;

    ScriptFuzzing(String script, String... samples) {
        this.script = script;
        this.samples = List.of(samples);
    }

    /** Returns inputs that reach most of the code. */
    List<String> samples() {
        return samples;
    }

    /** Returns scripts whose clock advances by a millisecond each time that it is read. */
    static Scripts scripts() {
        AtomicLong nanos = new AtomicLong();
        Scripts.Limits limits = new Scripts.Limits(Duration.ofMillis(50), 1 << 20, 2, 1 << 28);
        return new Scripts(new RedisNode(), limits, () -> nanos.addAndGet(1_000_000), nanos::get, _ -> {});
    }

    /** Returns whether the script has ended without an error. */
    boolean feed(Scripts scripts, byte[] input) {
        byte[] text = script.isEmpty() ? input : script.getBytes(ISO_8859_1);
        Arguments arguments = new Arguments(new byte[][] {{'e'}, text, {'0'}, input});
        try {
            byte[] reply = scripts.call(scripts.named(Tenant.ANONYMOUS, arguments, false, true), arguments, false, true)
                    .operations()
                    .getFirst()
                    .apply(VIEW)
                    .value();
            return reply != null && reply[0] != '-';
        } catch (CommandException | StoreException e) {
            return false;
        } catch (RuntimeException | StackOverflowError e) {
            throw new AssertionError(this + " fails on " + Arrays.toString(input), e);
        }
    }
}
