package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Period;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.Repository;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Runs with a backup a day and keeps 30 days, while the server and the command are killed and the node is replaced.
 * {@code -Dvarve.backup.days=365} runs a year.
 */
@Tag("proof")
class YearTest {

    private static final int DAYS = Integer.getInteger("varve.backup.days", 50);
    private static final Duration KEEP = Duration.ofDays(30);
    private static final int STEPS_A_DAY = 6;

    private final RandomGenerator random = Seeds.random(Seeds.first());
    private final AtomicInteger callsLeft = new AtomicInteger();

    @Test
    void theSizeStaysLevelAndEveryListedMomentRestores() throws IOException {
        try (Scene scene = new Scene(1)) {
            Node[] nodes = {scene.node, new Node("http://b", scene.server), new Node("http://c", scene.server)};
            Repository mortal = scene.repository.watchedBy(call -> {
                if (callsLeft.decrementAndGet() < 0) {
                    throw new Interleaving.Killed();
                }
            });
            scene.server.jump();
            scene.server.write(500);
            BackupRun run = scene.run(mortal, KEEP, nodes);
            List<Long> sizes = new ArrayList<>();
            for (int day = 1; day <= DAYS; day++) {
                if (day % 100 == 10) {
                    scene.server.replace();
                    scene.server.jump();
                }
                for (int step = 0; step < STEPS_A_DAY; step++) {
                    disturb(scene, nodes);
                    try {
                        Scene.step(run);
                    } catch (Interleaving.Killed e) {
                        run = scene.run(mortal, KEEP, nodes);
                    }
                    scene.clock.advance(Duration.ofDays(1).dividedBy(STEPS_A_DAY));
                }
                if (day > 33) {
                    sizes.add(scene.objects().values().stream()
                            .mapToLong(Long::longValue)
                            .sum());
                }
                if (day % 60 == 0 || day == DAYS) {
                    checkListedMoments(scene);
                }
            }
            // The size may fall by more: the files of a replaced store or a former leader expire together.
            for (int day = 1; day < sizes.size(); day++) {
                assertThat(sizes.get(day)).isLessThan(Collections.min(sizes.subList(0, day)) * 3 / 2);
            }
            assertThat(scene.repository.folders("log")).hasSize(1);
        }
    }

    private void disturb(Scene scene, Node[] nodes) {
        scene.server.write(5);
        if (random.nextInt(15) == 0) {
            scene.server.kill(Duration.ofSeconds(20));
            scene.server.jump();
            Node leader = nodes[random.nextInt(nodes.length)];
            Arrays.stream(nodes).forEach(node -> node.leads = node.equals(leader));
        }
        callsLeft.set(random.nextInt(5) == 0 ? random.nextInt(random.nextBoolean() ? 20 : 300) : Integer.MAX_VALUE);
    }

    /** Restores each backup, the ends of the period, and a random time after each backup. */
    private void checkListedMoments(Scene scene) throws IOException {
        assertThat(scene.verify().damage()).isEmpty();
        assertThat(scene.catalog().periods()).hasSize(1);
        Period period = scene.catalog().periods().getFirst();
        assertThat(period.from()).isBefore(scene.clock.instant().minus(KEEP));
        assertThat(period.backups()).hasSizeBetween(25, 34);
        for (Backup backup : period.backups()) {
            scene.assertRestores(backup);
            long revision = Math.min(backup.revision() + 1 + random.nextInt(30), period.lastRevision());
            scene.assertRestores(Times.earlier(scene.server.timeOf(revision).plusMillis(100), period.to()));
        }
        scene.assertRestores(period.from());
        scene.assertRestores(period.to());
    }
}
