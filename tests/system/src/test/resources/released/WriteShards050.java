import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.protocol.ShardJob;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;

/**
 * Gives the three nodes of {@link WriteStores050} six shards with pinned boundaries, and merges them:
 *
 * <pre>
 * 5 and 6 into 7    in the first phase. Both are deleted, and their ids are gone
 * 4 and 7 into 8    in the first phase. Both stay as retired shards
 * 1 and 2 into 9    has most keys, and an unfinished upload in each partner. Its copy takes several seconds
 * 3 and 8 into 10   only in shards.zip
 * </pre>
 *
 * <p>For shards.zip, all nodes are killed under load during the last two merges. One has copied a part of its source,
 * and the other one has frozen its source. That depends on chance: {@code ReleasedShards050Test} fails if the files
 * have another state, and the archive must then be written again.
 *
 * <p>In repository.zip, only the log archive has the merge into shard 9. The folder "earlier" has the lists of a moment
 * before it, and the folder "inside" those of a moment during its copy, with this further list:
 *
 * <pre>
 * job   the JSON of the merge just before that moment, and just after it
 * </pre>
 */
class WriteShards050 extends WriteStores050 {

    private static final List<String> BOUNDARIES = List.of("first/2", "types/second/0/m", "~b", "~c", "~d");
    private static final String LONG_MERGE = "/v1/shards/merge?shard=1&with=2";

    /** Each partner of the long merge gets a string of this length. A node copies 1 MiB a second. */
    private static final int BALLAST_BYTES = 6_000_000;

    private final ShardOperator shards = new ShardOperator(this);
    private boolean killsInMerges;
    private int moments;

    /** The merge whose copy runs at the next moment, or null. */
    private ShardJob copying;

    WriteShards050(String varve, int port) {
        super(varve, port, THREE);
    }

    @Override
    List<String> furtherOptions() {
        List<String> options = new ArrayList<>(super.furtherOptions());
        options.add("--catch-up-bytes-per-second=1MiB");
        return options;
    }

    @Override
    void load(String phase, boolean last) throws Exception {
        if (phase.equals("first")) {
            shards.enable(BOUNDARIES);
            mergeSmallShards();
            strings.upload("ballast", BALLAST_BYTES);
            strings.upload("long/ballast", BALLAST_BYTES);
        }
        killsInMerges = last;
        super.load(phase, last);
    }

    private void mergeSmallShards() throws Exception {
        for (String prefix : List.of("~b/", "~c/", "~d/")) {
            strings.write(prefix);
        }
        shards.run("/v1/shards/merge?shard=5&with=6");
        expect(204, admin, "POST", "/v1/shards/balancer?rest=1", "");
        await("the retired shards are deleted", () -> shards.status().retired().isEmpty());
        expect(204, admin, "POST", "/v1/shards/balancer?rest=600", "");
        shards.run("/v1/shards/merge?shard=4&with=7");
    }

    /** The kill follows at once. */
    @Override
    void overdue() throws Exception {
        super.overdue();
        if (killsInMerges) {
            shards.begin(LONG_MERGE);
            awaitFrozen(shards.begin("/v1/shards/merge?shard=3&with=8").partner());
        }
    }

    /** A source is frozen only for milliseconds, and no route shows it. So this searches the logs of a majority. */
    private void awaitFrozen(int source) throws Exception {
        // A prepared row of format 2 begins with the length, format, id and version of the retired descriptor.
        Pattern row = Pattern.compile("\2\0\0\0.\2\0\0\0" + (char) source + "\0\0\0\0\0\0\0", Pattern.DOTALL);
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(15);
        for (String node : nodes.subList(0, 2)) {
            while (!logHas(shards.folder(node, source), row)) {
                require(System.nanoTime() - deadline < 0, "the merge does not advance");
                Thread.sleep(1);
            }
        }
    }

    private static boolean logHas(Path store, Pattern bytes) throws IOException {
        try (var files = Files.newDirectoryStream(store, "*.log")) {
            for (Path file : files) {
                String log = Files.readString(file, ISO_8859_1);
                for (int at = log.indexOf(2); at >= 0; at = log.indexOf(2, at + 1)) {
                    if (bytes.matcher(log).region(at, log.length()).lookingAt()) {
                        return true;
                    }
                }
            }
        }
        return false;
    }

    @Override
    void furtherMoments(Process backup) throws Exception {
        ShardJob merge = shards.begin(LONG_MERGE);
        await("the first page", () -> shards.current(merge).doneBytes() > 0);
        strings.editAll("inside");
        copying = merge;
        noteMoment(backup);
        copying = null;
        lists.copyTo("inside/");
        shards.awaitDone(merge);
    }

    @Override
    String newestRevision() throws Exception {
        noteCopy();
        String revision = shards.writeAcross(List.of("!moment", "moment", "~a-moment", "~moment"), "" + ++moments);
        noteCopy();
        return revision;
    }

    private void noteCopy() throws Exception {
        if (copying != null) {
            lists.add("inside/job", shards.current(copying).toJson().strip());
        }
    }
}
