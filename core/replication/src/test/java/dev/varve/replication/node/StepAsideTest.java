package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.replication.Loggers;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.storage.Durability;
import dev.varve.testkit.CallKind;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** When {@link ServedStore#stepAside} returns, the node follows another leader, if one can be elected. */
@Tag("proof")
class StepAsideTest {

    private static final byte[] KEY = "k".getBytes(UTF_8);

    @Test
    void aLeaderThatStepsAsideIsFollowedByAnotherAndForwardsToIt() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            cluster.node(leader).stepAside();
            assertThat(cluster.node(leader).view().leader()).isNotNull().isNotEqualTo(leader);
            assertThat(InProcessCluster.write(cluster.node(leader), Commands.put(KEY, new byte[1])))
                    .isPositive();
        }
    }

    @Test
    void aLeaderThatStepsAsideWaitsForAnElectionThatTakesLong() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            for (String name : InProcessCluster.NAMES) {
                AtomicBoolean slow = new AtomicBoolean(!name.equals(leader));
                cluster.disk(name).watch(call -> {
                    if (call.kind() == CallKind.SYNC
                            && call.path().toString().contains("vote")
                            && slow.compareAndSet(true, false)) {
                        LockSupport.parkNanos(
                                TimeUnit.MILLISECONDS.toNanos(5L * ClusterOptions.ELECTION_MILLIS_DEFAULT / 2));
                    }
                });
            }
            cluster.node(leader).stepAside();
            assertThat(cluster.node(leader).view().leader()).isNotNull().isNotEqualTo(leader);
        }
    }

    @Test
    void theLastNodeTransfersNothing() throws Exception {
        Logger logger = Loggers.of(ReplicatedStore.class);
        Level level = logger.getLevel();
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            ClusterNode last = cluster.node(leader);
            for (String name : InProcessCluster.NAMES) {
                if (!name.equals(leader)) {
                    cluster.stop(name);
                }
            }
            InProcessCluster.until(
                    "both connections are lost",
                    () -> last.view().members().stream()
                                    .filter(member -> !member.reachable()
                                            && !member.trouble().isEmpty())
                                    .count()
                            == 2);
            logger.setLevel(Level.WARN);
            logger.addAppender(log);
            last.stepAside();
        } finally {
            logger.detachAppender(log);
            logger.setLevel(level);
        }
        assertThat(log.list).map(ILoggingEvent::getFormattedMessage).noneMatch(line -> line.contains("transfer"));
    }

    /** JRaft tells this node late that it no longer leads, because a callback of a write takes long. */
    @Test
    void aLeaderThatHasJustLostLeadershipWaitsForItsSuccessor() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String next = cluster.other(leader);
            CountDownLatch applied = new CountDownLatch(1);
            CountDownLatch told = new CountDownLatch(1);
            long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
            cluster.node(leader)
                    .replica()
                    .submit(Commands.put(KEY, new byte[1]), Durability.MAJORITY, deadline, answered -> {
                        switch (answered) {
                            case Outcome.Committed _ -> {
                                applied.countDown();
                                try {
                                    told.await();
                                } catch (InterruptedException e) {
                                    Thread.currentThread().interrupt();
                                }
                            }
                            case Outcome.ConditionFailed _ -> {}
                            case Outcome.Failed _ -> {}
                        }
                    });
            assertThat(applied.await(60, TimeUnit.SECONDS)).isTrue();
            cluster.node(leader).change(MemberChange.TRANSFER, next, Sender.ANONYMOUS, deadline, trouble -> {});
            InProcessCluster.until(
                    "the successor leads",
                    () -> next.equals(cluster.node(next).view().leader()));

            CompletableFuture.delayedExecutor(300, TimeUnit.MILLISECONDS).execute(told::countDown);
            cluster.node(leader).stepAside();
            assertThat(cluster.node(leader).view().leader()).isEqualTo(next);
        }
    }
}
