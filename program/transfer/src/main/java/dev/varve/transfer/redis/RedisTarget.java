package dev.varve.transfer.redis;

import dev.varve.client.Keys;
import dev.varve.sequencer.operations.Database;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The Redis, or the masters of the Redis Cluster, that an export writes to. Every failure is a
 * {@link TransferException}. For one thread.
 */
public final class RedisTarget implements AutoCloseable {

    private static final int UNANSWERED_COMMANDS_MAX = 1000;
    private static final int UNANSWERED_BYTES_MAX = 1 << 20;
    private static final int EXAMPLES_MAX = 10;

    /** What not every Redis has. A command of the same release shows it, whatever version a server claims. */
    enum Feature {
        /** Redis 5.0. */
        STREAMS("XADD"),
        /** Redis 6.2: {@code XGROUP CREATECONSUMER}. */
        IDLE_CONSUMERS("XAUTOCLAIM"),
        /** Redis 7.0: the counts of added and read entries. */
        STREAM_COUNTERS("EXPIRETIME"),
        /** Redis 7.0. */
        FUNCTIONS("FCALL"),
        /** Redis 7.4 and Valkey 9. */
        FIELD_DEADLINES("HPEXPIREAT"),
        /** Redis 8.8: pending entries without a consumer. */
        RELEASED_ENTRIES("XNACK");

        private final String command;

        Feature(String command) {
            this.command = command;
        }
    }

    private interface Work {
        void on(RedisPipeline node) throws IOException;
    }

    private final RedisAddress address;
    private final Map<RedisAddress, RedisPipeline> nodes = new LinkedHashMap<>();
    private final Set<Feature> features = EnumSet.allOf(Feature.class);

    /** The master of each hash slot; only one address for a single server. */
    private final List<RedisAddress> masters;

    private final long evictedBefore;
    private int unansweredCommands;
    private long unansweredBytes;

    /**
     * Connects, and checks that each server takes writes and is new enough.
     *
     * @param source the store that is exported
     */
    public RedisTarget(RedisAddress address, RedisSource.Connector connector, OwnStore source) {
        this.address = address;
        try {
            masters = findMasters(connector, source);
            for (RedisAddress master : masters.stream().distinct().toList()) {
                nodes.put(master, new RedisPipeline(master, RedisSource.connect(connector, master)));
            }
            onEach(this::examine);
            evictedBefore = evictedKeys();
        } catch (RuntimeException e) {
            close();
            throw e;
        }
    }

    private List<RedisAddress> findMasters(RedisSource.Connector connector, OwnStore source) {
        try (RedisConnection redis = RedisSource.connect(connector, address)) {
            if (redis.ask("PING") instanceof Refusal refusal
                    && !refusal.message().startsWith("NOPERM")) {
                throw RedisConnection.refused(refusal);
            }
            RedisInfo info = RedisInfo.of(redis, address);
            source.requireOtherThan(info);
            return info.isInCluster() ? RedisCluster.of(redis, address).mastersBySlot() : List.of(address);
        } catch (IOException e) {
            throw RedisSource.unreachable(address, e);
        }
    }

    private void examine(RedisPipeline node) throws IOException {
        if (RedisInfo.of(node.connection(), node.address()).isReplica()) {
            throw new TransferException(node.address() + " is a replica, so it is read-only. Export to its master, or"
                    + " make it a master with REPLICAOF NO ONE.");
        }
        for (Feature feature : Feature.values()) {
            // Without its arguments, a command does nothing.
            if (node.connection().ask(feature.command) instanceof Refusal refusal && refusal.isUnknownCommand()) {
                features.remove(feature);
            }
        }
        if (!has(Feature.STREAMS)) {
            throw new TransferException(
                    node.address() + " is too old: it has no streams. Export to Redis 5.0 or later.");
        }
    }

    public RedisAddress address() {
        return address;
    }

    boolean has(Feature feature) {
        return features.contains(feature);
    }

    /**
     * Fails if Redis has keys already.
     *
     * @param database the only one that will be written; null for any
     */
    public void requireEmpty(@Nullable Integer database) {
        List<Integer> numbers = database != null
                ? List.of(database)
                : IntStream.range(0, Database.COUNT).boxed().toList();
        onEach(node -> {
            for (int number : numbers) {
                if (node.select(number) != null) {
                    break; // No write can reach it either.
                }
                Object size = node.connection().ask("DBSIZE");
                if (!(size instanceof Long keys)) {
                    throw new TransferException(node.address() + " refuses DBSIZE, which shows whether it is empty."
                            + " Allow that command, or use --overwrite.");
                } else if (keys > 0) {
                    throw new TransferException(node.address().withDatabase(number) + " is not empty: it has "
                            + Wording.count(keys, "key") + examples(node.connection()) + ". Nothing was exported."
                            + " Name an empty Redis. Only if you can do without the values that it has for the keys of"
                            + " Varve, add --overwrite. Keys that were deleted in Varve then stay there.");
                }
            }
        });
    }

    /** Names some keys of the selected database, if the user may list them. */
    private static String examples(RedisConnection redis) throws IOException {
        if (redis.ask("SCAN", "0") instanceof List<?> page
                && page.getLast() instanceof List<?> keys
                && !keys.isEmpty()) {
            return keys.stream()
                    .limit(EXAMPLES_MAX)
                    .map(key -> Keys.show((byte[]) key))
                    .collect(Collectors.joining(", ", ", such as ", ""));
        }
        return "";
    }

    /** Returns the name under which a collection is built. */
    byte[] temporaryName(RedisKey key) {
        return masters.size() == 1 ? TemporaryName.of(key.name()) : TemporaryName.inSlotOf(key.name());
    }

    /** Sends a command about a key. An error is thrown by a later call. */
    void send(RedisKey key, Object... words) {
        send(key, RedisCollection.strings(words), _ -> {});
    }

    /** @param reader gets the reply during a later call */
    void send(RedisKey key, byte[][] command, Consumer<@Nullable Object> reader) {
        send(key, command, _ -> false, reader);
    }

    /** @param isExpected selects the errors that the reader gets, and that are not thrown */
    void send(RedisKey key, byte[][] command, Predicate<Refusal> isExpected, Consumer<@Nullable Object> reader) {
        RedisAddress master = masters.get(masters.size() == 1 ? 0 : RedisCluster.slot(key.name()));
        on(Objects.requireNonNull(nodes.get(master)), node -> node.send(key, command, isExpected, reader));
        for (byte[] word : command) {
            unansweredBytes += word.length;
        }
        if (++unansweredCommands == UNANSWERED_COMMANDS_MAX || unansweredBytes > UNANSWERED_BYTES_MAX) {
            onEach(RedisPipeline::drain);
            unansweredCommands = 0;
            unansweredBytes = 0;
        }
    }

    /** Loads libraries on each master. */
    void load(Map<String, byte[]> libraries, boolean overwrites) {
        onEach(node -> {
            RedisFunctions.Refused refused = RedisFunctions.load(node.connection(), libraries, overwrites);
            if (refused.count() > 0) {
                throw new TransferException(refused.reasons());
            }
        });
    }

    /** Reads the last replies. Fails if Redis has made room by evicting keys, which no reply shows. */
    void finish() {
        long evicted = evictedKeys() - evictedBefore;
        if (evicted > 0) {
            throw new TransferException(address + " is full, and has evicted " + Wording.count(evicted, "key")
                    + " during the export. Raise its maxmemory, or export fewer keys with --prefix.");
        }
    }

    private long evictedKeys() {
        long[] sum = {0};
        onEach(node -> sum[0] += RedisInfo.of(node.connection(), node.address()).number("evicted_keys"));
        return sum[0];
    }

    private void onEach(Work work) {
        nodes.values().forEach(node -> on(node, work));
    }

    private static void on(RedisPipeline node, Work work) {
        try {
            work.on(node);
        } catch (IOException e) {
            throw new TransferException(
                    "The connection to " + node.address() + " is broken: " + RedisSource.describe(e) + ".", e);
        }
    }

    @Override
    public void close() {
        nodes.values().forEach(RedisPipeline::close);
    }
}
