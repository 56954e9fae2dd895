package dev.varve.redis;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.KeyRange;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** What a blocking command waits for. The methods that take a view only read, and one thread calls them. */
public final class Demand {

    /** A change of one stream makes the node look at all streams of a waiting command. */
    private static final int KEYS_MAX = 4096;

    /** The memory of an argument besides its bytes. */
    private static final int ARGUMENT_BYTES = 32;

    private final RedisCommand command;
    private final KeyType type;
    private final List<byte[]> keys;

    /** The index of the first key among the arguments. The others follow it, and the ids of streams follow them. */
    private final int firstKey;

    private final long timeoutMillis;

    /** Has ids in place of {@code $} once the wait has begun. */
    private volatile Arguments arguments;

    private Demand(RedisCommand command, Arguments arguments, KeyType type, int[] keyIndexes, long timeoutMillis) {
        this.command = command;
        this.arguments = arguments;
        this.type = type;
        this.keys = Arrays.stream(keyIndexes).mapToObj(arguments::key).toList();
        this.firstKey = keyIndexes[0];
        this.timeoutMillis = timeoutMillis;
    }

    /**
     * Returns what a command with the flag {@code BLOCKING} waits for. Returns null if it should run at once: it has no
     * {@code BLOCK}, or its function will refuse its keys or its timeout.
     *
     * @throws CommandException if it has too many keys
     */
    public static @Nullable Demand of(RedisCommand command, Arguments arguments) {
        String name = command.name();
        KeyType type = name.startsWith("x") ? KeyType.STREAM : name.startsWith("bz") ? KeyType.ZSET : KeyType.LIST;
        long millis;
        try {
            millis = type == KeyType.STREAM
                    ? StreamRead.blockMillis(arguments)
                    : Timeouts.millis(arguments, name.endsWith("mpop") ? 1 : arguments.size() - 1);
        } catch (CommandException e) {
            return null; // The function knows which of several errors Redis reports.
        }
        boolean moves = name.equals("blmove") || name.equals("brpoplpush");
        int[] indexes = moves ? new int[] {1} : command.keys().indexes(arguments);
        if (millis < 0 || indexes.length == 0) {
            return null;
        } else if (indexes.length > KEYS_MAX) {
            throw new CommandException("ERR the command waits for " + indexes.length + " keys, the limit is " + KEYS_MAX
                    + ". Use several connections");
        }
        return new Demand(command, arguments, type, indexes, millis);
    }

    /** The type of key that can end the wait. */
    public KeyType type() {
        return type;
    }

    /** The keys in the store that the command waits for. */
    public List<byte[]> keys() {
        return keys;
    }

    /** How long the command waits; 0 for ever. */
    public long timeoutMillis() {
        return timeoutMillis;
    }

    /** The arguments for a try. */
    public Arguments arguments() {
        return arguments;
    }

    /** The memory of the arguments. */
    public long memoryBytes() {
        Arguments all = arguments;
        return all.sizeBytes() + (long) all.size() * ARGUMENT_BYTES;
    }

    /**
     * Takes the first look at a current view, which also resolves {@code $}. Returns whether the command must be tried
     * whatever other commands wait: it will fail, or a stream has entries for it.
     */
    public boolean begin(KeyView view) {
        try {
            if (type == KeyType.STREAM) {
                arguments = StreamRead.resolved(call(view)).in(arguments.database());
                return StreamRead.isReadyAtFirst(call(view));
            }
            List<KeyType> found =
                    keys.stream().map(view::type).filter(Objects::nonNull).toList();
            if (found.isEmpty()) {
                command.function().run(call(view), new ReplyBytes(false)); // Checks the options.
            }
            return found.stream().anyMatch(other -> other != type);
        } catch (CommandException e) {
            return true;
        }
    }

    /** Returns whether the command would now get elements, entries or an error. It must have {@link #begin begun}. */
    public boolean isReady(KeyView view) {
        return type == KeyType.STREAM
                ? StreamRead.isReady(call(view))
                : keys.stream().anyMatch(key -> view.type(key) == type && elements(view, key) > 0);
    }

    /** Returns the same command for those of its keys that lie in a range. At least one must. */
    public Demand within(KeyRange range) {
        if (keys.size() == 1 || keys.stream().allMatch(range::contains)) {
            return this;
        }
        Arguments all = arguments;
        int count = keys.size();
        int end = firstKey + (type == KeyType.STREAM ? 2 : 1) * count;
        byte[][] kept = IntStream.range(0, all.size())
                .filter(i -> i < firstKey || i >= end || range.contains(keys.get((i - firstKey) % count)))
                .mapToObj(all::bytes)
                .toArray(byte[][]::new);
        int own = (int) keys.stream().filter(range::contains).count();
        if (command.name().endsWith("mpop")) {
            kept[firstKey - 1] = Integer.toString(own).getBytes(StandardCharsets.US_ASCII);
        }
        int[] indexes = IntStream.range(firstKey, firstKey + own).toArray();
        return new Demand(command, new Arguments(kept, all.database()), type, indexes, timeoutMillis);
    }

    /** Takes over the ids that the part {@link #within} a range has found for {@code $}. */
    public void resolve(KeyRange range, Arguments part) {
        Arguments all = arguments;
        if (type != KeyType.STREAM || part.equals(all)) {
            return;
        }
        byte[][] resolved = IntStream.range(0, all.size()).mapToObj(all::bytes).toArray(byte[][]::new);
        int id = firstKey + (part.size() - firstKey) / 2;
        for (int i = 0; i < keys.size(); i++) {
            if (range.contains(keys.get(i))) {
                resolved[firstKey + keys.size() + i] = part.bytes(id++);
            }
        }
        arguments = new Arguments(resolved, all.database());
    }

    /** Returns the number of elements of a list or a sorted set; 0 for any other key. */
    public static long elements(KeyView view, byte[] key) {
        KeyType type = view.type(key);
        Rows rows = type == KeyType.LIST || type == KeyType.ZSET ? view.rows(key) : null;
        return rows == null ? 0 : (type == KeyType.LIST ? CollectionItems.LIST : CollectionItems.SORTED_SET).size(rows);
    }

    private Call call(KeyView view) {
        Arguments all = arguments;
        return new Call(all, all.database(), view);
    }
}
