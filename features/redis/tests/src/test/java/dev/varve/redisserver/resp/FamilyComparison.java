package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sends the commands of a family to Redis and to Varve, and compares the replies. Rounds alternate between small and
 * large collections, and between RESP2 and RESP3. Each pipeline is sent plain, as a transaction, or through scripts.
 */
final class FamilyComparison {

    /** How commands are sent. */
    enum Mode {
        PLAIN,
        MULTI,
        LUA
    }

    private static final int ROUND_COMMANDS = 500;
    private static final int PIPELINE_MAX = 100;
    private static final int DIFFERENCES_MAX = 8;
    private static final int DUMPS_MAX = 8;
    private static final Pattern SCORE = Pattern.compile("(?:\\$\\d+ |(,))(-?\\d{1,400}(?:\\.\\d+)?(?:e[+-]?\\d+)?)");

    private final RedisSocket redis;
    private final RedisSocket varve;
    private final List<Mode> modes;
    private final boolean redis70;
    private final @Nullable EventComparison events;
    private final boolean redis74;

    /** The commands of the round so far. */
    private final List<List<String>> history = new ArrayList<>();

    /** @param events null to compare only replies */
    FamilyComparison(RedisSocket redis, RedisSocket varve, List<Mode> modes, @Nullable EventComparison events)
            throws IOException {
        this.events = events;
        this.redis = redis;
        this.varve = varve;
        this.modes = modes;
        this.redis70 = redis.call("INFO", "server").contains("redis_version:7.0.");
        this.redis74 = redis.call("INFO", "server").contains("redis_version:7.4.");
    }

    /** Returns the first difference of each round that has one. */
    List<String> differences(Function<RandomFamily.Round, RandomFamily> generator, long seed, int commands)
            throws Exception {
        List<String> differences = new ArrayList<>();
        for (int round = 0; round * ROUND_COMMANDS < commands && differences.size() < DIFFERENCES_MAX; round++) {
            Random random = new Random(seed * 1_000_003 + round);
            RandomFamily family = generator.apply(new RandomFamily.Round(random, round % 2 == 1, redis70, redis74));
            int version = 2 + round / 2 % 2;
            String difference = compareRound(family, version);
            if (difference != null) {
                differences.add("\nRound " + round + ", RESP" + version + ", " + difference);
            }
        }
        return differences;
    }

    private @Nullable String compareRound(RandomFamily family, int version) throws Exception {
        history.clear();
        for (RedisSocket server : List.of(redis, varve)) {
            server.call("HELLO", Integer.toString(version));
            server.call("FLUSHALL");
        }
        String difference = compare(family, family.fill(), Mode.PLAIN, version);
        for (int sent = 0, turn = 0; sent < ROUND_COMMANDS && difference == null; turn++) {
            Mode mode = modes.get(turn % modes.size());
            List<List<String>> commands = new ArrayList<>();
            for (int size = 1 + family.random.nextInt(PIPELINE_MAX); commands.size() < size; ) {
                List<String> command = family.next();
                if (isComparable(command, mode)) {
                    commands.add(command);
                }
            }
            sent += commands.size();
            difference = compare(family, commands, mode, version);
        }
        return difference == null && events == null ? compareDumps() : difference;
    }

    /** Moves some keys from Redis to Varve and back. Redis checks each detail of Varve's dumps. */
    private @Nullable String compareDumps() throws IOException {
        redis.call("CONFIG", "SET", "sanitize-dump-payload", "yes");
        List<Reply> keys = Dumps.ask(redis, "KEYS", "*").elements();
        for (String key : keys.stream().limit(DUMPS_MAX).map(Dumps::bytes).toList()) {
            String replies = Dumps.copy(redis, key, varve, "moved");
            String wanted = Dumps.details(redis, key);
            if (replies.equals("+OK")) {
                if (redis70 && redis.call("XINFO", "GROUPS", key).matches("(?s)\\*[1-9].*")) {
                    continue; // Only Redis 7.2 reads Varve's groups.
                }
                replies += Dumps.copy(varve, "moved", redis, "returned");
            }
            String found = replies.equals("+OK+OK") ? Dumps.details(redis, "returned") : replies;
            if (!found.equals(wanted)) {
                int from = Math.max(0, Arrays.mismatch(wanted.toCharArray(), found.toCharArray()) - 150);
                return "DUMP " + key + "\nBefore: " + shown(wanted.substring(from)) + "\nAfter: "
                        + shown(found.substring(from));
            }
        }
        return null;
    }

    private boolean isComparable(List<String> words, Mode mode) {
        boolean isBlockingPop = words.getFirst().matches("B[LRZ].*");
        if (isBlockingPop && (mode == Mode.PLAIN || (mode == Mode.LUA && redis70))) {
            return false; // It could wait for ever, and Redis 7.0 refuses it in scripts.
        }
        if (isBlockingPop && redis70 && words.stream().anyMatch(word -> word.matches("\\d{19}"))) {
            return false; // In Redis 7.0 such a timeout overflows, and counts as negative.
        }
        if (mode == Mode.LUA && !redis74 && words.stream().anyMatch("BLOCK"::equalsIgnoreCase)) {
            return false; // Scripts may give this option since Redis 7.4.
        }
        RedisCommand command = RedisCommands.find(words.getFirst().getBytes(ISO_8859_1));
        if (command == null || !command.accepts(words.size())) {
            return mode != Mode.MULTI; // It would discard the whole transaction.
        }
        if (mode != Mode.PLAIN && command.arity() == -2 && command.keys().first() == 2 && !hasSubcommand(words)) {
            return false;
        }
        byte[][] bytes = words.stream().map(word -> word.getBytes(ISO_8859_1)).toArray(byte[][]::new);
        return IntStream.of(command.keys().indexes(new Arguments(bytes))).noneMatch(key -> bytes[key].length == 0);
    }

    /** Redis checks a subcommand and its number of arguments before a transaction or script calls it. */
    private static boolean hasSubcommand(List<String> words) {
        return switch (words.get(1)) {
            case "CREATE", "SETID" -> words.size() >= 5;
            case "CREATECONSUMER", "DELCONSUMER" -> words.size() == 5;
            case "DESTROY", "CONSUMERS" -> words.size() == 4;
            case "GROUPS" -> words.size() == 3;
            case "STREAM" -> words.size() >= 3;
            default -> false;
        };
    }

    private @Nullable String compare(RandomFamily family, List<List<String>> commands, Mode mode, int version)
            throws Exception {
        List<List<String>> pipeline = wrap(commands, mode, version);
        List<Reply> wanted = redis.callAll(pipeline);
        List<Reply> found = varve.callAll(pipeline);
        String ofEvents = events == null ? null : events.difference();
        if (mode == Mode.MULTI) {
            if (wanted.getLast().elements().size() != commands.size()
                    || found.getLast().elements().size() != commands.size()) {
                return "EXEC of " + shown(commands) + "\nRedis: " + shown(wanted.getLast()) + "\nVarve: "
                        + shown(found.getLast());
            }
            wanted = wanted.getLast().elements();
            found = found.getLast().elements();
        }
        for (int i = 0; i < commands.size(); i++) {
            List<String> command = commands.get(i);
            if (!isSame(family, command, wanted.get(i), found.get(i), mode)) {
                return mode + ": " + shown(command) + difference(family, command, wanted.get(i), found.get(i))
                        + "\nAfter: " + earlier(command);
            }
            history.add(command);
        }
        return ofEvents == null
                ? null
                : mode + ": events" + ofEvents + "\nOf: "
                        + commands.stream()
                                .map(command -> cut(String.join(" ", command), 60))
                                .toList();
    }

    private static List<List<String>> wrap(List<List<String>> commands, Mode mode, int version) {
        List<List<String>> pipeline = new ArrayList<>(commands);
        if (mode == Mode.MULTI) {
            pipeline.addFirst(List.of("MULTI"));
            pipeline.addLast(List.of("EXEC"));
        } else if (mode == Mode.LUA) {
            String script = "redis.setresp(" + version + ") return redis.pcall(unpack(ARGV))";
            pipeline.replaceAll(command -> {
                List<String> call = new ArrayList<>(List.of("EVAL", script, "0"));
                call.addAll(command);
                return call;
            });
        }
        return pipeline;
    }

    private boolean isSame(RandomFamily family, List<String> command, Reply wanted, Reply found, Mode mode) {
        if (wanted.equals(found)) {
            return true;
        }
        if (wanted.text().startsWith("-") || found.text().startsWith("-")) {
            // Redis repeats any bytes of an argument. Varve's errors are printable text, and cut long names.
            String printable = wanted.text().replaceFirst("(?s)(?:[^ -~]|(?<='[^']{128})).*", "");
            boolean repeatsBytes =
                    !printable.equals(wanted.text()) && found.text().startsWith(printable);
            boolean oldWords = redis70 && mode == Mode.LUA && wanted.text().contains("Redis command");
            boolean valkeyWords =
                    found.text().replace("Redis command", "command").equals(wanted.text());
            return repeatsBytes || valkeyWords || (oldWords && found.text().contains("Redis command"));
        }
        return canonical(family.comparable(command, wanted)).equals(canonical(family.comparable(command, found)));
    }

    /** Sorts sets and maps. Redis 7.0 prints scores with 17 digits, so they are compared as numbers. */
    private Reply canonical(Reply reply) {
        Matcher score = SCORE.matcher(reply.text());
        if (redis70 && score.matches()) {
            return new Reply((score.group(1) == null ? "$ " : ",") + Double.parseDouble(score.group(2)), List.of());
        }
        Reply inner = new Reply(
                reply.text(), reply.elements().stream().map(this::canonical).toList());
        return switch (reply.text().charAt(0)) {
            case '~' -> RandomFamily.sorted(inner, 1);
            case '%' -> RandomFamily.sorted(inner, 2);
            default -> inner;
        };
    }

    /** Shows two replies, from shortly before the first character that counts as different. */
    private String difference(RandomFamily family, List<String> command, Reply wanted, Reply found) {
        List<String> texts = Stream.of(wanted, found)
                .map(reply -> reply.text().startsWith("-") ? reply : canonical(family.comparable(command, reply)))
                .map(Reply::flat)
                .toList();
        int from = Math.max(
                0, Arrays.mismatch(texts.get(0).toCharArray(), texts.get(1).toCharArray()) - 150);
        return "\nRedis: " + shown(texts.get(0).substring(from)) + "\nVarve: "
                + shown(texts.get(1).substring(from));
    }

    /** Returns the last commands that name one of the first two arguments of a command. */
    private String earlier(List<String> command) {
        List<String> names = command.subList(1, Math.min(3, command.size()));
        List<String> related = history.stream()
                .filter(other -> other.stream().limit(3).anyMatch(names::contains))
                .map(other -> cut(String.join(" ", other), 80))
                .toList();
        return String.join(" | ", related.subList(Math.max(0, related.size() - 12), related.size()));
    }

    private static String shown(Object value) {
        return cut(value instanceof Reply reply ? reply.flat() : value.toString(), 300);
    }

    private static String cut(String text, int length) {
        return text.substring(0, Math.min(text.length(), length)).replaceAll("[^ -~]", "?");
    }
}
