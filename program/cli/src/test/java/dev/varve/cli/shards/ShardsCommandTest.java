package dev.varve.cli.shards;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Event;
import dev.varve.protocol.RecoveryCopy;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardRecovery;
import dev.varve.protocol.ShardRestore;
import dev.varve.protocol.ShardRestoreAnswer;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Node;
import dev.varve.protocol.ShardStatus.Replica;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.protocol.ShownKey;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The commands against a server whose answers the test gives. */
@Timeout(60)
class ShardsCommandTest {

    private static final ShardStatus UNSHARDED = new ShardStatus(0, List.of(), List.of(), List.of(), List.of());

    private final Shell shell = new Shell();
    private final HttpServer server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    private final List<String> changes = new CopyOnWriteArrayList<>();

    /** The next lists. The last one stays. */
    private final Queue<ShardStatus> lists = new ConcurrentLinkedQueue<>();

    private volatile @Nullable String rootLeader = "a";
    private volatile String user = "anonymous";
    private volatile int readStatus = 200;
    private volatile int changeStatus = 200;
    private volatile String changeAnswer = "";

    /** Returns the answer to a change by its query, if it is set. */
    private volatile @Nullable UnaryOperator<String> answers;

    ShardsCommandTest() throws IOException {
        server.createContext("/", this::answer);
        server.start();
        shell.environment.put(
                "VARVE_URL", "http://127.0.0.1:" + server.getAddress().getPort());
    }

    @AfterEach
    void stop() {
        server.stop(0);
    }

    private void answer(HttpExchange exchange) throws IOException {
        boolean reads = exchange.getRequestMethod().equals("GET");
        String text = changeAnswer;
        if (reads && readStatus != 200) {
            text = "{\"code\":\"forbidden\",\"detail\":\"It needs the right monitor.\"}";
        } else if (exchange.getRequestURI().getPath().equals("/v1/whoami")) {
            text = "{\"name\":\"" + user + "\",\"rights\":[]}";
        } else if (exchange.getRequestURI().getPath().equals("/v1/cluster")) {
            text = new ClusterStatus("c1", "a", rootLeader, 1, null, null, List.of(), List.of(), true).toJson();
        } else if (reads) {
            text = (lists.size() > 1 ? lists.remove() : lists.element()).toJson();
        } else {
            changes.add(exchange.getRequestMethod() + " " + exchange.getRequestURI());
            UnaryOperator<String> byQuery = answers;
            text = byQuery == null
                    ? text
                    : byQuery.apply(exchange.getRequestURI().getQuery());
        }
        byte[] body = text.getBytes(UTF_8);
        exchange.sendResponseHeaders(reads ? readStatus : changeStatus, body.length == 0 ? -1 : body.length);
        exchange.getResponseBody().write(body);
        exchange.close();
    }

    /** @param replicas such as {@code a:leader}; a follower if the state is missing */
    private static Shard shard(int id, @Nullable String start, @Nullable String end, String... replicas) {
        List<Replica> all = Stream.of(replicas)
                .map(replica -> (replica + ":follower").split(":", -1))
                .map(parts -> new Replica(parts[0], parts[1], 0, 0, null))
                .toList();
        String leader = all.stream()
                .filter(Replica::leads)
                .map(Replica::node)
                .findFirst()
                .orElse(null);
        return new Shard(
                id,
                start == null ? null : ShownKey.of(start),
                end == null ? null : ShownKey.of(end),
                leader,
                2048,
                0,
                leader == null ? null : Long.valueOf(1024),
                all);
    }

    private static ShardStatus status(List<ShardJob> jobs, Shard... shards) {
        List<Node> nodes = Stream.of("a", "b", "c", "d", "e")
                .map(name -> new Node(
                        name,
                        true,
                        (int) Stream.of(shards)
                                .filter(shard -> shard.on(name) != null)
                                .count(),
                        64,
                        1 << 30))
                .toList();
        return new ShardStatus(3, List.of(shards), List.of(), jobs, nodes);
    }

    private static ShardJob job(String kind, String step, int shard, @Nullable String note) {
        boolean moves = kind.equals("move");
        return new ShardJob(
                7,
                kind,
                step,
                shard,
                moves ? null : shard + 1,
                kind.equals("split") ? ShownKey.of("m") : null,
                moves ? "c" : null,
                moves ? "d" : null,
                Instant.EPOCH,
                null,
                1 << 20,
                step.equals("fetch") ? 4 << 20 : 0,
                note);
    }

    @Test
    void enablingNeedsAYes() {
        lists.add(UNSHARDED);
        assertThat(shell.run("shards", "enable")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("not a terminal", "--yes");
        assertThat(shell.run("shards", "enable", "--yes", "--replicas=2")).isEqualTo(ExitCode.USAGE);
        shell.typed = "";
        assertThat(shell.input("\n".getBytes(UTF_8)).run("shards", "enable")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("cannot be undone", "[y/N]", "Nothing was changed");
        assertThat(changes).isEmpty();

        changeAnswer = job("enable", "flush", 0, null).toJson();
        lists.add(status(List.of(job("enable", "done", 0, null)), shard(1, null, null, "a:leader", "b", "c")));
        assertThat(shell.input("y\n".getBytes(UTF_8)).run("shards", "enable")).isZero();
        assertThat(shell.out()).isEqualTo("Shard 1 has all keys, on a b c.\n");
        assertThat(shell.run("shards", "enable", "--yes")).isEqualTo(ExitCode.FAILED);
        assertThat(changes).containsExactly("POST /v1/shards/enable?replicas=3&confirm=true");
    }

    private static ShardJob merge(String step, @Nullable String rule, @Nullable String reason) {
        Instant ended = step.equals(ShardJob.DONE) ? Instant.EPOCH : null;
        return new ShardJob(
                7,
                "merge",
                step,
                2,
                3,
                ShownKey.of("m"),
                null,
                null,
                Instant.EPOCH,
                ended,
                1 << 20,
                4 << 20,
                null,
                rule,
                reason,
                1);
    }

    @Test
    void aMergeSucceedsOnlyWhenTheListShowsItsShardInPlaceOfBoth() {
        Shard lower = shard(1, null, "m", "a:leader", "b", "c");
        Shard merged = shard(3, null, null, "a:leader", "b", "c");
        changeAnswer = merge("copy", null, null).toJson();
        lists.add(status(List.of(merge("done", null, null)), lower, merged));
        assertThat(shell.runOutOfTime("shards", "merge", "1", "2")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.run("shards", "merge", "1", "x")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "merge", "1")).isEqualTo(ExitCode.USAGE);

        lists.add(status(List.of(merge("done", null, null)), merged));
        assertThat(shell.run("shards", "merge", "1", "2")).isZero();
        assertThat(shell.err()).contains("Job 7 merges the shards 1 and 2.", "copying shard 1, 1.0 MiB of 4.0 MiB");
        assertThat(shell.out()).isEqualTo("Shard 3 has all keys, on a b c.\n");
        assertThat(changes).containsOnly("POST /v1/shards/merge?shard=1&with=2");

        changeAnswer = merge("copy", null, null).toJson().replace("\"note\":null", "\"note\":\"it stops an archive\"");
        assertThat(shell.run("shards", "merge", "1", "2")).isZero();
        assertThat(shell.err()).contains("Warning: it stops an archive.");
    }

    @Test
    void theListShowsPinsRetiredShardsAndReasons() {
        Shard upper = shard(4, "t", null, "a:leader", "b", "c");
        Shard pinned = new Shard(4, upper.start(), null, "a", 1, 1, 1L, upper.replicas(), true);
        ShardStatus.Retired retired = new ShardStatus.Retired(shard(1, null, "m", "a", "b", "c"), 3, "a backup\033");
        List<ShardJob> jobs = List.of(merge("done", "merge", "both are small"));
        lists.add(new ShardStatus(3, List.of(pinned), List.of(), jobs, List.of(), null, List.of(retired)));
        assertThat(shell.run("shards", "list")).isZero();
        assertThat(shell.out())
                .contains(
                        "from 't' on (start pinned)",
                        "shard 1 is retired: it was merged into shard 3, and has 2.0 KiB of files on a b c",
                        "shard 3 was merged from the shards 1 and 2 at 1970-01-01T00:00:00Z (rule 'merge': both are small)")
                .doesNotContain("\033");
    }

    @Test
    void theListNamesARangeWithoutAShard() {
        List<Shard> shards = List.of(shard(4, "g", "t", "a:leader", "b", "c"));
        List<ShardStatus.Gap> gaps = List.of(
                new ShardStatus.Gap(null, ShownKey.HIDDEN, null, 4, null),
                new ShardStatus.Gap(ShownKey.of("t"), null, 4, null, 2));
        lists.add(new ShardStatus(3, shards, List.of(), List.of(), List.of(), null, List.of(), gaps));
        assertThat(shell.run("shards", "list")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains("(before shard 4)", "NO SHARD has the keys from 't' on (after shard 4)");
    }

    private static ShardStatus balanced(boolean paused, Node node, ShardStatus.Obstacle... obstacles) {
        return new ShardStatus(
                3,
                List.of(shard(1, null, null, "a:leader", "b", "c")),
                List.of(),
                List.of(),
                List.of(node),
                new ShardStatus.Balancer(paused, 4L << 30, 1L << 30, 90, 600, 0, List.of(obstacles)));
    }

    private static Node drained(int replicas, boolean votes) {
        return new Node("c", true, replicas, 64, 1 << 30, 1L << 33, "east", true, votes, 0);
    }

    @Test
    void aSettingOfTheBalancerIsReportedOnlyWhenTheListShowsIt() {
        changeStatus = 204;
        lists.add(balanced(false, drained(0, false)));
        assertThat(shell.runOutOfTime("shards", "pause")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.run("shards", "set", "--rest=1500ms")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "set")).isZero();
        assertThat(shell.run("shards", "resume")).isZero();
        assertThat(shell.run("shards", "set", "--max-shard-size=4GiB", "--replace-after=90s"))
                .isZero();
        assertThat(shell.out()).isEqualTo("""
                The balancer runs.
                --max-shard-size  4 GiB, but the smallest disk lowers it to 1.0 GiB
                --replace-after   90s
                --rest            10m
                """);
        assertThat(changes.stream().distinct())
                .containsExactly(
                        "POST /v1/shards/balancer?paused=true",
                        "POST /v1/shards/balancer?paused=false",
                        "POST /v1/shards/balancer?max_shard_bytes=4294967296&replace_after=90");
    }

    @Test
    void aDrainEndsWithoutReplicasAndVoteOrNamesItsObstacle() {
        changeStatus = 204;
        lists.addAll(List.of(
                balanced(false, drained(2, true)),
                balanced(false, drained(0, true)),
                balanced(false, drained(0, false))));
        assertThat(shell.run("cluster", "drain", "c")).isZero();
        assertThat(shell.err()).contains("2 replicas and the vote left", "  the vote left");
        assertThat(shell.out()).isEqualTo("c has no replica and no vote. Remove it with 'varve cluster remove c'.\n");
        assertThat(changes).containsExactly("PUT /v1/shards/drained?id=c");

        lists.clear();
        lists.add(balanced(
                false, drained(1, false), new ShardStatus.Obstacle("drain", "no-target", 1, "c", "No node.\033")));
        assertThat(shell.runOutOfTime("cluster", "drain", "c")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("No node.", "goes on by itself").doesNotContain("\033");
        assertThat(shell.run("shards", "list")).isZero();
        assertThat(shell.out()).contains("ZONE", "east", "c is being drained: 1 replica left", "balancer: No node.");
    }

    @Test
    void aDrainEndsWellWhenTheNodeLeavesTheList() {
        changeStatus = 204;
        lists.addAll(List.of(balanced(false, drained(0, true)), balanced(false, new Node("a", true, 1, 64, 0))));
        assertThat(shell.runOutOfTime("cluster", "drain", "c")).isZero();
        assertThat(shell.out()).startsWith("c has no replica and no vote.");
    }

    @Test
    void theRecoveryOfATargetWarnsIfItsSourceHasNoLeader() {
        List<ShardJob> jobs = List.of(merge("write", null, null));
        String warning = "Later writes of shard 1 are then lost too";
        loseMajorities(jobs, List.of(1, 2), id -> id != 2);
        assertThat(shell.run("shards", "recover", "2", "--from=c", "--dry-run")).isZero();
        assertThat(shell.err()).contains(warning);
        assertThat(shell.run("shards", "recover", "--all", "--dry-run")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains(warning);

        lists.clear();
        lists.add(status(jobs, shard(1, null, "m", "d:leader"), shard(2, "m", null, "c:behind")));
        assertThat(shell.run("shards", "recover", "2", "--from=c", "--dry-run")).isZero();
        assertThat(shell.err()).doesNotContain(warning);
    }

    @Test
    void aRecoverySaysWhatCanBeLostAndAsks() {
        lists.add(status(List.of(), shard(2, null, null, "c:behind")));
        Instant last = Instant.parse("2026-12-30T03:12:07.250Z");
        changeAnswer = new ShardRecovery(2, "c", 1, last, List.of("a", "b"), false).toJson();
        assertThat(shell.run("shards", "recover", "2")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "recover", "2", "--from", "c")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("not a terminal", "--yes");
        assertThat(shell.run("shards", "recover", "2", "--from", "c", "--dry-run", "--yes"))
                .isZero();
        assertThat(shell.out()).isEqualTo("Shard 2 can be recovered from node c. Nothing was changed.\n");
        shell.typed = "";
        assertThat(shell.input("\n".getBytes(UTF_8)).run("shards", "recover", "2", "--from", "c"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("2026-12-30T03:12:07Z", "on a, b", "acknowledged", "[y/N]");
        assertThat(changes).containsOnly("POST /v1/shards/recover?shard=2&from=c");

        changeAnswer = new ShardRecovery(2, "c", 1, last, List.of("a", "b"), true).toJson();
        assertThat(shell.input("y\n".getBytes(UTF_8)).run("shards", "recover", "2", "--from", "c"))
                .isZero();
        assertThat(shell.out()).startsWith("Shard 2 is recovered from node c");
        assertThat(changes).endsWith("POST /v1/shards/recover?shard=2&from=c&confirm=true");
    }

    @Test
    void aRecoveryNamesItsCopiesAndAsksIfTheyDoNotFitTogether() {
        loseMajorities(List.of(), List.of(2, 3), _ -> false);
        UnaryOperator<String> plain = Objects.requireNonNull(answers);
        answers = query -> {
            int id = query.contains("shard=2") ? 2 : 3;
            RecoveryCopy copy = id == 3 && query.contains("confirm")
                    ? new RecoveryCopy(id, "c", null, 0, 0, "its disk is full")
                    : new RecoveryCopy(id, "c", "/data/shards/" + id + ".saved-1-9", 600, 1000, null);
            return RecoveryCopy.addTo(plain.apply(query), List.of(copy));
        };
        assertThat(shell.run("shards", "recover", "--all", "--dry-run", "-o", "json"))
                .isZero();
        assertThat(RecoveryCopy.parseAll(shell.out()))
                .map(RecoveryCopy::path)
                .containsExactly("/data/shards/2.saved-1-9", null);
        shell.typed = "";
        assertThat(shell.input("\n".getBytes(UTF_8)).run("shards", "recover", "--all"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("node c cannot keep a copy of shard 3", "without these copies?");
        assertThat(confirmed()).isEmpty();

        assertThat(shell.run("shards", "recover", "--all", "--yes")).isZero();
        assertThat(shell.err()).contains("node c has kept no copy of shard 3: its disk is full.");
        assertThat(shell.out()).contains("Node c keeps a copy of shard 2 in /data/shards/2.saved-1-9\n");
    }

    @Test
    void aShardThatDependsOnAnotherAsksTooIfItsCopyDoesNotFit() {
        refusal = refusal("Not yet.", "other-group-first");
        loseMajorities(List.of(), List.of(2, 3), id -> id == 3 && confirmed().isEmpty());
        UnaryOperator<String> plain = Objects.requireNonNull(answers);
        List<RecoveryCopy> full = List.of(new RecoveryCopy(3, "c", null, 0, 0, "its disk is full"));
        answers = query -> RecoveryCopy.addTo(plain.apply(query), query.contains("shard=3") ? full : List.of());
        shell.typed = "";

        assertThat(shell.input("y\nn\n".getBytes(UTF_8)).run("shards", "recover", "--all"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("cannot keep a copy of shard 3", "with shard 3 without these copies?");
        assertThat(confirmed()).containsExactly("shard=2&from=c");
    }

    @Test
    void aRecoveryWarnsOfTheReplicasOfOlderShards() {
        List<RecoveryCopy> donor = List.of(new RecoveryCopy(2, "c", "/data/shards/2.saved-1-9", 0, 1000, null));
        changeAnswer =
                RecoveryCopy.addTo(new ShardRestore(3, "c", 1, 3, Instant.EPOCH, false, null, true).toJson(), donor);
        assertThat(shell.run("shards", "recover", "3", "--from=c", "--restored", "--yes"))
                .isZero();
        assertThat(shell.err()).contains("later writes than the archive: shard 2 on node c", "restore COPY");
        assertThat(shell.out()).contains("Node c keeps a copy of shard 2 in /data/shards/2.saved-1-9");

        lists.add(status(List.of(), shard(3, null, null, "c:behind")));
        changeAnswer =
                RecoveryCopy.addTo(new ShardRecovery(3, "c", 1, Instant.EPOCH, List.of(), false).toJson(), donor);
        assertThat(shell.run("shards", "recover", "3", "--from=c", "--dry-run")).isZero();
        assertThat(shell.err()).contains("such as shard 2 on node c", "restore it from a log archive");
    }

    @Test
    void theRecoveryOfARangeWithoutAShardNamesTheShardThatGetsIt() {
        Shard lower = shard(1, null, "m", "c:leader");
        List<ShardStatus.Gap> gaps = List.of(new ShardStatus.Gap(ShownKey.of("m"), null, 1, null, null));
        lists.add(new ShardStatus(3, List.of(lower), List.of(), List.of(), List.of(), null, List.of(), gaps));
        List<RecoveryCopy> donor = List.of(new RecoveryCopy(5, "c", "/data/shards/5.saved-1-9", 0, 1000, null));
        answers = query -> {
            boolean confirmed = query.contains("confirm");
            if (confirmed) {
                lists.clear();
                lists.add(status(List.of(), lower, shard(106, "m", null, "c:leader")));
            }
            return RecoveryCopy.addTo(
                    new ShardRecovery(106, "c", 1, Instant.EPOCH, List.of(), confirmed).toJson(), donor);
        };

        assertThat(shell.run("shards", "recover", "2", "--from=c", "--dry-run")).isZero();
        assertThat(shell.err())
                .contains("the new shard 106", "shard 5 on node c")
                .doesNotContain("shard 2");
        assertThat(shell.run("shards", "recover", "--all", "--dry-run")).isZero();
        assertThat(shell.out()).contains("These can be recovered: shard 106.");
        assertThat(shell.err()).contains("\n106 ", "the new shard 106").doesNotContain("shard 2");
        assertThat(shell.run("shards", "recover", "--all", "--yes", "-o", "json"))
                .isZero();
        assertThat(shell.err()).contains("Recovering shard 106").doesNotContain("shard 2");
        assertThat(shell.out()).containsOnlyOnce("\"shard\":106").doesNotContain("\"recovered\":false");
        assertThat(confirmed()).containsExactly("shard=2&from=c");
    }

    @Test
    void theRecoveryOfALostShardShowsTheEndOfItsArchiveAndAsks() {
        changeAnswer = new ShardRestoreAnswer(
                        new ShardRestore(3, "c", 1, 1, Instant.parse("2026-12-30T03:12:07.250Z"), true, null, false),
                        List.of(new Event.Range(ShownKey.of("ledger"), null)))
                .toJson();
        assertThat(shell.run("shards", "recover", "3", "--restored")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "recover", "3", "--from=c", "--restored", "--empty"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "recover", "--all", "--empty")).isEqualTo(ExitCode.USAGE);
        assertThat(changes).isEmpty();
        assertThat(shell.run("shards", "recover", "3", "--from=c", "--restored"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(shell.err())
                .contains("archive of shard 1", "2026-12-30T03:12:07Z", "half done", "lacks a part", "--yes")
                .contains("the keys from 'ledger' on", "--shard 3");
        assertThat(changes).containsOnly("POST /v1/shards/restore?shard=3&from=c");

        changeAnswer = new ShardRestore(2, null, 1, null, null, false, 3, true).toJson();
        assertThat(shell.run("shards", "recover", "2", "--empty", "--yes")).isZero();
        assertThat(shell.out()).isEqualTo("Shard 2 is removed.\n");
        assertThat(changes).endsWith("POST /v1/shards/restore?shard=2&empty=true&confirm=true");
    }

    @Test
    void withoutALeaderTheRootIsRecoveredFirstWithTheAdminSecret() {
        rootLeader = null;
        assertThat(shell.run("shards", "recover", "2", "--from", "c", "--yes")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("The root has no leader", "varve shards recover 0");
        assertThat(changes).isEmpty();

        changeAnswer = new ShardRecovery(0, "c", 1, Instant.EPOCH, List.of("a", "b"), false).toJson();
        assertThat(shell.run("shards", "recover", "0", "--from", "c", "--dry-run"))
                .isZero();
        assertThat(shell.err()).contains("admin-secret");

        user = "@admin-secret";
        loseMajorities(List.of(), List.of(1), _ -> false);
        assertThat(shell.run("shards", "recover", "--all", "--dry-run")).isZero();
        assertThat(shell.err()).doesNotContain("admin");
    }

    @Test
    void aUserWhoMayNotEvenListTheShardsIsToldTheRightForARecovery() {
        readStatus = 403;
        changeStatus = 403;
        changeAnswer = "{\"code\":\"forbidden\",\"detail\":\"It needs the right admin.\"}";
        assertThat(shell.run("shards", "recover", "--all", "--dry-run")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("right admin").doesNotContain("monitor");
        assertThat(confirmed()).isEmpty();
    }

    private static String refusal(String detail, String reason) {
        return "{\"code\":\"invalid-argument\",\"title\":\"Refused\",\"reason\":\"" + reason + "\",\"detail\":\""
                + detail + "\"}";
    }

    private volatile String refusal = refusal("No usable replica.", "");

    /** Shard 1 survives on d, the others on c. A shard has its leader after its recovery. */
    private void loseMajorities(List<ShardJob> jobs, List<Integer> listed, IntPredicate isRefused) {
        Map<Integer, String> replicas = new ConcurrentSkipListMap<>();
        listed.forEach(id -> replicas.put(id, id == 9 ? "c:leader" : "c:behind"));
        Runnable list = () -> {
            lists.clear();
            lists.add(status(
                    jobs,
                    replicas.keySet().stream()
                            .map(id -> shard(id, null, null, replicas.get(id)))
                            .toArray(Shard[]::new)));
        };
        list.run();
        answers = query -> {
            int id = Integer.parseInt(query.split("[=&]", -1)[1]);
            boolean confirmed = query.contains("confirm");
            changeStatus = isRefused.test(id) ? 400 : 200;
            if (changeStatus == 400) {
                return refusal;
            } else if (confirmed && id == 0) {
                rootLeader = "c";
            } else if (confirmed) {
                replicas.put(id, "c:leader");
                list.run();
            }
            return new ShardRecovery(id, id == 1 ? "d" : "c", 1, Instant.EPOCH, List.of("a", "b"), confirmed).toJson();
        };
    }

    private List<String> confirmed() {
        return changes.stream()
                .filter(change -> change.endsWith("&confirm=true"))
                .map(change -> change.replaceAll(".*\\?|&confirm=true", ""))
                .toList();
    }

    @Test
    void allAreRecoveredAfterOnePlanAndOneQuestion() {
        rootLeader = null;
        loseMajorities(List.of(), List.of(1, 2, 9), _ -> false);
        assertThat(shell.run("shards", "recover", "1", "--all")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "recover", "--all")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("shards", "recover", "--all", "--dry-run", "--yes", "-o", "json"))
                .isZero();
        assertThat(shell.out()).contains("{\"shard\":1,\"from\":\"d\"", "\"leaderless\":[0,1,2]");
        assertThat(confirmed()).isEmpty();

        shell.typed = "";
        assertThat(shell.input("y\n".getBytes(UTF_8)).run("shards", "recover", "--all"))
                .isZero();
        assertThat(shell.err())
                .containsPattern("root +c .*\n1 +d .* a b\n2 +c ")
                .containsOnlyOnce("[y/N]")
                .contains("(3 of 3)");
        assertThat(shell.out())
                .isEqualTo("Recovered the root, shard 1, shard 2. The root and all shards have a leader.\n");
        assertThat(confirmed()).containsExactly("shard=0&from=c", "shard=1&from=d", "shard=2&from=c");

        assertThat(shell.run("shards", "recover", "--all")).isZero();
        assertThat(shell.out()).startsWith("Nothing was recovered. The root");
    }

    @Test
    void aShardThatIsRefusedHoldsUpNoOtherAndTheNextRunHasOnlyTheRest() {
        AtomicBoolean refuses = new AtomicBoolean(true);
        loseMajorities(List.of(), List.of(1, 2), id -> id == 1 && refuses.get());
        assertThat(shell.run("shards", "recover", "--all", "--dry-run")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.runOutOfTime("shards", "recover", "--all", "--yes")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("Shard 1 is left out", "No usable replica", "No leader is confirmed for shard 1.");

        refuses.set(false);
        assertThat(shell.run("shards", "recover", "--all", "--yes")).isZero();
        assertThat(confirmed()).containsExactly("shard=2&from=c", "shard=1&from=d");
    }

    @Test
    void aShardThatOnlyABackupCanBringBackIsNotWaitedFor() {
        refusal = refusal("No usable replica.", "needs-backup");
        loseMajorities(List.of(), List.of(1, 2), id -> id == 1);
        assertThat(shell.run("shards", "recover", "--all", "--yes", "--timeout=1h"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).isEqualTo("Recovered shard 2.\n");
        assertThat(shell.err())
                .contains("No running node can recover shard 1.", "docs/manual/backup.md#one-shard-is-lost")
                .doesNotContain("again");
    }

    @Test
    void aShardThatAnotherRequestRecoversIsSkippedAndHasNotFailed() {
        for (String reason : List.of("recovery-running", "has-majority")) {
            loseMajorities(List.of(), List.of(1, 2), _ -> false);
            UnaryOperator<String> recovering = Objects.requireNonNull(answers);
            answers = query -> {
                String answer = recovering.apply(query);
                changeStatus = query.startsWith("shard=1&from") ? 400 : 200;
                return changeStatus == 400 ? refusal("No.", reason) : answer;
            };
            assertThat(shell.run("shards", "recover", "--all", "--yes", "-o", "json"))
                    .isZero();
            assertThat(shell.err())
                    .contains("Skipping shard 1: another request")
                    .doesNotContain("failed");
            assertThat(shell.out()).contains("\"shard\":2", "\"leaderless\":[]").doesNotContain("\"recovered\":false");
        }
    }

    @Test
    void theChildOfARunningSplitIsRecoveredAfterItsParent() {
        loseMajorities(
                List.of(job("split", "write", 1, null)),
                List.of(1),
                id -> id == 2 && confirmed().isEmpty());
        assertThat(shell.run("shards", "recover", "--all", "--yes")).isZero();
        assertThat(shell.err()).contains("A running split creates shard 2");
        assertThat(confirmed()).containsExactly("shard=1&from=d", "shard=2&from=c");
    }

    @Test
    void aSizeBelowTheLeastIsRefusedByTheNameOfItsOption() {
        assertThat(shell.run("shards", "set", "--max-shard-size", "0")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--max-shard-size", "at least 1MiB");
    }

    @Test
    void aSplitIsReportedOnlyWhenTheNewShardHasALeader() {
        changeAnswer = job("split", "flush", 1, null).toJson();
        List<ShardJob> done = List.of(job("split", "done", 1, null));
        Shard parent = shard(1, null, "m", "a:leader", "b", "c");
        lists.add(status(done, parent, shard(2, "m", null, "a", "b", "c")));
        assertThat(shell.runOutOfTime("shards", "split", "m")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).isEmpty();
        assertThat(shell.err()).contains("Job 7 has ended, but shard 2 lacks a leader");

        lists.add(status(done, parent, shard(2, "m", null, "a", "b:leader", "c")));
        assertThat(shell.run("shards", "split", "m")).isZero();
        assertThat(shell.out())
                .isEqualTo("Shard 1 has the keys below 'm', on a b c.\nShard 2 has the keys from 'm' on, on a b c.\n");
        assertThat(shell.run("shards", "split", "--shard=1", "-o", "json")).isZero();
        assertThat(ShardJob.parse(shell.out())).isEqualTo(done.getFirst());
        assertThat(shell.run("shards", "split", "m", "--shard=1")).isEqualTo(ExitCode.USAGE);
        assertThat(changes).endsWith("POST /v1/shards/split?key=m", "POST /v1/shards/split?shard=1");
    }

    @Test
    void aMoveShowsItsStepsAlsoThroughANodeThatLags() {
        changeAnswer = job("move", "flush", 1, null).toJson();
        Shard before = shard(1, null, null, "a:leader", "b", "c", "d:fetching");
        lists.add(status(List.of(), before));
        lists.add(status(List.of(job("move", "fetch", 1, null)), before));
        lists.add(status(List.of(job("move", "swap", 1, "waiting for a leader of shard 1")), before));
        lists.add(status(List.of(job("move", "done", 1, null)), before));
        lists.add(status(List.of(), shard(1, null, null, "a:leader", "b", "c:leaving", "d")));
        lists.add(lists.stream().toList().getLast());

        assertThat(shell.run("shards", "move", "1", "--from", "c", "--to", "d")).isZero();

        assertThat(changes).containsExactly("POST /v1/shards/move?shard=1&from=c&to=d");
        assertThat(shell.err())
                .containsSubsequence(
                        "Job 7 moves the replica of shard 1 from c to d",
                        "copying the data, 1.0 MiB of 4.0 MiB",
                        "changing the members (waiting for a leader of shard 1)");
        assertThat(shell.out()).isEqualTo("Shard 1 has all keys, on a b d.\n");
    }

    @Test
    void aCancellationIsReportedOnlyWhenTheMoveHasEndedAsCancelled() {
        changeAnswer = job("move", "fetch", 1, "it is being cancelled").toJson();
        lists.add(status(List.of(job("move", "done", 1, null)), shard(1, null, null, "a:leader", "b", "d")));
        assertThat(shell.run("shards", "cancel", "7")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Job 7 was done before it could be cancelled");

        lists.clear();
        lists.add(status(
                List.of(job("move", "cancelled", 1, "")), shard(1, null, null, "a:leader", "b", "c", "d:leaving")));
        assertThat(shell.run("shards", "cancel", "7")).isZero();
        assertThat(shell.err()).contains("Job 7 is cancelled.");
        assertThat(shell.out()).isEqualTo("Shard 1 has all keys, on a b c.\n");
        assertThat(changes).containsOnly("POST /v1/shards/cancel?job=7");
    }

    @Test
    void aCancelledSplitLeavesOnlyItsParent() {
        changeAnswer = job("split", "write", 1, "it is being cancelled").toJson();
        lists.add(status(
                List.of(job("split", "cancelled", 1, "an operator asked for that")),
                shard(1, null, null, "a:leader", "b", "c")));
        assertThat(shell.run("shards", "cancel", "7")).isZero();
        assertThat(shell.err())
                .startsWith("Cancelling job 7, which splits shard 1 at 'm'")
                .endsWith("Job 7 is cancelled.\n")
                .doesNotContain("goes on");
        assertThat(shell.out()).isEqualTo("Shard 1 has all keys, on a b c.\n");

        assertThat(shell.run("shards", "split", "m")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Job 7 was cancelled: an operator asked for that.");
        assertThat(shell.out()).isEmpty();
    }

    @Test
    void aCancelledJobARefusalAndAnUnknownOutcomeFail() {
        changeAnswer = job("move", "fetch", 1, null).toJson();
        lists.add(status(List.of(job("move", "cancelled", 1, "d is silent"))));
        assertThat(shell.run("shards", "move", "1", "--from=c", "--to=d")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("Job 7 was cancelled: d is silent.");

        changeStatus = 400;
        changeAnswer = "{\"code\":\"invalid-argument\",\"detail\":\"The prefix \\u001b[2J is kept.\"}";
        assertThat(shell.run("shards", "split", "m")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("The prefix \\x1b[2J is kept.");

        changeStatus = 504;
        changeAnswer = "{\"code\":\"outcome-unknown\",\"detail\":\"Late.\"}";
        assertThat(shell.run("shards", "split", "--shard=1")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("It is unknown", "varve shards list");
        assertThat(changes).hasSize(3);
    }

    @Test
    void anEmptyPrefixAndAKeyInPlaceOfAnIdAreRefused() {
        assertThat(shell.run("shards", "keep", "")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("The prefix is empty");
        assertThat(shell.run("shards", "move", "m", "--to=d")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("'m' is not the id of a shard", "varve shards list");
        assertThat(shell.run("shards", "split", "--shard=k")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("'k' is not the id of a shard");
        assertThat(changes).isEmpty();
    }

    @Test
    void aPrefixIsKeptWhenTheListHasIt() {
        changeStatus = 204;
        lists.add(UNSHARDED);
        lists.add(new ShardStatus(3, List.of(), List.of(ShownKey.of("bull:")), List.of(), List.of()));
        assertThat(shell.run("shards", "keep", "bull:")).isZero();
        assertThat(shell.out()).isEqualTo("The keys that begin with 'bull:' stay in one shard.\n");
        assertThat(shell.runOutOfTime("shards", "keep", "--stop", "bull:")).isEqualTo(ExitCode.FAILED);
        assertThat(changes)
                .containsExactly("PUT /v1/shards/kept?prefix=bull%3A", "DELETE /v1/shards/kept?prefix=bull%3A");
    }

    private static ShardStatus keeping(List<ShardStatus.Obstacle> obstacles, Shard... shards) {
        return new ShardStatus(
                3,
                List.of(shards),
                List.of(ShownKey.of("q:")),
                List.of(),
                status(List.of(), shards).nodes(),
                new ShardStatus.Balancer(false, 16L << 30, 16L << 30, 600, 600, 0, obstacles));
    }

    @Test
    void aSplitPrefixIsReportedOnlyWhenOneShardHasIt() {
        changeStatus = 204;
        Shard last = shard(3, "q:7", null, "a:leader");
        ShardStatus.Obstacle full = new ShardStatus.Obstacle("keep", "no-room", 3, "a", "The disk is full.");
        lists.add(keeping(List.of(full), shard(1, null, "q:3", "a:leader"), shard(2, "q:3", "q:7", "a:leader"), last));
        assertThat(shell.runOutOfTime("shards", "keep", "q:")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("The disk is full. The prefix is kept");
        assertThat(shell.out()).isEmpty();

        lists.add(keeping(List.of(), shard(4, null, "q:7", "a:leader"), last));
        lists.add(keeping(List.of(), shard(4, null, "q:", "a:leader"), shard(5, "q:", null, "a:leader")));
        assertThat(shell.run("shards", "keep", "q:")).isZero();
        assertThat(shell.err()).containsSubsequence("lies in 3 shards", "lies in 2 shards");
        assertThat(shell.out()).isEqualTo("The keys that begin with 'q:' stay in one shard.\n");
    }

    private static ShardStatus sized(long limit, long liveBytes, long dataBytes) {
        Shard shard = new Shard(1, null, null, "a", liveBytes, liveBytes, dataBytes, List.of());
        return new ShardStatus(
                3,
                List.of(shard),
                List.of(),
                List.of(),
                Stream.of("a", "b", "c")
                        .map(name -> new Node(name, true, 1, 16, 1 << 30))
                        .toList(),
                new ShardStatus.Balancer(false, limit, limit, 600, 600, 0, List.of()));
    }

    @Test
    void aLimitThatWouldTakeMostPlacesNeedsAYes() {
        changeStatus = 204;
        lists.add(sized(1 << 30, 25 << 20, 0)); // The data are not measured yet.
        lists.add(sized(1 << 30, 25 << 20, 25 << 20));
        assertThat(shell.run("shards", "set", "--max-shard-size=1MiB", "-o", "json"))
                .isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("about 47 splits", "places for 11 splits", "--yes", "Nothing was changed");
        assertThat(shell.out()).contains("\"splits\":47,\"freePlaces\":11", "\"needsConfirmation\":true");
        assertThat(ShardStatus.parse(shell.out())).isEqualTo(lists.element());
        shell.typed = "";
        assertThat(shell.input("\n".getBytes(UTF_8)).run("shards", "set", "--max-shard-size=1MiB"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("[y/N]");
        assertThat(changes).isEmpty();

        lists.add(sized(16 << 20, 25 << 20, 25 << 20));
        assertThat(shell.run("shards", "set", "--max-shard-size=16MiB")).isZero();
        assertThat(shell.err()).contains("about 1 split.").doesNotContain("[y/N]");
        lists.add(sized(1 << 20, 25 << 20, 25 << 20));
        assertThat(shell.run("shards", "set", "--max-shard-size=1MiB", "--yes")).isZero();
        assertThat(shell.run("shards", "set", "--max-shard-size=1MiB"))
                .as("it adds no split")
                .isZero();
        assertThat(changes).hasSize(3);
    }

    @Test
    void theListDrawsShardsByNodeAndNamesTheirProblems() {
        lists.add(status(
                List.of(job("move", "fetch", 1, null)),
                shard(1, null, "g\u001b", "a:leader", "b", "c", "d:fetching"),
                shard(12, "g\u001b", null, "a:behind", "b:failed", "e:leaving")));

        assertThat(shell.run("shards", "list")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).isEqualTo("""
                SHARD     DATA    FILES  LEADER  NODES    KEYS
                    1  1.0 KiB  2.0 KiB  a       a b c d  below 'g\\x1b'
                   12        -  2.0 KiB  none    a b      from 'g\\x1b' on

                NODE  1  12  REPLICAS     FREE
                a     L   ?   2 of 64  1.0 GiB
                b     o   !   2 of 64  1.0 GiB
                c     o   .   1 of 64  1.0 GiB
                d     +   .   1 of 64  1.0 GiB
                e     .   -   1 of 64  1.0 GiB
                L leads, o follows, + catches up, ? waits for a leader, - leaves, ! is away or lost, . has no replica

                shard 12 has NO LEADER
                shard 12 on b: failed
                job 7 moves the replica of shard 1 from c to d, since 1970-01-01T00:00:00Z: copying the data, 1.0 MiB of 4.0 MiB
                """);
        assertThat(shell.run("shards", "list", "-o", "json")).isEqualTo(ExitCode.FAILED);
        assertThat(ShardStatus.parse(shell.out())).isEqualTo(lists.element());
        assertThat(shell.run("cluster", "status")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains("2 shards", "a            2 replicas, leads 1", "shard 12 has NO LEADER");
    }

    @Test
    void aShardThatStartsHasLostNothing() {
        List<Replica> replicas = shard(3, null, null, "a:behind", "b:missing").replicas();
        lists.add(status(List.of(), new Shard(3, null, null, null, 0, 0, null, replicas, false, true)));

        assertThat(shell.run("shards", "list")).isEqualTo(ExitCode.FAILED);

        assertThat(shell.out())
                .contains("shard 3 is new, and elects its first leader")
                .containsPattern("\nb +\\+ ")
                .doesNotContain("NO LEADER", "missing");
    }

    @Test
    void aClusterWithoutShardsSaysSo() {
        lists.add(UNSHARDED);
        assertThat(shell.run("shards", "list")).isZero();
        assertThat(shell.out()).startsWith("There are no shards");
    }

    @Test
    void theShardsOfATrialAreCutByLettersAndSpreadOverAllNodes() {
        assertThat(TrialShards.boundaries(4)).map(ShownKey::toString).containsExactly("g", "n", "t");
        assertThat(TrialShards.boundaries(TrialShards.SHARDS_MAX)).doesNotHaveDuplicates();

        List<List<String>> nodes = new ArrayList<>();
        for (int i = 0; i < 4; i++) {
            nodes.add(new ArrayList<>(List.of("a", "b", "c")));
        }
        int moves = 0;
        for (TrialShards.Move move; (move = TrialShards.nextMove(placed(nodes))) != null; moves++) {
            assertThat(nodes.get(move.shard())).contains(move.from()).doesNotContain(move.to());
            nodes.get(move.shard()).remove(move.from());
            nodes.get(move.shard()).add(move.to());
        }
        assertThat(moves).isEqualTo(4);
        assertThat(placed(nodes).nodes()).map(Node::replicas).containsExactlyInAnyOrder(2, 2, 2, 3, 3);
    }

    private static ShardStatus placed(List<List<String>> nodes) {
        Shard[] shards = new Shard[nodes.size()];
        for (int id = 0; id < shards.length; id++) {
            shards[id] = shard(id, null, null, nodes.get(id).toArray(String[]::new));
        }
        return status(List.of(), shards);
    }
}
