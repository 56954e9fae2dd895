import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Phaser;
import java.util.concurrent.atomic.AtomicInteger;

/** What each pool of a Java program does; see {@code pools}. */
abstract class Bursts {

    static final int SECONDS_TO_LIVE = 3600;

    /** The default size of the pools of Jedis and Lettuce. */
    private static final int WORKERS = 8;

    private static final int ROUNDS = 5;

    /** A connection that one worker has borrowed. Closing gives it back. */
    interface Borrowed extends AutoCloseable {

        /** The object that the pool keeps. */
        Object connection();

        /** {@code CLIENT ID}, which changes if the library connects again without telling. */
        long id();

        String set(String key, String value);

        String get(String key);

        List<String> getAll(String first, String second);

        long increment(String key);

        @Override
        void close();
    }

    private final Map<Object, Long> ids = Collections.synchronizedMap(new WeakHashMap<>());
    private final AtomicInteger replies = new AtomicInteger();

    /** The key that each worker wrote in its last complete burst. */
    private final String[] lastKeys = new String[WORKERS];

    abstract Borrowed borrow() throws Exception;

    /** Whether the client can count exactly while a node restarts. Redis clients may repeat a command then. */
    boolean countsExactly() {
        return false;
    }

    final void run(String name) throws IOException {
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            String[] words = line.split(" ");
            boolean counts = words[1].equals("calm") || countsExactly();
            Phaser borrowed = new Phaser(WORKERS);
            try (ExecutorService threads = Executors.newFixedThreadPool(WORKERS)) {
                for (int i = 0; i < WORKERS; i++) {
                    int worker = i;
                    threads.execute(() -> work(worker, name + ":" + worker + ":" + words[0], counts, borrowed));
                }
            }
            System.out.println("done " + replies.getAndSet(0));
        }
    }

    private void work(int worker, String key, boolean counts, Phaser borrowed) {
        try (Borrowed client = borrowTogether(borrowed)) {
            long id = client.id();
            Long before = ids.put(client.connection(), id);
            if (before != null && before != id) {
                System.out.println("error the connection was replaced");
            }
            if (lastKeys[worker] != null) {
                check(client.get(lastKeys[worker]), lastKeys[worker] + "=" + ROUNDS);
            }
            for (long round = 1; round <= ROUNDS; round++) {
                String value = key + "=" + round;
                check(client.set(key, value), "OK");
                check(client.get(key), value);
                check(client.getAll(key + ":none", key), Arrays.asList(null, value));
                if (counts) {
                    check(client.increment(key + ":n"), round);
                }
            }
            lastKeys[worker] = key;
        } catch (AssertionError e) {
            System.out.println("wrong " + e.getMessage());
        } catch (Exception e) {
            // A client that gets the reply to another command may fail to cast it.
            System.out.println((e instanceof ClassCastException ? "wrong " : "error ") + e.toString().replace('\n', ' '));
        }
    }

    /** Waits until all workers have a connection, so that the burst uses each one of the pool. */
    private Borrowed borrowTogether(Phaser borrowed) throws Exception {
        try {
            return borrow();
        } finally {
            borrowed.arriveAndAwaitAdvance();
        }
    }

    private void check(Object reply, Object expected) {
        if (!Objects.equals(reply, expected)) {
            throw new AssertionError(reply + " instead of " + expected);
        }
        replies.incrementAndGet();
    }
}
