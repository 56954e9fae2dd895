package dev.varve.service.journal;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.Event;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.RepositoryStatus.Failure;
import dev.varve.protocol.RepositoryStatus.Place;
import dev.varve.service.ServiceException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RepositoriesTest {

    private Instant now = Instant.parse("2026-12-30T00:00:00Z");
    private final Events events = new Events("a", () -> now, () -> {});
    private final Repositories a = new Repositories(events, () -> {});
    private final Repositories b = node(0);

    private Repositories node(int secondsAhead) {
        return new Repositories(new Events("b", () -> now.plusSeconds(secondsAhead), () -> {}), () -> {});
    }

    private static Place place(String host, String location, int id) {
        return new Place(location, host, id == 0 ? null : "%032x".formatted(id));
    }

    private static RepositoryStatus backup(@Nullable Place place, int second, int archivedSecond) {
        Instant time = Instant.ofEpochSecond(second);
        Instant archived = Instant.ofEpochSecond(archivedSecond);
        BackupProgress progress = new BackupProgress(
                time,
                archivedSecond == 0 ? null : archived,
                null,
                List.of(new BackupProgress.Period(time, archivedSecond == 0 ? time : archived)),
                List.of(new BackupProgress.Backup("b" + second, time, 1, false)),
                0,
                null);
        return new RepositoryStatus(place, progress, null, List.of(), List.of("backup"), null);
    }

    private RepositoryStatus failure(Place place) {
        List<Failure> failures = List.of(new Failure("backup", now, "The disk is full.", null));
        return new RepositoryStatus(place, BackupProgress.NONE, null, failures, List.of(), null);
    }

    private static List<String> names(Repositories repositories) {
        BackupOverview overview = repositories.overview();
        return overview.repositories().stream().map(overview::name).toList();
    }

    private RepositoryStatus only() {
        assertThat(a.overview().repositories()).hasSize(1);
        return a.overview().repositories().getFirst();
    }

    @Test
    void theSamePathOnTwoMachinesIsTwoRepositoriesUnlessItHasOneId() {
        a.report("u", backup(place("db1", "/backups", 1), 1, 0));
        a.report("u", backup(place("db2", "/mnt/shared", 1), 2, 0));
        assertThat(names(a)).containsExactly("/mnt/shared");

        a.report("u", backup(place("db3", "/mnt/shared", 2), 3, 0));
        a.report("u", backup(place("db3", "/copy", 2), 3, 0));
        assertThat(names(a)).containsExactlyInAnyOrder("db2:/mnt/shared", "db3:/mnt/shared", "/copy");
    }

    @Test
    void anEmptiedOrRecreatedRepositoryLosesWhatItHad() {
        a.report("u", backup(place("db1", "/backups", 1), 1, 9));
        a.report("u", backup(place("db1", "/backups", 2), 10, 0));
        assertThat(only().progress().archive()).isNull();

        BackupProgress empty = new BackupProgress(null, null, null, List.of(), List.of(), 0, null);
        a.report("u", RepositoryStatus.of(place("db1", "/backups", 0), empty));
        assertThat(only().progress().backup()).isNull();
        assertThat(only().progress().periods()).isEmpty();
    }

    @Test
    void aFailureKeepsItsFirstTimeAndStaysAsTheLastErrorWhenItEnds() {
        Instant began = now;
        a.report("u", backup(place("pod-1", "/backups", 1), 1, 0));
        a.report("u", failure(place("pod-2", "/backups", 0)));
        now = now.plusSeconds(60);
        a.report("u", failure(place("pod-3", "/backups", 0)));
        assertThat(only().failures()).containsExactly(new Failure("backup", began, "The disk is full.", null));
        assertThat(only().progress().backups()).hasSize(1);

        now = now.plusSeconds(60);
        a.report("u", backup(place("pod-4", "/backups", 1), 2, 0));
        assertThat(only().failures()).containsExactly(new Failure("backup", began, "The disk is full.", now));
        assertThat(events.series().get(Event.KINDS.indexOf("backup")).events())
                .extracting(Event::action)
                .containsExactly("recovered", "failed", "made", "made");
    }

    private static RepositoryStatus archive(@Nullable Instant failingSince) {
        return new RepositoryStatus(
                place("db1", "/backups", 1),
                BackupProgress.NONE,
                null,
                failingSince == null ? List.of() : List.of(new Failure("archive", failingSince, "No leader.", null)),
                failingSince == null ? List.of("archive") : List.of(),
                null);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, -3600, 3600})
    void onlyAFailureOfTheArchiveThatLastsIsAnEventWhateverTheClockOfTheCommandSays(int secondsAhead) {
        for (int seconds : List.of(1, 59, 59)) {
            a.report("u", archive(now.plusSeconds(secondsAhead)));
            now = now.plusSeconds(seconds);
            a.recordLastingFailures();
            a.report("u", archive(null));
        }
        assertThat(events.series("backup").events()).isEmpty();

        a.report("u", archive(now.plusSeconds(secondsAhead)));
        for (int minute = 0; minute < 2; minute++) {
            now = now.plusSeconds(60);
            a.recordLastingFailures();
            assertThat(events.series("backup").events()).map(Event::action).containsExactly("failed");
        }
        a.report("u", archive(null));
        assertThat(events.series("backup").events()).map(Event::action).containsExactly("recovered", "failed");
    }

    @Test
    void aRestartedNodeRecordsTheEndOfAFailureThatHasItsEvent() {
        a.report("u", archive(now));
        now = now.plusSeconds(60);
        a.recordLastingFailures();

        Repositories restarted = new Repositories(events, () -> {});
        restarted.merge(a.encoded().bytes);
        restarted.report("u", archive(null));

        assertThat(events.series("backup").events()).map(Event::action).containsExactly("recovered", "failed");
    }

    private static RepositoryStatus drill(Instant time, @Nullable String error) {
        return new RepositoryStatus(
                place("db1", "/backups", 1),
                new BackupProgress(time, null, time, List.of(), List.of(), 0, null),
                null,
                List.of(),
                List.of(),
                new RepositoryStatus.Drill(time, Duration.ZERO, null, error));
    }

    @Test
    void timesOfTheFutureYieldToTheNextReportOnAllNodes() {
        a.report("u", drill(now.plus(Duration.ofDays(400)), null));
        b.merge(a.encoded().bytes);
        now = now.plusSeconds(1);
        a.report("u", drill(now, "Damaged."));
        a.merge(b.encoded().bytes);
        b.merge(a.encoded().bytes);

        assertThat(lines(b)).isEqualTo(lines(a));
        assertThat(only().drill()).isEqualTo(drill(now, "Damaged.").drill());
        assertThat(only().progress().verified()).isEqualTo(now);
        assertThat(only().progress().backup()).isEqualTo(now);
        assertThat(events.series().get(Event.KINDS.indexOf("backup")).events())
                .noneMatch(event -> event.time().isAfter(now))
                .extracting(Event::action)
                .containsExactlyInAnyOrder("made", "drill", "made", "drill-failed");
    }

    @Test
    void aDroppedRepositoryComesBackByAReportButNotFromAnotherNode() {
        Repositories ahead = node(3_600);
        ahead.report("u", backup(place("db1", "/backups", 1), 1, 0));
        a.merge(ahead.encoded().bytes);
        a.drop("root", "/backups");
        a.merge(ahead.encoded().bytes);
        ahead.merge(a.encoded().bytes);
        assertThat(names(a)).isEmpty();
        assertThat(names(ahead)).isEmpty();

        a.report("u", backup(place("db1", "/backups", 1), 2, 0));
        ahead.merge(a.encoded().bytes);
        assertThat(names(ahead)).containsExactly("/backups");
    }

    @Test
    void aUserWithManyRepositoriesMakesRoomForOthers() {
        for (int i = 1; i <= Repositories.REPOSITORIES_MAX; i++) {
            now = now.plusSeconds(1);
            a.report("greedy", backup(place("db1", "/" + i, i), i, 0));
        }
        now = now.plusSeconds(1);
        assertThatThrownBy(() -> a.report("greedy", backup(place("db1", "/more", 99), 99, 0)))
                .isInstanceOf(ServiceException.class)
                .hasMessageContaining("varve backup drop");
        a.report("other", backup(place("db1", "/other", 100), 100, 0));
        assertThat(names(a)).hasSize(Repositories.REPOSITORIES_MAX).contains("/1", "/other");
    }

    @Test
    void anArchiverThatOnlyAdvancesNeedsNoSave() {
        a.report("u", backup(place("db1", "/backups", 1), 1, 5));
        Object saved = a.essence();
        a.report("u", backup(place("db1", "/backups", 1), 1, 6));
        assertThat(a.essence()).isEqualTo(saved);
        a.report("u", backup(place("db1", "/backups", 1), 7, 7));
        assertThat(a.essence()).isNotEqualTo(saved);
    }

    @Test
    void aSuccessOnOneNodeEndsTheFailureThatOnlyAnotherOneKnows() {
        a.report("u", failure(place("db1", "/backups", 0)));
        now = now.plusSeconds(1);
        b.report("u", backup(place("db1", "/backups", 1), 1, 0));
        a.merge(b.encoded().bytes);
        assertThat(only().failures().getFirst().ended()).isEqualTo(now);
    }

    @Test
    void nodesAgreeAfterAnyReportsAndDrops() {
        for (int seed = 70; seed < 95; seed++) {
            Random random = new Random(seed);
            List<Repositories> nodes = new ArrayList<>(List.of(node(0), node(5), node(-5)));
            for (int step = 1; step < 25; step++) {
                now = now.plusSeconds(random.nextInt(3));
                Repositories node = nodes.get(random.nextInt(3));
                Place place = place("db" + random.nextInt(2), "/" + random.nextInt(2), random.nextInt(4));
                switch (random.nextInt(6)) {
                    case 0 -> node.report("u", failure(place));
                    case 1 -> node.report("v", backup(null, random.nextInt(step) + 1, 0));
                    case 2 -> names(node).stream().limit(1).forEach(name -> node.drop("root", name));
                    case 3 -> node.merge(nodes.get(random.nextInt(3)).encoded().bytes);
                    default -> node.report("u", backup(place, step, 0));
                }
            }
            for (int round = 0; round < 4; round++) {
                nodes.forEach(node -> nodes.forEach(other -> node.merge(other.encoded().bytes)));
            }
            for (Repositories node : nodes) {
                assertThat(lines(node)).as("seed %d", seed).containsExactlyElementsOf(lines(nodes.getFirst()));
            }
        }
    }

    private static List<String> lines(Repositories node) {
        return new String(node.encoded().bytes, UTF_8).lines().toList();
    }
}
