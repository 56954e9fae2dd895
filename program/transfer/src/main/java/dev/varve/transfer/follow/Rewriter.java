package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.rdb.Payload;
import dev.varve.redis.rdb.RdbException;
import dev.varve.redis.rdb.RdbInput;
import dev.varve.redis.rdb.ValueReader;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.transfer.TransferException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;

/**
 * Turns a command that Redis has replicated into steps for Varve. The same command always gives the same number of
 * steps.
 *
 * <ul>
 *   <li>Keys get their database and prefix.
 *   <li>Deadlines become {@linkplain FarDeadlines far ones}.
 *   <li>Conditions are dropped: Redis replicates a command only if they held.
 *   <li>A long list of members or keys is split, so that it fits the limits of a script.
 * </ul>
 */
final class Rewriter {

    /** A script can pass 8,000 values to a command. */
    private static final int WORDS_MAX = 7_900;

    private static final int PIECE_WORDS = 2_000;
    private static final int PIECE_BYTES = 1 << 20;

    /** These change no key that Varve has. The last two concern the producers of a stream in Redis 8.6. */
    private static final Set<String> IGNORED = Set.of("PUBLISH", "SPUBLISH", "SCRIPT", "XCFGSET", "XIDMPRECORD");

    private static final Set<String> CONDITIONS = Set.of("NX", "XX", "GET", "FNX", "FXX");
    private static final Set<String> COMPARISONS = Set.of("IFEQ", "IFNE", "IFDEQ", "IFDNE");
    private static final Set<String> ZADD_OPTIONS = Set.of("NX", "XX", "GT", "LT", "CH", "INCR");
    private static final Set<String> UNITS = Set.of("EX", "PX", "EXAT", "PXAT");

    private final Scope scope;
    private final InstantSource clock;

    /** @param clock for the relative times of Redis 6 and older */
    Rewriter(Scope scope, InstantSource clock) {
        this.scope = scope;
        this.clock = clock;
    }

    /**
     * Returns the steps of a command in a database.
     *
     * @throws TransferException if Varve cannot do the same
     */
    List<Step> steps(byte[][] command, int database) {
        String name = upper(command[0]);
        List<byte[]> words = Arrays.asList(command);
        try {
            if (name.equals("MOVE") || name.equals("COPY")) {
                return betweenDatabases(words, database);
            } else if (IGNORED.contains(name) || !scope.has(database)) {
                return List.of();
            }
            List<Step> steps = new ArrayList<>(1);
            for (List<byte[]> plain : plain(name, words)) {
                for (List<byte[]> piece : pieces(plain)) {
                    steps.add(placed(piece, database));
                }
            }
            return steps;
        } catch (CommandException | RdbException | IndexOutOfBoundsException | ArithmeticException e) {
            String why = e instanceof RdbException ? e.getMessage() : "its arguments have an unknown form";
            throw new TransferException("Varve cannot apply " + shown(words) + ": " + why + ".", e);
        }
    }

    // ---- Deadlines and conditions ----

    private List<List<byte[]>> plain(String name, List<byte[]> words) {
        return switch (name) {
            case "SET" -> List.of(withOptions(words, 3));
            case "GETEX", "INCREX" -> List.of(withOptions(words, 2));
            case "HGETEX" -> List.of(withOptions(withListLast(words, 2, "FIELDS", 1), 2));
            case "HSETEX" -> List.of(withOptions(withListLast(words, 2, "FIELDS", 2), 2));
            case "DELEX", "DELIFEQ" -> List.of(of("DEL", words.get(1)));
            case "SETEX", "PSETEX" ->
                List.of(of(
                        "SET", words.get(1), words.get(3), "PXAT", far(name.equals("SETEX") ? "EX" : "PX", words, 2)));
            case "MSETNX" -> List.of(joined(of("MSET"), words, 1));
            case "MSETEX" -> eachSet(words);
            case "EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT" ->
                List.of(of("PEXPIREAT", words.get(1), far(unit(name), words, 2)));
            // Valkey also names the fields for which the condition did not hold, so it stays.
            case "HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT" ->
                List.of(joined(
                        of("HPEXPIREAT", words.get(1), far(unit(name), words, 2)),
                        withListLast(words, 3, "FIELDS", 1),
                        3));
            case "RESTORE", "RESTORE-ASKING" -> restore(words);
            case "XADD", "XTRIM" -> List.of(withExactTrim(words));
            case "EVAL", "EVALSHA" ->
                throw new TransferException("This Redis replicates a script, and not its effects. Import without"
                        + " --follow. Or send Redis 6 'CONFIG SET lua-replicate-commands yes', and copy again with"
                        + " --restart.");
            default -> List.of(words);
        };
    }

    private static String unit(String expireCommand) {
        return (expireCommand.contains("PEX") ? "PX" : "EX") + (expireCommand.endsWith("AT") ? "AT" : "");
    }

    private byte[] far(String unit, List<byte[]> words, int index) {
        long millis = Math.multiplyExact(number(words.get(index)), unit.startsWith("E") ? 1000L : 1L);
        return Numbers.text(
                FarDeadlines.postponed(unit.endsWith("AT") ? millis : Math.addExact(clock.millis(), millis)));
    }

    /** Rewrites the options from an index on, up to the word {@code FIELDS} or the end. */
    private List<byte[]> withOptions(List<byte[]> words, int first) {
        List<byte[]> result = new ArrayList<>(words.subList(0, first));
        for (int i = first; i < words.size(); i++) {
            String option = upper(words.get(i));
            if (option.equals("FIELDS")) {
                return joined(result, words, i);
            } else if (UNITS.contains(option)) {
                result.addAll(of("PXAT", far(option, words, ++i)));
            } else if (COMPARISONS.contains(option)) {
                i++;
            } else if (!CONDITIONS.contains(option)) {
                result.add(words.get(i));
            }
        }
        return result;
    }

    /** Redis 8 also takes options behind a counted list, such as {@code FIELDS 2 a b}. This moves them before it. */
    private static List<byte[]> withListLast(List<byte[]> words, int first, String keyword, int width) {
        int start = indexOf(words, first, keyword);
        int end = endOfList(words, start, width);
        return joined(joined(words.subList(0, start), words, end), words.subList(0, end), start);
    }

    private static int indexOf(List<byte[]> words, int first, String keyword) {
        int index = first;
        while (!has(words, index, keyword)) {
            index++;
        }
        return index;
    }

    private static int endOfList(List<byte[]> words, int start, int width) {
        long count = number(words.get(start + 1));
        if (count < 1 || count > (words.size() - start - 2) / width) {
            throw CommandException.syntax();
        }
        return start + 2 + (int) count * width;
    }

    /** {@code MSETEX count key value ... options}. As single steps, its keys may lie in any number of shards. */
    private List<List<byte[]>> eachSet(List<byte[]> words) {
        int end = Math.toIntExact(2 + 2 * number(words.get(1)));
        List<List<byte[]>> sets = new ArrayList<>();
        for (int i = 2; i < end; i += 2) {
            sets.add(withOptions(joined(of("SET", words.get(i), words.get(i + 1)), words, end), 3));
        }
        return sets;
    }

    /**
     * A dump of a hash has the deadlines of its fields inside, so such a hash is set field by field. A long string
     * becomes an {@linkplain Step#asUpload upload}.
     */
    private List<List<byte[]>> restore(List<byte[]> words) {
        byte[] key = words.get(1);
        byte[] payload = words.get(3);
        boolean isAbsolute = words.stream().skip(4).anyMatch(word -> upper(word).equals("ABSTTL"));
        byte[] deadline = number(words.get(2)) == 0 ? words.get(2) : far(isAbsolute ? "PXAT" : "PX", words, 2);
        List<List<byte[]>> fields = new ArrayList<>();
        if (Payload.isIntact(payload)) {
            RdbInput in = Payload.open(payload, _ -> {});
            ValueReader value = new ValueReader(in, in.unsignedByte());
            if (value.type().text().equals("hash")) {
                value.read(fields::add);
            } else if (value.type().text().equals("string")) {
                byte[] string = in.string();
                if (string.length > Step.VALUE_BYTES_MAX) {
                    return List.of(
                            number(deadline) == 0 ? of("SET", key, string) : of("SET", key, string, "PXAT", deadline));
                }
            }
        }
        if (fields.stream().allMatch(field -> field.size() == 2)) {
            return List.of(of("RESTORE", key, deadline, payload, "REPLACE", "ABSTTL"));
        }
        List<List<byte[]>> commands = new ArrayList<>(List.of(of("DEL", key)));
        for (List<byte[]> field : fields) {
            commands.add(
                    field.size() == 2
                            ? of("HSET", key, field.get(0), field.get(1))
                            : of(
                                    "HSETEX",
                                    key,
                                    "PXAT",
                                    far("PXAT", field, 2),
                                    "FIELDS",
                                    "1",
                                    field.get(0),
                                    field.get(1)));
        }
        if (number(deadline) != 0) {
            commands.add(of("PEXPIREAT", key, deadline));
        }
        return commands;
    }

    /** Redis makes a trim exact, but leaves its {@code LIMIT}, which only a replica accepts there. */
    private static List<byte[]> withExactTrim(List<byte[]> words) {
        List<byte[]> result = new ArrayList<>(words.subList(0, 2));
        int i = 2;
        while (i < words.size()) {
            String option = upper(words.get(i));
            int kept = switch (option) {
                case "NOMKSTREAM", "DELREF", "ACKED" -> 1;
                case "MAXLEN", "MINID" -> upper(words.get(i + 1)).matches("[=~]") ? 3 : 2;
                default -> 0;
            };
            int dropped = switch (option) {
                case "KEEPREF" -> 1;
                case "LIMIT", "IDMPAUTO" -> 2;
                case "IDMP" -> 3;
                default -> 0;
            };
            if (kept + dropped == 0) {
                break;
            }
            result.addAll(words.subList(i, i + kept));
            i += kept + dropped;
        }
        return joined(result, words, i);
    }

    // ---- Sizes ----

    private static List<List<byte[]>> pieces(List<byte[]> words) {
        return switch (upper(words.getFirst())) {
            case "DEL", "UNLINK" -> pieces(words, 1, 1);
            case "MSET" -> pieces(words, 1, 2);
            case "RPUSH", "LPUSH", "RPUSHX", "LPUSHX", "SADD", "SREM", "HDEL", "ZREM", "XDEL", "PFADD" ->
                pieces(words, 2, 1);
            case "HSET", "HMSET" -> pieces(words, 2, 2);
            case "XACK" -> pieces(words, 3, 1);
            case "HPEXPIREAT", "HPERSIST", "HGETEX", "HGETDEL" -> countedPieces(words, 2, "FIELDS", 1);
            case "HSETEX" -> countedPieces(words, 2, "FIELDS", 2);
            case "XDELEX" -> countedPieces(words, 2, "IDS", 1);
            case "XACKDEL", "XNACK" -> countedPieces(words, 3, "IDS", 1);
            case "ZADD" -> {
                int first = 2;
                while (ZADD_OPTIONS.contains(upper(words.get(first)))) {
                    first++;
                }
                yield pieces(words, first, 2);
            }
            default -> List.of(words);
        };
    }

    /** Splits only a command that is too long for a script. Stored positions count any other as one step. */
    private static List<List<byte[]>> countedPieces(List<byte[]> words, int first, String keyword, int width) {
        if (words.size() <= WORDS_MAX) {
            return List.of(words);
        }
        List<byte[]> ordered = withListLast(words, first, keyword, width);
        int count = indexOf(ordered, first, keyword) + 1;
        List<List<byte[]>> pieces = pieces(ordered, count + 1, width);
        pieces.forEach(piece -> piece.set(count, Numbers.text((piece.size() - count - 1) / width)));
        return pieces;
    }

    /** Repeats the first words before each piece of the others, which come in groups of a width. */
    private static List<List<byte[]>> pieces(List<byte[]> words, int first, int width) {
        List<List<byte[]>> pieces = new ArrayList<>(1);
        int from = first;
        long bytes = 0;
        for (int i = first; i < words.size(); i += width) {
            long groupBytes = words.get(i).length + (width == 2 ? words.get(i + 1).length : 0L);
            if (i > from && (i - from >= PIECE_WORDS || bytes + groupBytes > PIECE_BYTES)) {
                pieces.add(joined(words.subList(0, first), words.subList(0, i), from));
                from = i;
                bytes = 0;
            }
            bytes += groupBytes;
        }
        pieces.add(from == first ? words : joined(words.subList(0, first), words, from));
        return pieces;
    }

    // ---- Keys ----

    private Step placed(List<byte[]> words, int database) {
        RedisCommand command = RedisCommands.find(words.getFirst());
        if (command == null) {
            throw new TransferException(
                    "Varve does not have the command " + shown(words) + ". Stop the program that sends it.");
        } else if (!command.accepts(words.size())) {
            throw CommandException.syntax();
        } else if (words.size() > WORDS_MAX) {
            throw new TransferException("Varve cannot apply " + shown(words) + ": it has more than " + WORDS_MAX
                    + " arguments. Let the program send smaller commands.");
        }
        byte[][] result = words.toArray(byte[][]::new);
        int[] indexes = command.keys().indexes(new Arguments(result));
        List<byte[]> keys = new ArrayList<>(indexes.length);
        for (int index : indexes) {
            result[index] = scope.key(database, words.get(index));
            keys.add(result[index]);
        }
        if (command.name().equals("sort")) {
            placePatterns(result, index -> scope.mapping().key(database, words.get(index)));
        }
        boolean datesFields = command.name().equals("hpexpireat")
                || ((command.name().equals("hsetex") || command.name().equals("hgetex")) && has(words, 2, "PXAT"));
        return new Step(Arrays.asList(result), keys, datesFields);
    }

    /** The patterns of {@code SORT} name further keys. */
    private static void placePatterns(byte[][] words, IntFunction<byte[]> key) {
        for (int i = 2; i + 1 < words.length; i++) {
            String option = upper(words[i]);
            if (option.equals("BY") || option.equals("GET") || option.equals("STORE")) {
                i++;
                if (!option.equals("STORE") && !upper(words[i]).equals("#")) {
                    words[i] = key.apply(i);
                }
            }
        }
    }

    /** {@code MOVE key database}, or {@code COPY from to [DB database] [REPLACE]}. */
    private List<Step> betweenDatabases(List<byte[]> words, int database) {
        boolean moves = has(words, 0, "MOVE");
        int target = moves ? Math.toIntExact(number(words.get(2))) : database;
        for (int i = 3; i < words.size(); i++) {
            target = has(words, i, "DB") ? Math.toIntExact(number(words.get(i + 1))) : target;
        }
        if (!scope.has(database) && scope.has(target)) {
            throw new TransferException(shown(words) + " has brought a key from database " + database + ", which this"
                    + " import does not read. Use --all-databases.");
        } else if (!scope.has(target)) {
            return moves && scope.has(database) ? List.of(placed(of("DEL", words.get(1)), database)) : List.of();
        }
        byte[] from = scope.key(database, words.get(1));
        byte[] to = scope.key(target, words.get(moves ? 1 : 2));
        return List.of(
                new Step(moves ? of("RENAME", from, to) : of("COPY", from, to, "REPLACE"), List.of(from, to), false));
    }

    // ---- Words ----

    /** Returns a word in capitals, or nothing if it is too long for a command or an option. */
    static String upper(byte[] word) {
        return word.length > 32 ? "" : new String(word, ISO_8859_1).toUpperCase(Locale.ROOT);
    }

    private static boolean has(List<byte[]> words, int index, String word) {
        return upper(words.get(index)).equals(word);
    }

    private static String shown(List<byte[]> words) {
        return upper(words.getFirst()).replaceAll("[^ -~]", "?");
    }

    private static long number(byte[] word) {
        Long number = Numbers.parse(word);
        if (number == null) {
            throw CommandException.notAnInteger();
        }
        return number;
    }

    /** Returns words that are given as bytes or as text. */
    static List<byte[]> of(Object... words) {
        List<byte[]> result = new ArrayList<>(words.length);
        for (Object word : words) {
            result.add(
                    word instanceof byte[] bytes
                            ? bytes
                            : Objects.toString(word).getBytes(ISO_8859_1));
        }
        return result;
    }

    private static List<byte[]> joined(List<byte[]> head, List<byte[]> words, int from) {
        List<byte[]> result = new ArrayList<>(head);
        result.addAll(words.subList(from, words.size()));
        return result;
    }
}
