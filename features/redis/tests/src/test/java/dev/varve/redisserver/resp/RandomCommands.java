package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;

/**
 * Generates commands on a few keys. Some are wrong: an argument is missing, superfluous or odd. Deadlines are long past
 * or far ahead, so no key expires while a test runs.
 */
final class RandomCommands {

    private static final List<String> KEYS =
            List.of("a", "b", "c", "app:1", "app:2", "n1", "n2", "n3", "\u00ff\u0000\r\n");

    /** Only these keys have decimal fractions. Redis rounds some of them, and Varve does not. */
    private static final List<String> FRACTIONS = List.of("d1", "d2");

    /** Only these keys are watched. Nobody flushes meanwhile, which in Varve also changes a key that is missing. */
    private static final List<String> WATCHED = List.of("w1", "w2");

    private static final List<String> VALUES = List.of(
            "",
            "x",
            "hello",
            "hello world",
            "0",
            "1",
            "-1",
            "10",
            "007",
            "3.5",
            "-0.1",
            "1e3",
            " 1",
            "1 ",
            "abc\r\ndef",
            "9223372036854775807",
            "-9223372036854775808",
            "9223372036854775808",
            "\u00ff\u0000");

    /** Too many seconds for Redis, but not too many milliseconds. */
    private static final String FAR = "9300000000000000";

    private static final List<String> SECONDS = List.of("expire", "expireat", "setex");

    /** What takes the place of another argument now and then. None of them is a time in the near future. */
    private static final List<String> ODD = List.of(
            "",
            "x",
            "0",
            "-1",
            "-0",
            "+5",
            " 7",
            "007",
            "1.5",
            "nan",
            "9223372036854775807",
            "9223372036854775808",
            "-9223372036854775808",
            FAR,
            "-9300000000000000",
            "\u0000",
            "\u00e9",
            "a\r\nb",
            "XX",
            "GET",
            "KEEPTTL",
            "REPLACE");

    private static final String RELEASE =
            "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) else return 0 end";
    private static final String RELEASE_SHA1 = "ae3671744a5dbb24ea37ef607b8b10ac7856d43e";
    private static final String RENEW =
            "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('pexpire',KEYS[1],ARGV[2]) else return 0 end";

    /**
     * Each small letter and some capitals stand for an argument: {@code k} for a key, {@code d} one with a fraction,
     * {@code w} a watched one, {@code o} one that only {@code SET} changes, {@code v} a value, {@code b} bytes,
     * {@code i} a number, {@code f} a fraction, {@code s} and {@code m} many seconds or milliseconds, {@code S} and
     * {@code M} a time in the far future, {@code z} a time that has passed, {@code R} and {@code N} a script, {@code r}
     * the name of the former.
     */
    private static final List<String> FORMS = List.of(
            // Strings
            "GET k|GET k|GET k|GET d|GET w|GET o",
            "SET k v|SET k v|SET k v|SET k b|SET d f|SET w v|DEL w|SET o v|SET d x",
            "SET k v NX|SET k v XX|SET k v GET|SET k v NX GET|SET k v XX GET|SET k v NX XX|SET k v FOO",
            "SET k v EX s|SET k v PX m|SET k v EXAT S|SET k v PXAT M|SET k v KEEPTTL|SET k v XX GET PX m",
            "SET k v EX 0|SET k v PX -1|SET k v EXAT z|SET k v PXAT z|SET k v EX x|SET k v EX|SET k v KEEPTTL EX s",
            "SET k v EX s PX m|SET k v GET GET KEEPTTL|SET k v PERSIST|SET k v EX x EX s",
            "SETNX k v|SETEX k s v|SETEX k z v|PSETEX k m v|PSETEX k z v|GETSET k v|GETDEL k",
            "GETEX k|GETEX k PERSIST|GETEX k EX s|GETEX k PX m|GETEX k EXAT S|GETEX k PXAT M|GETEX k FOO",
            "GETEX k EX z|GETEX k PXAT z|GETEX k EX s PERSIST|GETEX k KEEPTTL|GETEX k PX x PX m|GETEX k EX",
            "MGET k k k|MGET k|MSET k v k v|MSET k b|MSET k v k|MSETNX k v k v|MSETNX k v|MSETNX k v k",
            "APPEND k v|APPEND k b|STRLEN k|GETRANGE k i i|GETRANGE k x 1|SETRANGE k i v|SETRANGE k 300 b",
            // Numbers
            "INCR k|INCR k|INCR w|DECR k|INCRBY k i|DECRBY k i|INCRBY k v|DECRBY k v",
            "INCRBYFLOAT d f|INCRBYFLOAT d f|INCRBYFLOAT d x",
            // Keys
            "DEL k|DEL k k k|DEL d|UNLINK k k|EXISTS k k k|TOUCH k k|TYPE k",
            "RENAME k k|RENAMENX k k|COPY k k|COPY k k REPLACE|COPY k k DB 0|COPY k k DB 0 REPLACE|COPY k k FOO",
            "MOVE k 0|MOVE k 1|MOVE k 15|MOVE k 16|COPY k k DB 1|COPY k k DB 15 REPLACE|COPY k k DB 16|SUBSTR k i i",
            "KEYS *|KEYS app:*|KEYS ?|KEYS n[12]|KEYS n[^1]|KEYS *[0-9]|KEYS \\a|DBSIZE|RANDOMKEY",
            "SCAN 0 COUNT 1000|SCAN 0 MATCH app:* COUNT 1000|SCAN 0 TYPE string COUNT 1000|SCAN 0 TYPE hash COUNT 1000",
            "SCAN x|SCAN 0 COUNT 0|SCAN 0 COUNT x|SCAN 0 FOO 1|SCAN 0 MATCH|FLUSHALL|FLUSHDB ASYNC|FLUSHALL FOO",
            // Expiry
            "EXPIRE k s|PEXPIRE k m|EXPIREAT k S|PEXPIREAT k M|EXPIRE k z|PEXPIRE k z|EXPIREAT k z|PEXPIREAT k z",
            "EXPIRE k s NX|EXPIRE k s XX|EXPIRE k s GT|EXPIRE k s LT|EXPIRE k s XX GT|EXPIRE k s XX LT|EXPIRE k z GT",
            "EXPIRE k s NX XX|EXPIRE k s GT LT|EXPIRE k s FOO|EXPIRE k z LT|EXPIRE k z NX|EXPIRE k s xx gt",
            "PEXPIRE k m GT|EXPIREAT k S LT|PEXPIREAT k M GT|PEXPIREAT k z XX",
            "TTL k|PTTL k|EXPIRETIME k|PEXPIRETIME k|PERSIST k",
            // Transactions. Some of their commands fail, and some cannot be queued.
            "MULTI|MULTI|MULTI|MULTI|EXEC|EXEC|EXEC|EXEC|EXEC|DISCARD|WATCH w|WATCH w w|UNWATCH",
            // Locks
            "SCRIPT LOAD R|EVALSHA r 1 k v|EVALSHA r 1 k v|SCRIPT EXISTS r",
            "EVAL R 1 k v|EVAL N 1 k v m|EVALSHA 0 1 k v|SCRIPT FLUSH|SCRIPT EXISTS 0 1|SCRIPT FOO",
            // Connection
            "HELLO|HELLO 2|HELLO 2|HELLO 3|HELLO 3|HELLO 4|HELLO x|HELLO 3 SETNAME v|HELLO 3 FOO|AUTH x y z",
            "PING|PING v|PING v v|ECHO v|ECHO b|SELECT 0|SELECT 1|SELECT 15|SELECT 16|SELECT x|RESET|QUIT",
            "CLIENT ID|CLIENT GETNAME|CLIENT SETNAME v|CLIENT INFO|CLIENT LIST|CLIENT REPLY ON|CLIENT REPLY FOO",
            "CLIENT NO-EVICT ON|CLIENT NO-EVICT FOO|CLIENT FOO",
            // Server
            "INFO|INFO server|INFO FOO|CONFIG GET databases|CONFIG GET max?emory|CONFIG GET FOO|CONFIG FOO",
            "COMMAND GETKEYS mset k v k v|COMMAND GETKEYS get k k|COMMAND GETKEYS ping v|COMMAND GETKEYS nope k",
            "COMMAND INFO get|COMMAND INFO set nope|COMMAND FOO|TIME|ROLE|WAIT 0 0|WAIT 0 -1|WAIT x 0|WAIT 0 x|LASTSAVE",
            "ACL WHOAMI|MEMORY USAGE k|OBJECT ENCODING o|OBJECT ENCODING o|MODULE LIST|MODULE FOO|ACL FOO",
            // None
            "GET|GET k k|NOPE a b|NOPE|NOPE k b v|get k|Set k v");

    private final Random random;
    private boolean inTransaction;
    private boolean watching;

    RandomCommands(Random random) {
        this.random = random;
    }

    List<String> next() {
        while (true) {
            List<String> words = new ArrayList<>();
            String form = pick(List.of(pick(FORMS).split("\\|", -1)));
            for (String word : form.split(" ", -1)) {
                words.add(argument(word));
            }
            if (random.nextInt(12) == 0) {
                spoil(words);
            }
            if (isComparable(words)) {
                follow(words);
                return words;
            }
        }
    }

    private String argument(String word) {
        return switch (word) {
            case "k" -> pick(KEYS);
            case "d" -> pick(FRACTIONS);
            case "w" -> pick(WATCHED);
            case "v" -> pick(VALUES);
            case "b" -> bytes();
            case "i" -> Integer.toString(random.nextInt(40) - 15);
            case "f" -> pick(List.of("0.5", "-2.25", "3", "1e2", "0.125"));
            case "s" -> Integer.toString(10_000 + random.nextInt(1_000_000));
            case "m" -> Integer.toString(10_000_000 + random.nextInt(1_000_000_000));
            case "S" -> Long.toString(4_000_000_000L + random.nextInt(1_000_000));
            case "M" -> Long.toString(4_000_000_000_000L + random.nextInt(1_000_000_000));
            case "z" -> pick(List.of("0", "-1", "-5", "-100000", "-9223372036854775"));
            case "R" -> RELEASE;
            case "r" -> RELEASE_SHA1;
            case "N" -> RENEW;
            default -> word;
        };
    }

    /** Some are larger than what one read of the socket returns. */
    private String bytes() {
        byte[] bytes = new byte[random.nextInt(random.nextInt(50) == 0 ? 200_000 : 100)];
        random.nextBytes(bytes);
        return new String(bytes, ISO_8859_1);
    }

    private void spoil(List<String> words) {
        int index = random.nextInt(words.size());
        switch (random.nextInt(4)) {
            case 0 -> words.remove(words.size() - 1);
            case 1 -> words.add(pick(ODD));
            case 2 -> words.set(index, words.get(index).toLowerCase(Locale.ROOT));
            default -> words.set(index, pick(ODD));
        }
    }

    /** Returns false for what Varve is known to answer in another way. */
    private boolean isComparable(List<String> words) {
        if (words.isEmpty()) {
            return false;
        }
        RespCommand command = CommandTable.find(words.getFirst().getBytes(ISO_8859_1));
        if (command == null) {
            return true;
        }
        if (command.keys().first() > 0) {
            int last = command.keys().last() < 0
                    ? words.size() + command.keys().last()
                    : command.keys().last();
            for (int i = command.keys().first();
                    i <= last && i < words.size();
                    i += command.keys().step()) {
                if (words.get(i).isEmpty()) {
                    return false;
                }
            }
        }
        if (words.size() > 1
                && FRACTIONS.contains(words.get(1))
                && words.stream().anyMatch(word -> word.length() > 15)) {
            return false;
        }
        if (words.contains(FAR) && !SECONDS.contains(command.name())) {
            return false; // Varve counts microseconds, so all times beyond 290,000 years are the same.
        }
        boolean flushesScripts =
                command.name().equals("script") && words.stream().anyMatch("FLUSH"::equalsIgnoreCase);
        boolean listsClients = command.name().equals("client") && words.stream().anyMatch("LIST"::equalsIgnoreCase);
        if (inTransaction && (listsClients || (watching && flushesScripts))) {
            return false; // Varve refuses them.
        }
        if (List.of("client", "hello").contains(command.name()) && words.contains("\u0000")) {
            return false; // Only Redis 7.0 checks a name beyond a zero byte.
        }
        return switch (command.name()) {
            case "wait" -> !words.contains(Long.toString(Long.MAX_VALUE)); // Redis 7.0 lets this timeout overflow.
            case "incrbyfloat" -> words.size() < 2 || FRACTIONS.contains(words.get(1));
            case "setrange" -> words.size() < 3 || words.get(2).length() < 8; // The limit has another name.
            case "hello" -> // Redis 7.0 sets the name even if a later argument is wrong.
                !inTransaction && words.size() < 5;
            case "scan" -> // Varve knows only the cursors that it has given, and every server has its own order.
                words.size() > 1 && words.contains("1000") && List.of("0", "x").contains(words.get(1));
            case "auth" -> !inTransaction && (words.size() == 1 || words.size() > 3);
            case "flushall", "flushdb" -> !watching && random.nextInt(50) == 0;
            case "eval" ->
                isKnownScript(words)
                        && words.get(2).equals("1")
                        && !words.get(3).isEmpty();
            case "evalsha" ->
                words.size() < 4
                        || !words.get(1).equals(RELEASE_SHA1)
                        || (words.size() == 5
                                && words.get(2).equals("1")
                                && !words.get(3).isEmpty());
            case "script" ->
                words.size() < 3
                        || !words.get(1).equalsIgnoreCase("LOAD")
                        || words.get(2).equals(RELEASE);
            case "memory" -> words.size() < 3 || !words.get(2).isEmpty();
            case "object" -> words.size() < 3 || words.get(2).equals("o"); // Redis knows that a value was appended to.
            case "command" -> // Redis has more commands, and version 7.0 needs another argument for GETKEYS.
                words.size() > (words.size() > 1 && words.get(1).equalsIgnoreCase("GETKEYS") ? 3 : 2);
            case "quit", "reset" -> random.nextInt(20) == 0;
            default -> true;
        };
    }

    private static boolean isKnownScript(List<String> words) {
        return words.get(1).equals(RELEASE)
                ? words.size() == 5
                : words.get(1).equals(RENEW)
                        && words.size() == 6
                        && words.get(5).length() > 7
                        && words.get(5).length() < 19; // Varve refuses wrong times even if the lock is not held.
    }

    private void follow(List<String> words) {
        boolean alone = words.size() == 1;
        switch (words.getFirst().toLowerCase(Locale.ROOT)) {
            case "multi" -> inTransaction |= alone;
            case "watch" -> watching |= !inTransaction;
            case "exec", "discard" -> { // Outside a transaction they are refused, and watched keys stay watched.
                watching &= !(alone && inTransaction);
                inTransaction &= !alone;
            }
            case "reset" -> {
                watching &= !alone;
                inTransaction &= !alone;
            }
            case "quit" -> {
                watching = false;
                inTransaction = false;
            }
            default -> {}
        }
    }

    private <T> T pick(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }
}
