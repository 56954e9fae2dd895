import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;

/** What each client does; see {@code run}. */
abstract class Scenario {

    static final String RELEASE =
            "if redis.call(\"get\",KEYS[1]) == ARGV[1] then return redis.call(\"del\",KEYS[1]) else return 0 end";

    abstract void set(String key, String value);

    abstract void setAll(Map<String, String> values);

    abstract String get(String key);

    abstract long increment(String key);

    abstract void setFor(String key, long millis, String value);

    abstract long secondsLeft(String key);

    /** {@code MULTI}, {@code INCR}, {@code GET}, {@code EXEC}. */
    abstract List<Object> incrementAndGet(String key);

    abstract boolean lock(String key, String token);

    abstract long release(String key, String token);

    abstract Set<String> scan(String pattern);

    final void run(String name) {
        set(name + ":city", "Uppsala");
        step("reads", "Uppsala".equals(get(name + ":city")) && get(name + ":none") == null);

        setFor(name + ":long", 100_000, "v");
        setFor(name + ":short", 50, "v");
        long left = secondsLeft(name + ":long");
        while (get(name + ":short") != null) {
            Thread.yield();
        }
        step("expires", left > 0 && left <= 100);

        List<Object> results = incrementAndGet(name + ":t");
        step(
                "transacts",
                results.size() == 2
                        && results.get(0).equals(1L)
                        && results.get(1).equals("1"));

        boolean locked = lock(name + ":lock", "me") && !lock(name + ":lock", "other");
        step("locks", locked && release(name + ":lock", "other") == 0 && release(name + ":lock", "me") == 1);

        Map<String, String> many = new HashMap<>();
        for (int i = 0; i < 50; i++) {
            many.put(name + ":scan:" + i, "v");
        }
        setAll(many);
        step("scans", scan(name + ":scan:*").equals(many.keySet()));
        count(name);
    }

    private static void step(String name, boolean succeeded) {
        if (!succeeded) {
            throw new IllegalStateException("wrong result: " + name);
        }
        System.out.println(name);
    }

    /** Counts and writes until standard input ends. */
    private void count(String name) {
        CompletableFuture<Void> end = CompletableFuture.runAsync(() -> {
            try {
                System.in.readAllBytes();
            } catch (java.io.IOException e) {
                throw new java.io.UncheckedIOException(e);
            }
        });
        System.out.println("counts");
        int number = 0;
        int counted = 0;
        int unknown = 0;
        List<String> failed = new ArrayList<>();
        while (!end.isDone()) {
            number++;
            try {
                increment(name + ":n");
                counted++;
            } catch (RuntimeException e) {
                System.err.println("INCR: " + e);
                unknown += Objects.toString(e.getMessage()).contains("LOADING") ? 0 : 1;
            }
            try {
                set(name + ":w:" + number, "v");
            } catch (RuntimeException e) {
                System.err.println("SET: " + e);
                failed.add(Integer.toString(number));
            }
        }
        System.out.println("end " + number + " " + counted + " " + unknown + " " + String.join(",", failed));
    }
}
