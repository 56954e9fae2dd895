package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Each shard starts the reads of its part of a batch together. */
@Tag("proof")
@Timeout(120)
class ShardedBatchesTest {

    private static final String VALUE = "v".repeat(500);
    private static final int COUNT = 100;

    private record Hint(Object file, long from, long to) {}

    /** Only hinted bytes count as in memory. */
    private final List<Hint> hints = new CopyOnWriteArrayList<>();

    /** The reads of a value that no hint has covered. */
    private final AtomicInteger loneReads = new AtomicInteger();

    private <T> T proxy(Class<T> type, T target) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(), new Class<?>[] {type}, (_, method, given) -> call(target, method, given)));
    }

    private Object call(Object target, Method method, Object[] arguments) throws Throwable {
        String name = method.getName();
        if (name.equals("readMapped")) {
            return false;
        } else if (name.equals("readAhead")) {
            hints.add(new Hint(target, (long) arguments[0], (long) arguments[0] + (long) arguments[1]));
            return true;
        } else if ((name.equals("read") || name.equals("readResident"))
                && isColdValue(target, (ByteBuffer) arguments[0], (long) arguments[1])) {
            if (name.equals("readResident")) {
                return false;
            }
            loneReads.incrementAndGet();
        }
        try {
            Object result = method.invoke(target, arguments);
            return result instanceof StoreFile file ? proxy(StoreFile.class, file) : result;
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private boolean isColdValue(Object file, ByteBuffer target, long position) {
        return target.remaining() > VALUE.length()
                && target.remaining() < VALUE.length() + 64
                && hints.stream()
                        .noneMatch(hint -> hint.file.equals(file) && hint.from <= position && position < hint.to);
    }

    private static List<String> command(String start, List<String> more) {
        List<String> words = new ArrayList<>(List.of(start.split(" ")));
        words.addAll(more);
        return words;
    }

    /** Runs a transaction on a cold store, and counts a text in its reply. */
    private void assertHinted(RedisSocket redis, List<List<String>> commands, String text, int count)
            throws IOException {
        redis.call("MULTI");
        for (List<String> command : commands) {
            redis.call(command.toArray(String[]::new));
        }
        hints.clear();
        loneReads.set(0);
        assertThat(redis.call("EXEC").split(text, -1)).hasSize(count + 1);
        assertThat(hints).as(commands.getFirst().getFirst()).isNotEmpty();
        assertThat(loneReads.get()).as(commands.getFirst().getFirst()).isLessThan(count / 5);
    }

    @Test
    void readsAndWritesAcrossShards(@TempDir Path directory) throws IOException {
        List<String> keys = IntStream.range(0, COUNT)
                .mapToObj(i -> (i % 2 == 0 ? "a" : "z") + i)
                .toList();
        Environment system = Environment.system();
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            cluster.setEnvironments(_ -> new Environment(
                    proxy(FileSystem.class, system.files()), system.ticker(), system.wallClock(), system.random()));
            cluster.startSharded("m");
            try (RedisSocket redis = cluster.redis("a")) {
                for (String key : keys) {
                    redis.call("SET", key, VALUE);
                    redis.call("HSET", "hash", key, VALUE);
                    redis.call("HSET", "other", key, VALUE);
                }
                for (String hash : List.of("hash", "other")) { // This node's replicas then have the rows.
                    assertThat(redis.call("HLEN", hash)).startsWith(":" + COUNT);
                }
                assertHinted(redis, List.of(command("MGET", keys)), VALUE, COUNT);
                assertHinted(
                        redis, List.of(command("HMGET hash", keys), command("HMGET other", keys)), VALUE, 2 * COUNT);
                assertHinted(
                        redis,
                        keys.stream().map(key -> List.of("APPEND", key, "w")).toList(),
                        ":501",
                        COUNT);
            }
        }
    }
}
