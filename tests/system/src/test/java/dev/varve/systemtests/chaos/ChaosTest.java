package dev.varve.systemtests.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.ClusterProcesses;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.history.HistoryFile;
import dev.varve.testkit.history.LinearizabilityChecker;
import dev.varve.testkit.history.Verdict;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Chaos for a while, or for {@code -Dvarve.chaos.minutes}, from {@code -Dvarve.seed}; or, with
 * {@code -Dvarve.chaos.history=FILE}, only the judgement of a history that an earlier run has kept.
 *
 * <p>Clients write and read single keys, counters and groups of keys through all nodes, some with conditions or a time
 * to live. One or two faults happen at a time, half of them to the leader. The wall clock of one node is always two
 * hours ahead. Partitions have any two sides, and elections also happen while all disks are slow. Faults for which this
 * machine lacks a tool or right are left out. For example, slow disks need a C compiler.
 *
 * <p>All calls must be linearizable: 503 and 507 mean "not applied", 504 and lost answers "perhaps, at any time from
 * now on". The checker can order only short histories, so each set of keys is checked after 220 calls, and an undecided
 * history fails. Revisions never go back, repeated requests get the same answer and change nothing, no answer has
 * damaged data, and damage is repaired within five minutes. In the end all nodes are ready and hold the same data.
 *
 * <p>Three {@link Workload}s run beside these clients: scans and counts ({@link Seats}), {@code WATCH} of missing keys
 * ({@link Vacancies}), and pipelines beside a watch, which must agree with real time ({@link Journal}).
 *
 * <p>With {@code -Dvarve.shards=true} there are five nodes. An operator enables, splits, merges and moves shards
 * and drains nodes, while the balancer runs with waits of seconds. The boundaries lie inside the groups of keys, and
 * the revision of a read must be in order only for its keys. Further clients span shards with {@link WriterLists},
 * which must be serializable, and with {@link Accounts}, which must keep their sum, also in {@link Restores}. Further
 * workloads have state that a merge must keep. In the end every job has ended, no prepared row stays, and the replicas
 * of each shard are equal. A run goes on until it has split, merged, moved, drained and spanned shards, without faults
 * once its time is over, and fails if it never does. Each third fault is {@linkplain JobAim aimed} at a step of a job.
 * A run of two minutes or more ends with a {@link Sleep}. An archiver runs too, and is also killed. The latest restored
 * moment must have the same strings as the cluster. A gap in the archive is no violation, but the report says how much
 * of the run can be restored.
 *
 * <p>After each fault, each set of keys must take a write again. A run fails if no call completes for a minute while
 * the cluster is sound.
 *
 * <p>A run prints its progress and its rate each minute, each finding at once, and in the end a verdict on each
 * {@link Check}. The faults end early if data are harmed, if the cluster does not recover, or if the run's directory
 * gets a file {@code stop}.
 *
 * <p>Maven's profile {@code chaos} takes {@code -Dminutes} (10), {@code -Dseed}, {@code -Dnodes} (3), {@code -Dclients}
 * (32), {@code -Dshards}, {@code -Dskew} for {@link SkewedClocks}, and {@code -Dfaults}, such as {@code
 * kill,kill-all,pause}; a wrong name prints all kinds. {@code -Dvarve.chaos.patience} sets the seconds in which the
 * cluster must recover (300). {@code -Dvarve.chaos.planted} plants bugs in a real cluster, all of which must be found.
 *
 * <p>The test draws {@code target/chaos/seed-N/timeline.html}. Beside it, {@code events.log} lists the faults.
 * A failed run keeps its history, logs and data there, and prints the command that checks the history again.
 */
@Tag("proof")
class ChaosTest {

    private static final int SECONDS = 30;
    private static final int SECONDS_WITH_SHARDS = 45;
    private static final int CLIENTS = 9;
    private static final int CLIENTS_WITH_SHARDS = 30;
    private static final Path PLACE = Path.of("target", "chaos");

    @Test
    void whatClientsSeeIsLinearizableWhateverHappensToTheNodes() throws Exception {
        String kept = System.getProperty("varve.chaos.history");
        if (kept != null) {
            Verdict verdict = LinearizabilityChecker.withDefaults().check(HistoryFile.read(Path.of(kept)));
            System.out.println(verdict);
            assertThat(verdict).isInstanceOf(Verdict.Linearizable.class);
            return;
        }
        long seed = Seeds.fresh();
        Integer minutes = Integer.getInteger("varve.chaos.minutes");
        boolean shards = Boolean.getBoolean("varve.shards");
        Duration length = minutes != null
                ? Duration.ofMinutes(minutes)
                : Duration.ofSeconds(shards ? SECONDS_WITH_SHARDS : SECONDS);
        List<String> names = IntStream.rangeClosed(1, Integer.getInteger("varve.chaos.nodes", shards ? 5 : 3))
                .mapToObj(number -> "n" + number)
                .toList();
        Path directory = PLACE.resolve("seed-" + seed).toAbsolutePath();
        MemberFaults.empty(directory);
        Files.createDirectories(directory);
        int clients = Integer.getInteger("varve.chaos.clients", shards ? CLIENTS_WITH_SHARDS : CLIENTS);
        String faults = System.getProperty("varve.chaos.faults", "");
        Set<String> kinds = faults.isEmpty() ? Set.of() : Set.of(faults.split(","));
        Chaos.Plan plan =
                new Chaos.Plan(names, clients, length, kinds, seed, shards, Boolean.getBoolean("varve.chaos.skew"));
        Chaos chaos = new Chaos(new StoreClient(), plan, directory);
        System.out.println(chaos.run());
        System.out.println("timeline: " + directory.resolve("timeline.html"));
        assertThat(chaos.findings())
                .as(
                        "The history, the logs and the data are in %s. Repeat the run with -Dvarve.seed=%d; judge the history again with%n"
                                + "  mvn -B -ntp -pl tests/system -am test -Dsurefire.failIfNoSpecifiedTests=false -Dtest=ChaosTest"
                                + " -Dvarve.chaos.history=%s",
                        directory, seed, chaos.history())
                .isEmpty();
        for (String node : names) {
            MemberFaults.empty(MemberFaults.data(directory, node));
        }
        MemberFaults.empty(directory.resolve("backup/repository"));
    }

    @ParameterizedTest
    @EnumSource
    @EnabledIfSystemProperty(named = "varve.chaos.planted", matches = ".*", disabledReason = "takes a minute")
    void aBugThatIsPlantedIsFound(SpoiltClient.Bug bug) throws Exception {
        Path directory = PLACE.resolve("planted-" + bug).toAbsolutePath();
        MemberFaults.empty(directory);
        Files.createDirectories(directory);
        Chaos chaos = new Chaos(
                new SpoiltClient(bug, new SplittableRandom(1)),
                new Chaos.Plan(ClusterProcesses.NAMES, CLIENTS, Duration.ofSeconds(90), Set.of(), 1, false, false),
                directory);
        System.out.println(bug + " planted: " + chaos.run());
        assertThat(chaos.findings()).isNotEmpty();
    }
}
