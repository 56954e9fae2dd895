package dev.varve.cli.insight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.VarveClient;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.Routes;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.SlowStage;
import dev.varve.protocol.SpaceUsage;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code top}, {@code slow} and {@code du}, against reports that the test sets. */
class InsightCommandsTest {

    @AutoClose
    private final ReportServer server = new ReportServer();

    private final Scene scene = new Scene();
    private final Shell shell = new Shell();

    @BeforeEach
    void serve() {
        shell.environment.put("VARVE_URL", server.url());
        server.serve(scene.snapshot());
    }

    private String out(String... arguments) {
        assertThat(shell.run(arguments)).as(shell.err()).isEqualTo(ExitCode.OK);
        return shell.out();
    }

    private void serve(SpaceUsage usage) {
        server.pages.put(Routes.USAGE, SpaceUsage.FORM.toJson(NodeReports.of("n1", usage)));
    }

    private static SpaceUsage.Child child(String name, long keys, long bytes) {
        return new SpaceUsage.Child(ShownKey.of(name), name.endsWith("/"), keys, bytes, keys > 100_000);
    }

    @Test
    void withoutATerminalTopPrintsOnceAndAsksAllNodes() {
        assertThat(out("top"))
                .contains("The disk of n3 is slow: an fsync takes 85 ms", "'iostat -x 1'", "shop/counter", "CONNS")
                .doesNotContain("\033", "q: quit");
        assertThat(server.requests)
                .filteredOn(target -> target.startsWith("/v1/admin/"))
                .hasSize(4)
                .allMatch(target -> target.contains("nodes=all"));
        assertThat(out("top", "--by", "bytes", "--window", "5m")).contains("BY BYTES, LAST 5 MIN");
        assertThat(shell.run("top", "--window", "1m")).isEqualTo(ExitCode.USAGE);
        assertThat(out("top", "-o", "json"))
                .contains("\"healthy\":false,\"problems\":[{\"message\":\"The disk of n3 is slow")
                .contains("{\"node\":\"n3\",\"role\":\"follower\",\"requests\":1500,\"reads\":null,")
                .contains("\"fsyncP50\":0.085,", "\"lag\":4200,", ",\"top\":{\"nodes\":[", ",\"slow\":{\"nodes\":[");
    }

    @Test
    void laterUpdatesFetchOnlyTheLastSecondsOfTheHistory() {
        try (VarveClient client = VarveClient.connect(server.url())) {
            Snapshot.fetch(client, scene.snapshot(), Scene.NOW);
        }
        assertThat(server.requests).contains("/v1/admin/history?nodes=all&after=990");
    }

    @Test
    void slowMergesTheNodesAsInTheManual() throws Exception {
        assertThat(Manual.text()).contains("$ varve slow --limit 2\n" + out("slow", "--limit", "2") + "```");
        assertThat(shell.out()).containsSubsequence("n1", "waiting for replicas (90%)", "n2", "waiting for the disk");
        assertThat(shell.err()).contains("newest 2 of 3");
        assertThat(out("slow", "--slowest", "--limit", "1")).contains("600 ms").doesNotContain("200 ms");
        assertThat(SlowRequests.FORM.parse(out("slow", "-o", "json")))
                .isEqualTo(scene.snapshot().slow());
        assertThat(SlowList.merge(SlowRequests.FORM.parse(out("slow", "-o", "json", "--limit", "1"))))
                .extracting(SlowList.Row::node)
                .containsExactly("n1");
    }

    @Test
    void slowNamesPausesOfTheGarbageCollectorAndDisksThatDelayRanges() {
        assertThat(slowRange(300_000)).contains("GC pause 300 ms", "took 75%", "more --memory");
        assertThat(slowRange(0)).contains("slow disk").doesNotContain("GC pause");
    }

    /** Returns the output for a range of 400 ms, as one line. */
    private String slowRange(long gcPauseMicros) {
        List<SlowRequests.Stage> stages = List.of(new SlowRequests.Stage(SlowStage.OTHER.label(), 400_000));
        SlowRequests.Entry range = new SlowRequests.Entry(
                0,
                Instant.EPOCH,
                400_000,
                "http",
                "GET /v1/keys",
                null,
                null,
                "::1",
                0,
                0,
                "ok",
                stages,
                gcPauseMicros);
        server.pages.put(
                Routes.SLOW,
                SlowRequests.FORM.toJson(NodeReports.of("n1", new SlowRequests(100_000, 1, List.of(range)))));
        return out("slow").replaceAll("\\s+", " ");
    }

    @Test
    void slowExplainsAnEmptyOrIncompleteList() {
        List<NodeReports.Missing> missing = List.of(new NodeReports.Missing("n2", NodeReports.Missing.SILENT));
        NodeReports.Node<SlowRequests> quiet = new NodeReports.Node<>("n1", new SlowRequests(100_000, 0, List.of()));
        server.pages.put(Routes.SLOW, SlowRequests.FORM.toJson(new NodeReports<>(List.of(quiet), missing)));
        assertThat(out("slow")).isEqualTo("No request longer than 100 ms is recorded.\n");
        assertThat(shell.err()).contains("n2 does not answer");
        server.pages.put(
                Routes.SLOW, SlowRequests.FORM.toJson(NodeReports.of("n1", new SlowRequests(-1, 0, List.of()))));
        assertThat(out("slow")).contains("--slow-request");
    }

    @Test
    void duDrawsBarsAsInTheManual() throws Exception {
        List<SpaceUsage.Child> children =
                List.of(child("shop/logs/", 1_200_000, 700L << 20), child("shop/carts/", 5_312, 82L << 20));
        serve(new SpaceUsage(1_205_400, 785L << 20, true, true, 3, children));
        assertThat(Manual.text()).contains("$ varve du shop/ --limit 2\n" + out("du", "shop/", "--limit", "2") + "```");
        assertThat(shell.out()).containsPattern("~700 MiB +~1,200,000 +89% +█{17}▉ +shop/logs/\n");
        assertThat(server.requests)
                .containsExactly("/v1/admin/usage?prefix=shop%2F&limit=2&timeout=30000ms", "/v1/quotas");
        assertThat(SpaceUsage.FORM
                        .parse(out("du", "user:", "--separator", ":", "-o", "json"))
                        .own()
                        .children())
                .isEqualTo(children);
        assertThat(server.requests.getLast()).contains("separator=%3A");
        assertThat(shell.run("du", "--limit", "0")).isEqualTo(ExitCode.USAGE);
        assertThat(shell.run("du", "--separator", "")).isEqualTo(ExitCode.USAGE);
    }

    @Test
    void duSaysIfItsListIsEmptyOrIncomplete() {
        serve(new SpaceUsage(0, 0, false, true, 0, List.of()));
        assertThat(out("du", "none/")).isEqualTo("No key begins with none/\n");
        serve(new SpaceUsage(2, 20, false, false, 0, List.of(child("user:1", 1, 10), child("user:2", 1, 10))));
        assertThat(shell.run("du")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.out()).contains("user:1", "(counted so far)");
        assertThat(shell.err()).contains("--timeout");
    }

    @ParameterizedTest
    @ValueSource(strings = {"top", "slow", "du"})
    void controlCharactersAreShownAndNeverSent(String command) {
        scene.suffix = Scene.CONTROLS;
        scene.hotKey = ShownKey.of("shop/counter/with/a/long/name" + Scene.CONTROLS);
        scene.missing = List.of(new NodeReports.Missing("n3" + Scene.CONTROLS, NodeReports.Missing.SILENT));
        server.serve(scene.snapshot());
        serve(new SpaceUsage(1, 1, false, true, 0, List.of(new SpaceUsage.Child(scene.hotKey, false, 1, 1, false))));
        assertThat(out(command) + shell.err())
                .contains("name\\x1b]0;x\\x07\\x9b2J\\r\\n\\u{202e}\\x7f")
                .doesNotContainPattern(Scene.CONTROL);
        assertThat(out(command, "-o", "json")).contains("\\u009b2J").doesNotContainPattern(Scene.CONTROL);

        server.status = 502;
        server.pages.replaceAll((_, _) -> "<h1>Bad Gateway</h1>" + Scene.CONTROLS);
        assertThat(shell.run(command)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("502", "Bad Gateway").doesNotContainPattern(Scene.CONTROL);
    }

    @Test
    void theWaitOfAFollowerDoesNotReadLikeAnElection() {
        assertThat(SlowStage.words("leader")).isEqualTo("waiting for the leader");
    }
}
