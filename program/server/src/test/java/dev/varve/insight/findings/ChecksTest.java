package dev.varve.insight.findings;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backupserver.BackupChecks;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ClusterStatus.Member;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import dev.varve.storage.Health;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.SimulatedClock;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Each check on both sides of its limits. Each finding must also be in the manual. */
public class ChecksTest {

    private static final Instant NOW = Instant.parse("2026-12-23T10:00:00Z");
    private static final long GIB = 1L << 30;

    /** The measurements of a healthy node, which a test changes. */
    private static final class Node {
        private Instant time = NOW;
        private String fileSystem = "ext4";
        private long freeBytes = 50 * GIB;
        private long totalBytes = 100 * GIB;
        private long storeBytes = 1 << 20;
        private long syncMicros = 900;
        private long syncs = 15;
        private long openFiles = 100;
        private long openFilesMax = 65_536;
        private long machineMemoryBytes = 8 * GIB;
    }

    private static NodeFacts facts(String name, Consumer<Node> change) {
        Node node = new Node();
        change.accept(node);
        return new NodeFacts(
                name,
                node.time,
                "/data",
                node.fileSystem,
                node.freeBytes,
                node.totalBytes,
                node.storeBytes,
                node.syncMicros,
                node.syncs,
                node.openFiles,
                node.openFilesMax,
                2 * GIB,
                node.machineMemoryBytes);
    }

    public static List<String> found(List<Finding> findings) {
        for (Finding finding : findings) {
            assertThat(finding.message()).endsWith(".");
            assertThat(finding.remedy()).endsWith(".");
            assertThat(page("docs/reference/findings.md")).contains("\n| `" + finding.id() + "` |");
        }
        return findings.stream()
                .map(each -> each.severity().text() + " " + each.id() + (each.node() == null ? "" : " " + each.node()))
                .toList();
    }

    private static String manual() {
        return page("docs/manual/monitoring.md");
    }

    private static String page(String path) {
        try {
            return Files.readString(Checkout.file(path));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> onNetwork(Consumer<Node> change) {
        return found(MachineChecks.check(facts("a", change), true, 10_000));
    }

    private static List<String> onLoopback(Consumer<Node> change) {
        return found(MachineChecks.check(facts("a", change), false, 10_000));
    }

    @Test
    void aHealthyOrUnknownMachineHasNoFinding() {
        assertThat(onNetwork(node -> {})).isEmpty();
        NodeFacts unknown = new NodeFacts("a", NOW, "/data", null, null, null, 0, null, 0, null, null, GIB, null);
        assertThat(MachineChecks.check(unknown, true, 10_000)).isEmpty();
    }

    @Test
    void aDeveloperMayUseAFileSystemThatLosesData() {
        for (String kind :
                List.of("tmpfs", "overlay", "fuse.grpcfuse", "virtiofs", "fakeowner", "prl_fs", "drvfs", "macfuse")) {
            assertThat(onNetwork(node -> node.fileSystem = kind)).containsExactly("warning file-system a");
            assertThat(onLoopback(node -> node.fileSystem = kind)).containsExactly("note file-system a");
        }
        assertThat(onLoopback(node -> node.fileSystem = "nfs4")).containsExactly("warning file-system a");
        assertThat(onNetwork(node -> node.fileSystem = "zfs")).isEmpty();
    }

    @Test
    void theSpaceThatIsNeededGrowsWithTheStore() {
        assertThat(onLoopback(node -> node.freeBytes = 200 << 20)).containsExactly("warning disk-low a");
        assertThat(onLoopback(node -> node.freeBytes = GIB)).containsExactly("note disk-low a");
        assertThat(onLoopback(node -> node.freeBytes = 10 * GIB)).isEmpty();
        assertThat(onLoopback(node -> {
                    node.freeBytes = 10 * GIB;
                    node.storeBytes = 80 * GIB;
                }))
                .containsExactly("warning disk-low a");
    }

    @Test
    void aSmallDiskNeedsLessFreeSpace() {
        assertThat(space(180, 200, 12)).isEmpty();
        assertThat(found(space(40, 200, 150))).containsExactly("warning disk-low a");
    }

    @Test
    void deletingKeysIsAdvisedOnlyIfItCanFreeEnough() {
        assertThat(space(40, 200, 150).getFirst().remedy()).contains("varve del");
        assertThat(space(1_000, 100_000, 90_000).getFirst().remedy()).contains("varve del");
        assertThat(space(20, 200, 12).getFirst().remedy()).doesNotContain("varve del");
        assertThat(space(1_000, 100_000, 12).getFirst().remedy()).doesNotContain("varve del");
    }

    private static List<Finding> space(long freeMib, long totalMib, long storeMib) {
        NodeFacts facts = facts("a", node -> {
            node.freeBytes = freeMib << 20;
            node.totalBytes = totalMib << 20;
            node.storeBytes = storeMib << 20;
        });
        return MachineChecks.check(facts, false, 10_000);
    }

    @Test
    void theManualShowsTheSlowDiskAsItIsReported() throws IOException {
        Finding slow = NodeComparisons.disks(
                        List.of(facts("n1", node -> {}), facts("n3", node -> node.syncMicros = 85_000)))
                .getFirst();
        assertThat(slow.remedy()).contains("send readers to other nodes");
        assertThat(manual().replaceAll("\\s+", " ")).contains(slow.remedy());
        assertThat(Files.readString(Checkout.file("docs/manual/command-line.md")))
                .contains(slow.message());
    }

    @Test
    void anFsyncCanBeTooSlowAndTooFast() {
        assertThat(onNetwork(node -> node.syncMicros = 19_000)).isEmpty();
        assertThat(onNetwork(node -> node.syncMicros = 100_000)).containsExactly("note slow-fsync a");
        assertThat(onNetwork(node -> node.syncMicros = 300_000)).containsExactly("warning slow-fsync a");
        assertThat(onNetwork(node -> node.syncMicros = 25)).isEmpty();
        assertThat(onNetwork(node -> node.syncMicros = 2)).containsExactly("warning fast-fsync a");
        assertThat(onLoopback(node -> node.syncMicros = 2)).containsExactly("note fast-fsync a");
        assertThat(onNetwork(node -> {
                    node.syncMicros = 300_000;
                    node.syncs = 4;
                }))
                .isEmpty();
    }

    @Test
    void descriptorsAndMemoryHaveLimits() {
        assertThat(onLoopback(node -> node.openFiles = 60_000)).containsExactly("warning open-files a");
        assertThat(onNetwork(node -> node.openFilesMax = 1024)).containsExactly("warning open-files a");
        assertThat(onLoopback(node -> node.openFilesMax = 1024)).containsExactly("note open-files a");
        assertThat(onNetwork(node -> node.openFilesMax = 8192)).containsExactly("note open-files a");
        assertThat(onLoopback(node -> node.machineMemoryBytes = GIB)).containsExactly("warning memory a");
    }

    @Test
    void aSmallContainerIsNotAdvisedABudgetThatCannotHold() {
        List<Finding> found =
                MachineChecks.check(facts("a", node -> node.machineMemoryBytes = 256 << 20), false, 10_000);

        assertThat(found.getFirst().remedy()).contains("--max-value-bytes").doesNotContain("--memory");
    }

    private static List<Finding> disks(long a, long b, long c, long syncs) {
        return NodeComparisons.disks(List.of(
                facts("a", node -> node.syncMicros = a), facts("b", node -> node.syncMicros = b), facts("c", node -> {
                    node.syncMicros = c;
                    node.syncs = syncs;
                })));
    }

    @Test
    void aDiskIsSlowComparedWithTheFastestOne() {
        assertThat(disks(900, 1_000, 85_000, 15))
                .extracting(Finding::message)
                .containsExactly("The disk of c is slow: an fsync takes 85 ms there, and 0.9 ms on a.");
        assertThat(found(disks(900, 50_000, 85_000, 15))).containsExactly("warning slow-disk b", "warning slow-disk c");
        assertThat(disks(100, 100, 15_000, 15)).as("nobody notices").isEmpty();
        assertThat(disks(30_000, 40_000, 85_000, 15)).as("all are busy").isEmpty();
        assertThat(disks(900, 1_000, 85_000, 4)).as("too few fsyncs").isEmpty();
    }

    @Test
    void aShortStallLargeWritesAndOldTimesDoNotCount() {
        SimulatedClock clock = new SimulatedClock(NOW);
        RecentSyncs syncs = new RecentSyncs(clock);
        for (int i = 0; i < 1_000; i++) {
            syncs.synced(7, 1, 100);
        }
        clock.advance(Duration.ofSeconds(1));
        syncs.synced(80, 1, 8 << 20);
        assertThat(syncs.nanos()).containsExactly(7, 10);
        for (int i = 0; i < 20; i++) {
            clock.advance(Duration.ofSeconds(1));
            syncs.synced(3, 1, 100);
        }
        assertThat(syncs.nanos()).hasSize(15).containsOnly(3);
        clock.advance(Duration.ofMinutes(16));
        assertThat(syncs.nanos()).isEmpty();
    }

    /** The question takes a minute. */
    private static List<Finding> clocks(long b, long c) {
        return NodeComparisons.clocks(
                List.of(
                        facts("a", node -> node.time = NOW.minusSeconds(30)),
                        facts("b", node -> node.time = NOW.plusSeconds(b)),
                        facts("c", node -> node.time = NOW.plusSeconds(c))),
                NOW,
                NOW.plusSeconds(60));
    }

    @Test
    void theClockThatDiffersFromTheOthersIsWrong() {
        assertThat(clocks(0, 60)).isEmpty();
        assertThat(found(clocks(1, 65))).containsExactly("warning clock c");
        assertThat(clocks(-600, -600))
                .extracting(Finding::message)
                .containsExactly("The clock of a is 10 minutes ahead of that of c.");
    }

    private static Member voter(String name) {
        return member(name, "follower", true, true, 100, null, "0.3.0");
    }

    private static Member member(
            String name,
            String role,
            boolean voter,
            boolean reachable,
            long applied,
            @Nullable String trouble,
            @Nullable String version) {
        return new Member(name, null, role, voter, false, reachable, applied, applied, 0, trouble, version, null);
    }

    private static List<String> cluster(@Nullable String leader, Member... members) {
        return found(ClusterChecks.check(
                new ClusterStatus("kv", "a", leader, 1, 5, "0.3.0", List.of(members), List.of()), 100, NOW));
    }

    private static List<String> withThird(Member third) {
        return cluster("a", voter("a"), voter("b"), third);
    }

    @Test
    void aRecoveryIsSuggestedOnlyIfMostVotersAreMissing() {
        Member unasked = member("b", "unknown", false, false, 0, null, null);
        Member b = member("b", "unknown", false, false, 0, "refused", null);
        Member c = member("c", "follower", true, false, 0, null, null);
        assertThat(remediesWithoutLeader(true, voter("a"), b, c)).contains("Start b, c", "varve shards recover --all");
        assertThat(remediesWithoutLeader(false, voter("a"), b, c)).contains("Start b, c", "--force-new-cluster");
        assertThat(remediesWithoutLeader(true, voter("a"), unasked, c)).doesNotContain("recover");
        for (Member third : List.of(c, member("c", "follower", false, true, 0, null, "0.3.0"))) {
            assertThat(remediesWithoutLeader(true, voter("a"), voter("b"), third))
                    .doesNotContain("recover");
            assertThat(remediesWithoutLeader(false, voter("a"), voter("b"), third))
                    .doesNotContain("--force");
        }
    }

    private static String remediesWithoutLeader(boolean sharded, Member... members) {
        ClusterStatus status = new ClusterStatus("kv", "a", null, 1, null, null, List.of(members), List.of(), sharded);
        return String.join(
                " ",
                ClusterChecks.check(status, 0, NOW).stream()
                        .map(Finding::remedy)
                        .toList());
    }

    @Test
    void eachMemberHasAtMostOneFinding() {
        assertThat(withThird(voter("c"))).isEmpty();
        assertThat(cluster(null, voter("a"), voter("b"), voter("c"))).containsExactly("error no-leader");
        assertThat(withThird(member("c", "unknown", false, false, 0, "refused", null)))
                .containsExactly("warning silent-node c");
        assertThat(withThird(member("c", "failed", true, true, 0, null, "0.3.0")))
                .containsExactly("error failed-node c");
        assertThat(withThird(member("c", "follower", true, true, 0, "its disk is full", "0.3.0")))
                .containsExactly("error disk-full c");
        assertThat(withThird(member("c", "follower", false, true, 0, null, "0.3.0")))
                .containsExactly("warning not-a-member c");
        assertThat(withThird(member("c", "follower", true, true, 99, null, "0.3.0")))
                .containsExactly("warning lagging-node c");
    }

    @Test
    void nodesThatRunWithEmptyDisksAreNeitherToBeStartedNorAddedWithoutALeader() {
        List<Member> members = List.of(
                voter("a"),
                member("b", "follower", false, true, 0, null, "0.3.0"),
                member("c", "follower", false, true, 0, null, "0.3.0"));
        List<Finding> found =
                ClusterChecks.check(new ClusterStatus("kv", "a", null, 1, 5, "0.3.0", members, List.of()), 0, NOW);
        assertThat(found)
                .map(Finding::remedy)
                .noneMatch(text -> text.contains("Start") || text.contains("cluster add"));
        assertThat(found.getLast().remedy()).contains("empty disk", "--force-new-cluster");
    }

    @Test
    void votersAreOddAndVersionsEqual() {
        Member learner = new Member("d", null, "follower", false, true, true, 100, 100, 0, null, "0.3.0", null);
        assertThat(cluster("a", voter("a"), voter("b"), voter("c"), learner)).isEmpty();
        assertThat(withThird(learner)).containsExactly("warning even-voters");
        assertThat(withThird(member("c", "follower", true, true, 100, null, null)))
                .containsExactly("warning different-versions");
    }

    @Test
    void withShardsAFourthVoterIsNoProblemAndALostNodeIsDrainedFirst() {
        List<Member> members =
                List.of(voter("a"), voter("b"), voter("c"), member("d", "follower", true, false, 0, null, null));
        ClusterStatus status = new ClusterStatus("kv", "a", "a", 1, 8, "0.4.0", members, List.of(), true);
        assertThat(ClusterChecks.check(status, 100, NOW))
                .singleElement()
                .extracting(Finding::remedy)
                .asString()
                .endsWith(
                        "unless you have a spare one, run 'varve cluster drain d', and then 'varve cluster remove d'.");
    }

    @Test
    void anEntryIsOverdueFiveSecondsAfterItsCommit() {
        CommitHistory commits = new CommitHistory();
        for (long second = 1; second <= 20; second++) {
            commits.add(second);
            assertThat(commits.overdue()).isEqualTo(Math.max(0, second - 5));
        }
    }

    private static List<String> certificate(int days) {
        return found(ClusterChecks.certificate(
                new ClusterStatus.Certificate("b", "raft", NOW.plus(Duration.ofDays(days)), days < 0), NOW));
    }

    @Test
    void aCertificateBecomesMoreUrgent() {
        assertThat(certificate(30)).isEmpty();
        assertThat(certificate(29)).containsExactly("note certificate b");
        assertThat(certificate(13)).containsExactly("warning certificate b");
        assertThat(certificate(-1)).containsExactly("error certificate b");
    }

    /** Opens no port. */
    private static List<String> exposure(Consumer<ServerOptions.Builder> change, boolean anonymousHasRights) {
        ServerOptions.Builder options =
                ServerOptions.builder(Path.of("data")).nodeId("a").insecure(true);
        change.accept(options);
        return found(new Exposure(options.build()).check("a", anonymousHasRights));
    }

    private static ClusterSettings raft(ClusterSettings.Credentials credentials) {
        return new ClusterSettings("0.0.0.0", 7080, Map.of(), true, null, credentials, 0, 1 << 20, false, false);
    }

    @Test
    void onlyPortsOnANetworkAreOpen() {
        assertThat(exposure(options -> {}, true)).isEmpty();
        assertThat(exposure(options -> options.http("::", 8080), true))
                .containsExactly("warning open-server a", "warning any-host a");
        assertThat(exposure(options -> options.http("::", 8080).allowedHosts(List.of("a")), true))
                .containsExactly("warning open-server a");
        assertThat(exposure(options -> options.resp(new ClusterSettings.Address("0.0.0.0", 6379)), true))
                .containsExactly("warning open-server a");
        assertThat(exposure(options -> options.http("0.0.0.0", 8080), false)).containsExactly("note no-tls a");
        assertThat(exposure(options -> options.http("0.0.0.0", 8080).insecure(false), true))
                .as("such a port requires TLS and a secret")
                .isEmpty();
        assertThat(exposure(options -> options.cluster(raft(ClusterSettings.Credentials.NONE)), true))
                .containsExactly("warning open-cluster a");
        ClusterSettings.Credentials secret = new ClusterSettings.Credentials("s".repeat(32), null, null);
        assertThat(exposure(options -> options.cluster(raft(secret)), true)).isEmpty();
    }

    private static List<String> backups(int hours, @Nullable Integer archiveHours, @Nullable Integer verifiedHours) {
        List<BackupProgress.Period> periods = List.of(new BackupProgress.Period(ago(hours), ago(hours)));
        return checked(new BackupProgress(
                ago(hours),
                archiveHours == null ? null : ago(archiveHours),
                verifiedHours == null ? null : ago(verifiedHours),
                periods,
                List.of(),
                0,
                null));
    }

    private static List<String> checked(BackupProgress progress) {
        return checked(RepositoryStatus.of(null, progress));
    }

    private static List<String> checked(RepositoryStatus... repositories) {
        return found(BackupChecks.check(new BackupOverview(List.of(repositories)), NOW));
    }

    private static RepositoryStatus archived(String location, int minutesAgo, int intervalSeconds) {
        return new RepositoryStatus(
                new RepositoryStatus.Place(location, "db1", null),
                new BackupProgress(NOW, NOW.minusSeconds(60L * minutesAgo), NOW, List.of(), List.of(), 0, null),
                Duration.ofSeconds(intervalSeconds),
                List.of(),
                List.of(),
                null);
    }

    @Test
    void eachArchiveIsJudgedAloneAndByItsInterval() {
        assertThat(checked(archived("/a", 4, 10))).isEmpty();
        assertThat(checked(archived("/a", 6, 10), archived("/b", 0, 10))).containsExactly("warning old-archive");
        assertThat(checked(archived("/a", 60, 1800))).isEmpty();
        assertThat(checked(archived("/a", 62, 1800))).containsExactly("warning old-archive");
        assertThat(BackupChecks.check(new BackupOverview(List.of(archived("/a; reboot", 6, 10))), NOW))
                .allSatisfy(finding -> assertThat(finding.remedy()).doesNotContain("reboot"));
    }

    private static List<String> tried(List<RepositoryStatus.Failure> failures, @Nullable String drillError) {
        RepositoryStatus.Drill drill = new RepositoryStatus.Drill(ago(1), Duration.ofSeconds(5), ago(2), drillError);
        return checked(new RepositoryStatus(null, archived("/a", 0, 10).progress(), null, failures, List.of(), drill));
    }

    @Test
    void failuresAndDrillsAreFound() {
        assertThat(tried(List.of(), "Damaged.")).containsExactly("warning failed-drill");
        assertThat(tried(List.of(new RepositoryStatus.Failure("backup", NOW, "Full.", null)), null))
                .containsExactly("warning failed-backup", "note last-drill");
        List<RepositoryStatus.Failure> harmless = List.of(
                new RepositoryStatus.Failure("backup", ago(2), "Full.", ago(1)),
                new RepositoryStatus.Failure("archive", NOW, "No leader.", null));
        assertThat(tried(harmless, null)).containsExactly("note last-drill");
        assertThat(checked(BackupProgress.NONE)).containsExactly("warning no-backup");
    }

    private static Instant ago(int hours) {
        return NOW.minus(Duration.ofHours(hours));
    }

    @Test
    void backupsArchivesAndVerificationsGrowOld() {
        assertThat(checked()).containsExactly("note no-backup");
        assertThat(backups(25, null, 7 * 24)).isEmpty();
        assertThat(backups(27, null, 1)).containsExactly("warning old-backup");
        assertThat(backups(100, 0, 1)).as("the archive continues it").isEmpty();
        assertThat(backups(3, 2, 1)).containsExactly("warning old-archive");
        assertThat(backups(3, 8 * 24, 1)).containsExactly("warning old-archive");
        assertThat(backups(1, null, null)).containsExactly("note unverified-backup");
        assertThat(backups(9 * 24, 0, null)).containsExactly("warning unverified-backup");
        assertThat(backups(1, null, 9 * 24)).containsExactly("warning unverified-backup");
        assertThat(checked(new BackupProgress(NOW, null, NOW, List.of(), List.of(), 2, null)))
                .containsExactly("error damaged-backup");
    }

    @Test
    void anOldArchiverIsAWarningFromTheLevelOnThatItCannotRead() {
        List<Archiver> old = List.of(new Archiver("backup", "10.0.0.1", "db1:/a", "0.4.0", 8));
        assertThat(found(BackupChecks.ofArchivers(old, 8))).containsExactly("note outdated-archiver");
        assertThat(found(BackupChecks.ofArchivers(old, 9))).containsExactly("warning outdated-archiver");
    }

    @Test
    void aTimeOfTheFutureSilencesNoWarning() {
        assertThat(checked(archived("/a", -4, 10))).isEmpty();
        assertThat(backups(3, -400 * 24, 1)).containsExactly("warning old-archive");
        assertThat(backups(-400 * 24, null, 1)).containsExactly("warning old-backup");
        assertThat(backups(1, null, -400 * 24)).containsExactly("warning unverified-backup");
    }

    private static List<String> comparison(@Nullable String trouble) {
        List<ReplicaComparison.Replica> replicas = List.of(
                new ReplicaComparison.Replica("a", 1, "01", null),
                new ReplicaComparison.Replica("b", 1, "02", trouble));
        return found(StoreChecks.comparison("a", new ReplicaComparison(false, 1L, replicas, List.of())));
    }

    @Test
    void aStoreCanRefuseWritesBeDamagedOrDiffer() {
        assertThat(List.of(Health.State.values()))
                .flatMap(state -> found(StoreChecks.health("a", new Health(state, "why"))))
                .containsExactly("error disk-full a", "error store-blocked a", "error log-failed a");
        List<DamageReport.Place> places = List.of(new DamageReport.Place("1.table", 7, "wrong checksum"));
        assertThat(found(StoreChecks.damage("a", false, places))).containsExactly("error damage a");
        assertThat(found(StoreChecks.damage("a", true, places))).containsExactly("warning damage a");
        assertThat(comparison(null)).containsExactly("error replicas-differ a");
        assertThat(comparison("it did not answer")).isEmpty();
    }

    @Test
    void aReportIsSortedAndSurvivesItsJson() {
        Finding note = new Finding("x", Finding.Severity.NOTE, null, "\"A\"", "B");
        Finding error = new Finding("y", Finding.Severity.ERROR, "a", "A", "B");
        FindingsReport report = new FindingsReport(
                List.of(note, error), List.of(facts("a", node -> {})), List.of(new NodeReports.Missing("b", "older")));
        assertThat(report.findings()).containsExactly(error, note);
        assertThat(FindingsReport.parse(report.toJson())).isEqualTo(report);
    }
}
