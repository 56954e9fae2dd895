package dev.varve.cli.insight;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Finding;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class TopViewTest {

    private static final TopView VIEW = new TopView(Busiest.Rank.REQUESTS, TopView.SHORT);

    private final Scene scene = new Scene();

    private String screen(TopView view) {
        return view.screen(scene.snapshot(), null, 80, 24).stream()
                .map(line -> line.text() + "\n")
                .collect(Collectors.joining());
    }

    @Test
    void aSmallScreenShowsTheSlowDiskAndTheFloodedKeyAsInTheManual() throws Exception {
        assertThat(Manual.text()).contains("```\n" + screen(VIEW) + "```\n");
        assertThat(screen(VIEW))
                .contains(
                        "The disk of n3 is slow: an fsync takes 85 ms", "The key shop/counter gets 80% of all requests")
                .containsPattern("n3 +follower +1,500 +85 ms +4,200 ")
                .containsPattern("key +80% +0 +3,600 +shop/counter\n")
                .doesNotContain("backup");
    }

    @Test
    void theLoadCanBeRankedByBytesAndOverFiveMinutes() {
        assertThat(screen(VIEW.withOtherRank())).containsPattern("LAST 10 S\nkey +50% +4.3 MiB +0 B +images/logo.png");
        assertThat(screen(VIEW.withOtherPeriod())).containsPattern("LAST 5 MIN\nkey +80% +0 +120 +shop/counter");
    }

    @Test
    void theShardsOfAllNodesAreAddedUp() {
        assertThat(screen(VIEW)).doesNotContain("SHARD", "spanning");
        scene.shards = List.of(
                new TopLoad.Shard(1, new TopLoad.Load(3_000, 0, 30_000_000, 0), null),
                new TopLoad.Shard(2, new TopLoad.Load(0, 12_000, 0, 240_000), ShownKey.of("shop/m")));

        assertThat(String.join("\n", VIEW.report(scene.snapshot()))).contains("""
                SHARD     SHARE  READS/S  WRITES/S  MIDDLE OF THE LOAD
                2           80%        0     3,600  shop/m
                1           20%      900         0  -
                spanning    10%        0       450
                """);
        assertThat(screen(VIEW)).contains("shop/m\n", "\nspanning ", "\nkey ", "SLOW");
        assertThat(screen(VIEW.withOtherRank())).containsPattern("THE LOAD\n1 +99% +8.6 MiB ");
    }

    @Test
    void aQuietClusterIsHealthyAndErrorsHaveAColumn() {
        scene.findings.removeFirst();
        scene.hotWrites = 300;
        assertThat(screen(VIEW)).contains("\nHealthy: 3 nodes, and n1 leads.\n\n");
        scene.errors = 0.5;
        assertThat(screen(VIEW)).containsPattern("\nn1 .* 0.5\n");
    }

    @Test
    void aNodeWithoutAReportKeepsItsRow() {
        scene.missing = List.of(new NodeReports.Missing("n3", NodeReports.Missing.OLDER));
        assertThat(screen(VIEW))
                .contains("The node n3 runs an older version")
                .containsPattern("n3 +follower +- +- +4,500 +- ");
    }

    @Test
    void hiddenKeysOfDifferentNodesAreNotAddedUp() {
        scene.hotKey = ShownKey.HIDDEN;
        assertThat(screen(VIEW)).containsPattern("key +27% +0 +1,200 +\\(hidden\\)\nkey +27% ");
    }

    @Test
    void manyProblemsLeaveRoomForTheNodesAndTheLoad() {
        for (int i = 0; i < 9; i++) {
            scene.findings.add(new Finding("x", Finding.Severity.WARNING, null, "Problem " + i + ".", "Mend it."));
        }
        assertThat(screen(VIEW)).contains("'varve top --once'", "\nn3 ", "\nkey ", "\nuser ", "\nclient ", "SLOW");
        assertThat(VIEW.report(scene.snapshot())).contains("Problem 8. Mend it.");
    }

    @Test
    void everySizeIsFilledExactlyAndGetsNoControlCharacter() {
        scene.suffix = Scene.CONTROLS + "漢字😀e\u0301".repeat(20);
        scene.hotKey = ShownKey.of(scene.suffix);
        scene.shards = List.of(new TopLoad.Shard(1, new TopLoad.Load(1, 0, 0, 0), scene.hotKey));
        scene.findings.add(new Finding("x", Finding.Severity.ERROR, null, scene.suffix, scene.suffix));
        for (int nodes : new int[] {1, 30}) {
            scene.nodes = nodes;
            Snapshot snapshot = scene.snapshot();
            for (int columns : new int[] {1, 3, 4, 41, 80, 500}) {
                for (int rows : new int[] {1, 2, 9, 24, 100}) {
                    assertThat(VIEW.screen(snapshot, null, columns, rows))
                            .hasSize(rows)
                            .allSatisfy(line -> {
                                assertThat(Widths.of(line.text())).isLessThanOrEqualTo(columns);
                                assertThat(line.text()).doesNotContainPattern(Scene.CONTROL + "|\n|\\p{Cs}");
                            });
                }
            }
        }
        assertThat(Widths.cut("a漢字漢字", 7)).isEqualTo("a漢...");
    }

    @Test
    void aFloodNamesEveryUserWhoSendsEnoughRequestsForIt() {
        scene.otherWrites = 15_000;
        assertThat(String.join("\n", VIEW.report(scene.snapshot())))
                .contains("gets 40% of all requests. Possible senders: user import (50%), user shop (40%),\n")
                .contains("client 10.0.0.7 (40%), or several smaller ones.");
        scene.otherWrites = 3_000;
        assertThat(String.join("\n", VIEW.report(scene.snapshot())))
                .contains("Possible senders: user shop (67%), client")
                .doesNotContain("smaller");
    }

    @Test
    void aFloodOfAHiddenKeyIsSaidInWords() {
        scene.nodes = 1;
        scene.hotKey = ShownKey.HIDDEN;
        assertThat(screen(VIEW)).contains("A key that you may not read gets 80% of all requests.");
    }

    @Test
    void aFloodOverManyKeysNamesThePrefixAndListsNoKey() {
        scene.hasBusyKeys = false;
        assertThat(List.of(screen(VIEW), String.join("\n", VIEW.report(scene.snapshot()))))
                .allSatisfy(text -> assertThat(text)
                        .contains("The prefix shop/ gets 80% of all requests. Possible senders: user shop (80%)")
                        .contains("\nprefix ", "\nuser ", "\nclient ", "\nNo single key stands out.\n")
                        .doesNotContain("shop/carts/"));
    }
}
