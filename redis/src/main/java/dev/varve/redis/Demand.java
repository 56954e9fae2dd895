package dev.varve.redis;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Rows;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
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
    private final long timeoutMillis;

    /** Has ids in place of {@code $} once the wait has begun. */
    private volatile Arguments arguments;

    private boolean begun;

    private Demand(RedisCommand command, Arguments arguments, KeyType type, int[] keyIndexes, long timeoutMillis) {
        this.command = command;
        this.arguments = arguments;
        this.type = type;
        this.keys = Arrays.stream(keyIndexes).mapToObj(arguments::key).toList();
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
        begun = true;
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

    /** Returns whether a command that reads streams would now get entries or an error. */
    public boolean hasEntries(KeyView view) {
        return begun && StreamRead.isReady(call(view));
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
