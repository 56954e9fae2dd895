package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static dev.varve.systemtests.JobQueue.served;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.restore.Moment;
import dev.varve.client.BatchResult;
import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.ClientOptions;
import dev.varve.client.PutOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ShardStatus;
import dev.varve.sequencer.users.Secret;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/**
 * Upgrades three nodes from 0.6.0, one after the other, with {@code --max-level 9}, and takes them back in the same
 * way. Then they are upgraded without the option, and the cluster must reach the highest level by itself. It has users,
 * and TLS on all ports. Each restarted node first follows and then leads, so every mix of versions occurs.
 *
 * <p>Meanwhile Java and Redis clients write through all nodes, and watches follow them. Each write adds 1 to the
 * writer's counter and stores a key of its own, atomically. So a lost write is a missing key, and a doubled write is a
 * counter above the number of keys. Further clients increment one hot counter through all nodes.
 *
 * <p>The clients run at full {@link Pace} while a node stops, the leader changes or a shard is split, and after each
 * of these steps and each start.
 *
 * <p>A {@link JobQueue} through each node also uses collections, scripts, channels and blocked pops. Each mix of
 * versions changes a library of functions, a quota, a field that expires and a chunked string. It invites and removes a
 * node, and compares the replicas.
 *
 * <p>With {@code -Dvarve.upgrade.level=N}, the first node holds the old cluster at that level until it is upgraded. The
 * level must then rise to 9 under the load, while the two other nodes are old.
 *
 * <p>With {@code -Dvarve.shards=true}, the old cluster enables shards under the load, and splits them inside
 * the keys of writers and queues. No subscriber may lose its connection by that. Each restarted node also leads a
 * shard. Mixed versions split further shards, and merge some under an old and under an upgraded leader of the root.
 * The old {@code backup run} archives the upgrade and the way back, and holds the level until the present one continues
 * its repository. Both parts must restore.
 */
@Tag("proof")
@EnabledIfSystemProperty(named = TwoVersions.OLDER, matches = ".+")
class RollingUpgradeTest {

    private static final Duration PATIENCE = Duration.ofSeconds(Program.PATIENCE_SECONDS);
    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final int WRITES_PER_STAGE = 5;
    private static final int UPLOAD_BYTES = (8 << 20) + 1;
    private static final String LAST_KEY = "app/last";
    private static final String HOT = "hot";
    private static final int OLDER_LEVEL = 9;
    private static final int FIRST_LEVEL = Integer.getInteger("varve.upgrade.level", OLDER_LEVEL);

    /** The lowest level at which the older version takes the commands of the queues. */
    private static final int QUEUES_LEVEL = 5;

    private static final boolean SHARDS = Boolean.getBoolean("varve.shards");
    private static final List<String> BOUNDARIES =
            List.of("app/java-n2/c", "@redis-db/3/jobs/n1/e", "app/redis-n3/c", "@redis-db/3/jobs/n3/p");

    /** The keys of the splits while one node is upgraded, while two and three are, and after the last upgrade. */
    private static final List<String> LATER_BOUNDARIES =
            List.of("app/java-n1/c", "app/redis-n1/c", "app/redis-n2/c", "@redis-db/3/jobs/n2/p");

    @TempDir
    private Path directory;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Map<String, Integer> redisPorts = new HashMap<>();
    private final String adminSecret = Secret.generate(new SecureRandom());
    private final List<Writer> writers = new ArrayList<>();

    /** The threads of writers and watches. None may end before the test ends it. */
    private final List<Future<?>> running = new ArrayList<>();

    private final List<JobQueue> queues = new ArrayList<>();
    private final Pace pace = new Pace();

    private boolean isSharded;
    private int libraries;

    private TwoVersions versions;
    private ClusterProcesses cluster;
    private ClientOptions options;
    private UpgradeArchive archive;
    private volatile boolean stopped;

    /** Increments of the hot counter that have no answer. */
    private final AtomicInteger unanswered = new AtomicInteger();

    @BeforeEach
    void start() throws Exception {
        SelfSignedCertificate tls = SelfSignedCertificate.create(directory);
        options = ClientOptions.defaults().withTlsCa(tls.certificate()).withRetryFor(PATIENCE);
        Path firstAdmin = SelfSignedCertificate.writePrivate(directory.resolve("first-admin"), "ann:" + adminSecret);
        List<String> shared = List.of(
                "--memory=40MiB",
                "--first-admin-file=" + firstAdmin,
                "--tls-cert=" + tls.certificate(),
                "--tls-key=" + tls.key(),
                "--raft-tls-cert=" + tls.certificate(),
                "--raft-tls-key=" + tls.key(),
                "--raft-tls-ca=" + tls.certificate());
        for (String name : NAMES) {
            redisPorts.put(name, FreePort.find());
        }
        versions = new TwoVersions(directory);
        versions.downgrade("n1", "--max-level=" + FIRST_LEVEL);
        ClusterProcesses.Starter withRedis = (name, jvmOptions, arguments) -> versions.command(
                name,
                jvmOptions,
                Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + redisPorts.get(name)))
                        .toList());
        cluster = new ClusterProcesses(directory, NAMES, shared, (from, to, port) -> port, withRedis);
        String urls = NAMES.stream().map(this::url).collect(Collectors.joining(","));
        archive = new UpgradeArchive(
                directory.resolve("backup"),
                Map.of(
                        "VARVE_URL",
                        urls,
                        "VARVE_SECRET",
                        adminSecret,
                        "VARVE_TLS_CA",
                        tls.certificate().toString()));
        for (String name : NAMES) {
            cluster.node(name).launch();
        }
        awaitWhole();
    }

    private int level() {
        try (VarveClient admin = client("n1", adminSecret)) {
            return NewestFormats.level(admin);
        }
    }

    @AfterEach
    void stop() {
        stopped = true;
        threads.shutdownNow();
        archive.close();
        cluster.close();
    }

    @Test
    void noWriteIsLostOrDoubledAndNoWatchMissesOne() throws Exception {
        String writerSecret = addUser("n1", "app", "{\"write\":\"app/\"},{\"write\":\"hot\"}");
        String readerSecret = addUser("n1", "reader", "{\"read\":\"app/\"}");
        try (VarveClient client = client("n1", writerSecret)) {
            String first = client.put(bytes("app/first"), new byte[0], PutOptions.defaults());
            List<Future<List<String>>> watches = new ArrayList<>();
            for (String name : NAMES) {
                watches.add(threads.submit(() -> watch(name, readerSecret, first)));
                writers.add(new JavaWriter(name, writerSecret));
                writers.add(new RedisWriter(name, writerSecret));
            }
            List<Future<Void>> writing =
                    writers.stream().map(each -> threads.submit(each::run)).toList();
            List<Future<List<Long>>> counting = new ArrayList<>();
            for (String name : NAMES) {
                counting.add(threads.submit(() -> count(name, writerSecret)));
            }
            running.addAll(counting);
            running.addAll(watches);
            running.addAll(writing);
            if (FIRST_LEVEL >= QUEUES_LEVEL) {
                startQueues();
            }
            awaitWrites();
            if (SHARDS) {
                shard();
                spreadLeaders();
                archive.startOlder();
                await("n1", "the first backup", archive::hasBackup);
            }
            assertThat(level()).as("the level before the upgrade").isEqualTo(FIRST_LEVEL);
            for (int i = 0; i < NAMES.size(); i++) {
                restart(NAMES.get(i), true);
                if (SHARDS) {
                    split(LATER_BOUNDARIES.subList(i, i + 1));
                }
            }
            for (String name : NAMES) {
                restart(name, false);
                if (SHARDS && name.equals(NAMES.getFirst())) {
                    mergeAt(LATER_BOUNDARIES.getFirst());
                }
            }
            upgradeForGood();
            Moment lastOlder = SHARDS ? upgradeArchiver() : Moment.LATEST;
            awaitHighestLevel();
            if (SHARDS) {
                split(List.of(LATER_BOUNDARIES.getLast()));
                merge();
            }
            stopped = true;
            finishQueues();
            checkCounter(client, counting);
            for (Future<Void> each : writing) {
                each.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            }
            client.put(bytes(LAST_KEY), new byte[0]);
            List<String> changes = watches.getFirst().get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            for (Future<List<String>> watch : watches) {
                assertThat(watch.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isEqualTo(changes);
            }
            for (Writer writer : writers) {
                writer.check(ClusterProcesses.entries(client, writer.prefix), changes);
            }
            System.out.printf("Each of %d watches has reported the same %,d changes%n", watches.size(), changes.size());
            if (SHARDS) {
                checkArchive(lastOlder, ClusterProcesses.entries(client, "app/"));
            }
        }
        try (VarveClient admin = client("n1", adminSecret)) {
            ReleasedServers.checkReplicas(admin);
        }
    }

    private void restart(String name, boolean upgrade) throws Exception {
        System.out.println((upgrade ? "Upgrading " : "Taking back ") + name);
        stopUnderLoad(name);
        if (upgrade) {
            versions.upgrade(name, "--max-level=" + OLDER_LEVEL);
        } else {
            versions.downgrade(name);
        }
        cluster.node(name).launch();
        awaitWhole();
        if (queues.isEmpty()) {
            startQueues();
        }
        awaitWrites();
        changeUsers(name);
        awaitLeader(name);
        if (isSharded) {
            awaitShards(name + " leads one", shards -> shards.anyMatch(shard -> name.equals(shard.leader())));
        }
        awaitWrites();
        changeUsers(next(name));
        changeLibraryAndQuota(name);
        changeMembersAndCompare(next(name));
        changeChunkedString(next(name));
        assertThat(level()).as("the level, which must allow the way back").isEqualTo(OLDER_LEVEL);
    }

    private void stopUnderLoad(String name) throws InterruptedException {
        pace.underLoad(() ->
                assertThat(cluster.node(name).stop()).as("exit code of " + name).isZero());
    }

    private void finishQueues() throws InterruptedException, ExecutionException {
        List<Future<Void>> checks = new ArrayList<>();
        for (JobQueue queue : queues) {
            checks.add(threads.submit(() -> {
                queue.finish();
                return null;
            }));
        }
        for (Future<Void> check : checks) {
            check.get();
        }
    }

    private void awaitLeader(String name) {
        try (VarveClient admin = client(name, adminSecret)) {
            pace.underLoad(() -> await(name, name + " leads", () -> {
                if (ToolClient.of(admin).page("/v1/cluster").text().contains("\"leader\":\"" + name + "\"")) {
                    return true;
                }
                transferLeadership(admin, name);
                return false;
            }));
        }
    }

    private void upgradeForGood() throws Exception {
        for (String name : NAMES) {
            if (SHARDS && name.equals(NAMES.getLast())) {
                awaitLeader("n1");
                mergeAt(LATER_BOUNDARIES.get(1));
            }
            System.out.println("Upgrading " + name + " for good");
            stopUnderLoad(name);
            assertThat(level()).as("the level before the last old node is gone").isEqualTo(OLDER_LEVEL);
            versions.upgrade(name);
            cluster.node(name).launch();
            awaitWhole();
        }
    }

    private void awaitHighestLevel() {
        System.out.println("Waiting for the level");
        pace.underLoad(() -> await("n1", "the highest level", () -> level() == ClusterLevel.HIGHEST));
        try (VarveClient admin = client("n1", adminSecret)) {
            NewestFormats.awaitHighestLevel(directory, new ShardChanges(admin, cluster.node("n1")).status());
        }
        awaitWrites();
    }

    /** Merges shards that the older version has made, inside the keys of a writer and of a queue. */
    private void merge() {
        List<Integer> subscriptions =
                queues.stream().map(JobQueue::subscriptions).toList();
        try (VarveClient admin = client("n2", adminSecret)) {
            ToolClient.of(admin)
                    .change(
                            "POST",
                            "/v1/shards/balancer?paused=true"); // It would merge all shards of the older version.
        }
        BOUNDARIES.subList(0, 2).forEach(this::mergeAt);
        assertThat(queues.stream().map(JobQueue::subscriptions))
                .as("connections of the subscribers")
                .containsExactlyElementsOf(subscriptions);
    }

    private void mergeAt(String key) {
        System.out.println("Merging at " + key);
        try (VarveClient admin = client("n2", adminSecret)) {
            ShardChanges shards = new ShardChanges(admin, cluster.node("n2"));
            int before = shards.status().shards().size();
            pace.underLoad(() -> shards.merge(key));
            awaitWrites();
            assertThat(shards.status().shards()).hasSize(before - 1);
            await(
                    "n2",
                    "the retired shards are deleted",
                    () -> shards.status().retired().isEmpty());
        }
    }

    /** Replaces the older archiver by the present one. Returns the last moment that the older one has stored. */
    private Moment upgradeArchiver() throws IOException, InterruptedException {
        for (String name : NAMES) {
            try (VarveClient admin = only(name, adminSecret)) {
                await(
                        name,
                        "doctor names the old archiver",
                        () -> ToolClient.of(admin)
                                .page("/v1/admin/findings")
                                .text()
                                .contains("outdated-archiver"));
            }
            awaitWrites();
        }
        assertThat(level()).as("the level, which the old archiver holds").isEqualTo(OLDER_LEVEL);
        archive.stop();
        Moment end = archive.end();
        archive.startPresent();
        return end;
    }

    /** The writes of some writers span shards, so their counters show whether a moment is whole. */
    private void checkArchive(Moment lastOlder, Map<String, String> contents) throws IOException, InterruptedException {
        archive.stop();
        Map<String, String> older = archive.restore(lastOlder, "app/");
        for (Writer writer : writers) {
            long keys = older.keySet().stream()
                    .filter(key -> key.startsWith(writer.prefix))
                    .count();
            assertThat(older).containsEntry(writer.counter, Long.toString(keys - 1));
        }
        assertThat(archive.restore(Moment.LATEST, "app/")).isEqualTo(contents);
        System.out.printf("The archive has %d backups, and restores the moments of both versions%n", archive.backups());
    }

    /** Afterwards the writes of two writers span shards, and so do the scripts and moves of two queues. */
    private void shard() throws IOException {
        List<Integer> subscriptions =
                queues.stream().map(JobQueue::subscriptions).toList();
        try (VarveClient admin = client("n2", adminSecret)) {
            System.out.println("Enabling shards");
            pace.underLoad(new ShardChanges(admin, cluster.node("n2"))::enable);
        }
        isSharded = true;
        awaitWrites();
        split(BOUNDARIES);
        awaitShards("one more than boundaries", shards -> shards.count() == BOUNDARIES.size() + 1);
        changeUsers("n3");
        assertThat(queues.stream().map(JobQueue::subscriptions))
                .as("connections of the subscribers")
                .containsExactlyElementsOf(subscriptions);
    }

    private void split(List<String> keys) {
        try (VarveClient admin = client("n2", adminSecret)) {
            ShardChanges shards = new ShardChanges(admin, cluster.node("n2"));
            int before = shards.status().shards().size();
            for (String key : keys) {
                System.out.println("Splitting at " + key);
                pace.underLoad(() -> shards.split(key));
                awaitWrites();
            }
            assertThat(shards.status().shards()).hasSize(before + keys.size());
        }
    }

    /** Lets the balancer give each restarted node the lead of a shard, so that writes span both versions. */
    private void spreadLeaders() {
        try (VarveClient admin = client("n1", adminSecret)) {
            ToolClient.of(admin).change("POST", "/v1/shards/balancer?paused=false&rest=1");
        }
    }

    private void awaitShards(String what, Predicate<Stream<ShardStatus.Shard>> condition) {
        try (VarveClient admin = client("n1", adminSecret)) {
            ShardChanges shards = new ShardChanges(admin, cluster.node("n1"));
            await("n1", "shards: " + what, () -> condition.test(shards.status().shards().stream()));
        }
    }

    /** Replaces a library, and sets and removes a quota, through one node. All nodes must follow. */
    private void changeLibraryAndQuota(String through) throws IOException {
        String version = "version-" + ++libraries;
        String library = """
                #!lua name=mark
                redis.register_function('mark', function(keys, args)
                  redis.call('hsetex', keys[1], 'EX', 86400, 'FIELDS', 1, args[1], '%1$s')
                  return '%1$s'
                end)""".formatted(version);
        callUntil(through, "\"mark\"", "FUNCTION", "LOAD", "REPLACE", library);
        try (VarveClient admin = client(through, adminSecret)) {
            admin.put(bytes("quota/key"), new byte[1_200_000]);
            ToolClient.of(admin).change("PUT", "/v1/quotas?prefix=quota/&max_bytes=1048576");
            for (String name : NAMES) {
                callUntil(name, '"' + version + '"', "FCALL", "mark", "1", "marks", name);
                callUntil(next(name), "[:8", "HTTL", "marks", "FIELDS", "1", name);
                callUntil(name, "-OOM", "SET", "quota/more", version);
            }
            ToolClient.of(admin).change("DELETE", "/v1/quotas?prefix=quota/");
        }
        for (String name : NAMES) {
            callUntil(name, "+OK", "SET", "quota/more", version);
        }
    }

    /** Uploads a string through one node. Each node then edits it, and the next one must return the result. */
    private void changeChunkedString(String through) throws IOException {
        byte[] value = new byte[UPLOAD_BYTES];
        Arrays.fill(value, 0, 100_000, (byte) libraries); // It differs from the last upload. Zeros need no chunks.
        try (VarveClient admin = client(through, adminSecret)) {
            admin.put(bytes("chunked"), value);
        }
        for (String name : NAMES) {
            int offset = NAMES.indexOf(name) * 1_000_000;
            callUntil(name, ":" + UPLOAD_BYTES, "SETRANGE", "chunked", Integer.toString(offset), "x");
            value[offset] = 'x';
            try (VarveClient admin = client(next(name), adminSecret)) {
                assertThat(Arrays.mismatch(admin.get(bytes("chunked")), value))
                        .as("the first wrong byte after the edit through %s", name)
                        .isEqualTo(-1);
            }
        }
    }

    /** Asks a node that does not lead. A comparison may find no common revision under load, and is then repeated. */
    private void changeMembersAndCompare(String through) {
        try (VarveClient admin = client(through, adminSecret)) {
            ToolClient.of(admin).change("POST", "/v1/cluster/members?id=absent&learner=true");
            ToolClient.of(admin).change("DELETE", "/v1/cluster/members?id=absent");
            await(through, "the replicas are equal", () -> {
                try {
                    return ToolClient.of(admin)
                            .document("POST", "/v1/cluster/compare", null, null)
                            .text()
                            .startsWith("{\"equal\":true");
                } catch (VarveException e) {
                    System.out.println(e.getMessage());
                    return false;
                }
            });
        }
    }

    /** Repeats a command of the administrator until its reply has this beginning. */
    private void callUntil(String node, String reply, String... command) throws IOException {
        try (RedisConnection redis = redis(node)) {
            RedisWriter.expect(redis, "+OK", "AUTH", adminSecret);
            await(node, reply + " for " + command[0] + " on " + node, () -> {
                try {
                    return redis.call(command).startsWith(reply);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });
        }
    }

    /** Each node has the producer of one queue, and the workers and the subscriber of another. */
    private void startQueues() throws IOException {
        String secret = addUser("n1", "jobs", JobQueue.RIGHTS);
        for (String name : NAMES) {
            JobQueue queue = new JobQueue(name, secret, () -> redis(name), () -> redis(next(name)), pace);
            queues.add(queue);
            running.addAll(queue.start(threads));
        }
    }

    private static String next(String name) {
        return NAMES.get((NAMES.indexOf(name) + 1) % NAMES.size());
    }

    /** Increments the hot counter through one node, by both protocols. Returns the values that it has got. */
    private List<Long> count(String node, String secret) throws InterruptedException {
        List<Long> values = new ArrayList<>();
        try (VarveClient client = client(node, secret)) {
            while (!stopped) {
                try (RedisConnection redis = redis(node)) {
                    RedisWriter.expect(redis, "+OK", "AUTH", secret);
                    while (!stopped) {
                        values.add(client.increment(bytes(HOT), 1));
                        unanswered.incrementAndGet();
                        values.add(Long.valueOf(served(redis.call("INCR", HOT)).substring(1)));
                        unanswered.decrementAndGet();
                        pace.pause(Duration.ofMillis(2));
                    }
                } catch (IOException away) {
                    Thread.sleep(PAUSE.multipliedBy(3));
                }
            }
        }
        return values;
    }

    private void checkCounter(VarveClient client, List<Future<List<Long>>> counting) throws Exception {
        Set<Long> values = new TreeSet<>();
        int answers = 0;
        for (Future<List<Long>> each : counting) {
            List<Long> own = each.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
            assertThat(own).isSorted();
            values.addAll(own);
            answers += own.size();
        }
        assertThat(values.size())
                .as("no two increments have got the same value")
                .isEqualTo(answers);
        assertThat(client.increment(bytes(HOT), 0)).isBetween((long) answers, (long) answers + unanswered.get());
        System.out.printf(
                "The hot counter: %,d increments answered, %d not, 0 lost, 0 doubled%n", answers, unanswered.get());
    }

    private static void transferLeadership(VarveClient admin, String name) {
        try {
            ToolClient.of(admin).change("POST", "/v1/cluster/transfer-leadership?to=" + name);
        } catch (VarveException e) { // An earlier transfer is in progress. The caller tries again.
            System.out.println(e.getMessage());
        }
    }

    /** Adds and removes a user through one node. All nodes must follow, on both ports. */
    private void changeUsers(String through) throws IOException {
        String secret = addUser(through, "guest", "{\"read\":\"guest/\"}");
        for (String name : NAMES) {
            try (VarveClient guest = only(name, secret);
                    RedisConnection redis = redis(name)) {
                await(
                        name,
                        "the new user is known",
                        () -> ToolClient.of(guest).page("/v1/whoami").status() == 200);
                assertThat(ToolClient.of(guest).page("/v1/key?key=guest/none").status())
                        .isEqualTo(404);
                assertThat(ToolClient.of(guest).page("/v1/key?key=app/first").status())
                        .isEqualTo(403);
                assertThat(redis.call("GET", "app/first")).startsWith("-NOAUTH");
                assertThat(redis.call("AUTH", secret)).isEqualTo("+OK");
                assertThat(redis.call("SET", "guest/none", "")).startsWith("-NOPERM");
            }
        }
        try (VarveClient admin = client(through, adminSecret)) {
            ToolClient.of(admin).change("DELETE", "/v1/users/guest");
        }
        for (String name : NAMES) {
            try (VarveClient guest = only(name, secret)) {
                assertThat(ToolClient.of(guest).page("/v1/key?key=guest/none").status())
                        .isEqualTo(401);
            }
        }
    }

    private String addUser(String through, String user, String right) {
        try (VarveClient admin = client(through, adminSecret)) {
            ToolClient.of(admin).document("PUT", "/v1/users/" + user, null, "{\"rights\":[" + right + "]}");
            String answer = ToolClient.of(admin)
                    .document("POST", "/v1/users/" + user + "/secrets", null, null)
                    .text();
            return answer.substring(answer.indexOf("vrv_")).substring(0, Secret.CHARACTERS);
        }
    }

    /** Returns each change up to the last key, as {@code KEY=VALUE REVISION}. */
    private List<String> watch(String first, String secret, String after) {
        List<String> seen = new ArrayList<>();
        try (VarveClient client = client(first, secret);
                Watch watch = client.watch(bytes("app/"), after)) {
            while (seen.isEmpty() || !seen.getLast().startsWith(LAST_KEY)) {
                Changes changes = Objects.requireNonNull(watch.next());
                for (Change change : changes.changes()) {
                    Change.Put put = (Change.Put) change;
                    seen.add(new String(put.key(), UTF_8) + "=" + new String(put.value(), UTF_8) + " "
                            + changes.revision());
                }
            }
        }
        return seen;
    }

    /** Writes keys with one prefix until the test ends. */
    private abstract static class Writer {

        final String prefix;
        final String counter;
        final String secret;
        final AtomicInteger writes = new AtomicInteger();
        final Set<String> acknowledged = new TreeSet<>();
        final Set<String> unknown = new TreeSet<>();

        Writer(String name, String secret) {
            this.prefix = "app/" + name + "/";
            this.counter = prefix + "counter";
            this.secret = secret;
        }

        abstract Void run() throws Exception;

        void acknowledge(String key) {
            acknowledged.add(key);
            writes.incrementAndGet();
        }

        void check(Map<String, String> entries, List<String> changes) {
            Map<String, String> stored = new TreeMap<>(entries);
            String count = stored.remove(counter);
            assertThat(count).as(counter).isEqualTo(Integer.toString(stored.size()));
            assertThat(stored.keySet().stream().filter(key -> !unknown.contains(key)))
                    .containsExactlyElementsOf(acknowledged);
            List<String> own = changes.stream()
                    .filter(change -> change.startsWith(prefix))
                    .map(change -> change.substring(0, change.lastIndexOf(' ')))
                    .toList();
            assertThat(own.stream().filter(change -> change.startsWith(counter)))
                    .containsExactlyElementsOf(IntStream.rangeClosed(1, stored.size())
                            .mapToObj(number -> counter + "=" + number)
                            .toList());
            assertThat(own.stream()
                            .filter(change -> !change.startsWith(counter))
                            .sorted())
                    .containsExactlyElementsOf(stored.entrySet().stream()
                            .map(Object::toString)
                            .sorted()
                            .toList());
            System.out.printf(
                    "%s: %,d writes acknowledged, %d with an unknown outcome, 0 lost, 0 doubled%n",
                    prefix, acknowledged.size(), unknown.size());
        }
    }

    /** The Java client repeats a write until it has the answer, so it must never fail. */
    private final class JavaWriter extends Writer {

        private final String first;

        JavaWriter(String first, String secret) {
            super("java-" + first, secret);
            this.first = first;
        }

        @Override
        Void run() throws InterruptedException {
            try (VarveClient client = client(first, secret)) {
                for (long number = 1; !stopped; number++) {
                    String key = prefix + number;
                    BatchResult result = client.write(new WriteBatch()
                            .ifAbsent(bytes(key))
                            .put(bytes(key), bytes(key), Duration.ofDays(1))
                            .increment(bytes(counter), 1));
                    assertThat(result.counters()).as(key).containsExactly(number);
                    acknowledge(key);
                    assertThat(client.get(bytes(key))).as(key).isEqualTo(bytes(key));
                    pace.pause(PAUSE);
                }
            }
            return null;
        }
    }

    /** Stays with one node, connects again when it is back, and never repeats a write. */
    private final class RedisWriter extends Writer {

        private final String node;
        private int number;

        RedisWriter(String node, String secret) {
            super("redis-" + node, secret);
            this.node = node;
        }

        @Override
        Void run() throws InterruptedException {
            while (!stopped) {
                try (RedisConnection redis = redis(node)) {
                    expect(redis, "+OK", "AUTH", secret);
                    while (!stopped) {
                        write(redis, prefix + ++number);
                        pace.pause(PAUSE);
                    }
                } catch (IOException away) {
                    Thread.sleep(PAUSE.multipliedBy(3));
                }
            }
            return null;
        }

        private void write(RedisConnection redis, String key) throws IOException {
            String value = '"' + key + '"';
            expect(redis, "+OK", "MULTI");
            expect(redis, "+QUEUED", "EXISTS", key, key);
            expect(redis, "+QUEUED", "SET", key, key, "EX", "86400");
            expect(redis, "+QUEUED", "EXISTS", key, key);
            expect(redis, "+QUEUED", "MGET", key, key + "/none");
            expect(redis, "+QUEUED", "STRLEN", key);
            expect(redis, "+QUEUED", "DEL", key + "/none");
            expect(redis, "+QUEUED", "INCR", counter);
            unknown.add(key);
            String reply = redis.call("EXEC");
            if (!reply.startsWith("-UNKNOWN")) {
                unknown.remove(key);
            }
            assertThat(served(reply)).startsWith("[:0, +OK, :2, [" + value + ", nil], :" + key.length() + ", :0, :");
            acknowledge(key);
            expect(redis, value, "GET", key);
            expect(redis, ":1", "EXISTS", key, key + "/none");
        }

        private static void expect(RedisConnection redis, String reply, String... command) throws IOException {
            assertThat(served(redis.call(command))).as(command[0]).isEqualTo(reply);
        }
    }

    /** Waits until each writer and each queue has advanced. All goals are set first, so that the waits overlap. */
    private void awaitWrites() {
        Map<String, BooleanSupplier> goals = new TreeMap<>();
        for (Writer writer : writers) {
            int before = writer.writes.get();
            goals.put("writes of " + writer.prefix, () -> writer.writes.get() >= before + WRITES_PER_STAGE);
        }
        queues.forEach(queue -> goals.put("jobs of " + queue, queue.progress()));
        pace.underLoad(() -> goals.forEach((what, isReached) -> await("n1", what, isReached)));
    }

    /** Waits until each node is ready, and sees all nodes as reachable voters. */
    private void awaitWhole() {
        for (String name : NAMES) {
            try (VarveClient admin = only(name, adminSecret)) {
                await(name, "all nodes are there, as " + name + " sees it", () -> {
                    try {
                        return ToolClient.of(admin).page("/readyz").status() == 200
                                && ToolClient.of(admin)
                                                .page("/v1/cluster")
                                                .text()
                                                .split("\"voter\":true,[^}]*\"reachable\":true", -1)
                                                .length
                                        == NAMES.size() + 1;
                    } catch (UnreachableException notListening) {
                        return false;
                    }
                });
            }
        }
        if (isSharded) {
            awaitShards("leaders and all replicas", shards -> shards.allMatch(ShardStatus.Shard::isWhole));
        }
    }

    private void await(String node, String what, BooleanSupplier condition) {
        cluster.node(node).await(what, Duration.ofMillis(200), () -> {
            for (Future<?> thread : running) {
                if (thread.isDone()) {
                    throw new AssertionError("a client has failed\n" + cluster.logs(), thread.exceptionNow());
                }
            }
            return condition.getAsBoolean();
        });
    }

    /** Returns a client of all nodes that begins with the given one. */
    private VarveClient client(String first, String secret) {
        String urls = Stream.concat(Stream.of(first), NAMES.stream())
                .distinct()
                .map(this::url)
                .collect(Collectors.joining(","));
        return VarveClient.connect(urls, options.withSecret(secret));
    }

    private VarveClient only(String name, String secret) {
        return VarveClient.connect(url(name), options.withSecret(secret).withRetryFor(Duration.ZERO));
    }

    private String url(String name) {
        return cluster.node(name).url().replace("http:", "https:");
    }

    private RedisConnection redis(String name) throws IOException {
        return new RedisConnection(
                Objects.requireNonNull(options.tls()).getSocketFactory(), Objects.requireNonNull(redisPorts.get(name)));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
