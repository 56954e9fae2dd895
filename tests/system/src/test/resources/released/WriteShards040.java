import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;

/**
 * Gives the three nodes of {@link WriteStores040} three shards. Many of their writes then span shards. A fourth shard
 * is split off the middle one in the second phase.
 *
 * <p>For shards.zip, all nodes are killed as soon as one has linked the new shard. Meanwhile many clients increment
 * pairs of counters in the first and the last shard, so these have prepared rows. That depends on chance:
 * {@code ReleasedShards040Test} fails if the files lack a kind of row, and the archive must then be written again.
 *
 * <p>In repository.zip, the backup has three shards, and the log archive has the split.
 *
 * <p>shards.zip has this further list:
 *
 * <pre>
 * pairs   two counters that every write has incremented together
 * </pre>
 */
final class WriteShards040 extends WriteStores040 {

    private static final List<String> BOUNDARIES = List.of("first/2", "types/second/0/m");
    private static final String LAST_SPLIT = "/v1/shards/split?key=second/2";
    private static final int LAST_CHILD = 4;
    private static final int PAIRS = 24;

    private final ShardOperator shards = new ShardOperator(this);
    private final CountDownLatch splitIsNear = new CountDownLatch(1);
    private final CountDownLatch pairsRun = new CountDownLatch(PAIRS);
    private boolean killsInSplit;

    WriteShards040(String varve, int port) {
        super(varve, port, THREE);
    }

    /** The shards come before most of the data. Otherwise the archive would have these once for each split. */
    @Override
    void load(String phase, boolean last) throws Exception {
        if (phase.equals("first")) {
            shards.enable(BOUNDARIES);
        }
        killsInSplit = last;
        super.load(phase, last);
    }

    @Override
    List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
        List<Callable<Void>> writers = new ArrayList<>(super.furtherWriters(phase, last));
        if (last) {
            for (int i = 0; i < PAIRS; i++) {
                int number = i;
                writers.add(() -> incrementPair(number));
            }
        } else if (phase.equals("second")) {
            shards.run(LAST_SPLIT);
        }
        return writers;
    }

    /** The first key decides which of the two shards is the home. */
    private Void incrementPair(int number) throws Exception {
        List<String> keys = List.of("!pair/" + number, "~pair/" + number);
        keys = number % 2 == 0 ? keys : keys.reversed();
        String batch = "{\"do\":[{\"increment\":{\"key\":\"%s\"}},{\"increment\":{\"key\":\"%s\"}}]}"
                .formatted(keys.toArray());
        lists.add("pairs", String.join(" ", keys));
        splitIsNear.await();
        try {
            for (int count = 0; !killed; count++) {
                for (String key : keys) {
                    lists.keys.put(hex(key), List.of(text(count == 0 ? null : "" + count), text("" + (count + 1))));
                }
                HttpResponse<String> answer = send(number % nodes.size(), admin, "", "POST", "/v1/batch", batch);
                require(answer.statusCode() == 200, answer + answer.body());
                for (String key : keys) {
                    stored(key, "" + (count + 1));
                }
                if (count == 0) {
                    pairsRun.countDown();
                }
                Thread.sleep(ThreadLocalRandom.current().nextInt(30)); // Otherwise all writes are at the same step.
            }
        } catch (IOException | IllegalStateException e) {
            if (!killed) {
                throw e;
            }
        }
        return null;
    }

    /** The kill follows at once. */
    @Override
    void overdue() throws Exception {
        super.overdue();
        if (killsInSplit) {
            splitIsNear.countDown();
            require(pairsRun.await(2, TimeUnit.MINUTES), "the writers of pairs do not advance");
            shards.begin(LAST_SPLIT);
            long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
            while (nodes.stream().noneMatch(this::hasLinked)) {
                require(System.nanoTime() - deadline < 0, "the split does not advance");
                Thread.sleep(1);
            }
        }
    }

    private boolean hasLinked(String node) {
        return Files.exists(shards.folder(node, LAST_CHILD));
    }

    @Override
    void kill() throws InterruptedException {
        super.kill();
        splitIsNear.countDown();
    }

    @Override
    String newestRevision() throws Exception {
        return shards.writeAcross(List.of("!moment", "moment", "second/moment", "~moment"), "now");
    }
}
