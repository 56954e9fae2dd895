package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.replication.Loggers;
import dev.varve.replication.raft.Transfers.Transfer;
import dev.varve.testkit.Eventually;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class SteppingDownTest {

    @Test
    @Tag("proof")
    void aLeaderLogsWhyItStepsDown() throws Exception {
        Logger logger = Loggers.of(ReplicaStateMachine.class);
        Level level = logger.getLevel();
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.list = new CopyOnWriteArrayList<>();
        log.start();
        logger.setLevel(Level.WARN);
        logger.addAppender(log);
        try (Cluster cluster = new Cluster("stepping-down", Cluster.CALM_MILLIS)) {
            cluster.allowCuts();
            cluster.found();
            cluster.cutOff(cluster.leader());
            Eventually.until(
                    "the cause is logged",
                    () -> log.list.stream()
                            .map(ILoggingEvent::getFormattedMessage)
                            .anyMatch(
                                    "this node stops leading, because a majority of the voters has not answered in time"
                                            ::equals));
        } finally {
            logger.detachAppender(log);
            logger.setLevel(level);
        }
    }

    @Test
    void eachOutcomeBelongsToItsOwnTransferAlsoIfTheNextOneHasBegun() {
        Transfers transfers = new Transfers();
        Transfer first = new Transfer("b", "first");
        Transfer refused = new Transfer("c", "refused");
        Transfer second = new Transfer(null, "second");
        transfers.begins(first);
        transfers.begins(refused);
        transfers.refused(refused);
        transfers.begins(second);

        assertThat(transfers.ended()).as("the election before").isNull();
        transfers.stopped();
        assertThat(transfers.ended()).isEqualTo(first);
        transfers.stopped();
        assertThat(transfers.ended()).isEqualTo(second);
        transfers.stopped();
        assertThat(transfers.ended()).as("a lost majority").isNull();

        assertThat(first.hasSucceeded("a", "b")).isTrue();
        assertThat(first.hasSucceeded("a", "c")).isFalse();
        assertThat(second.hasSucceeded("a", "c")).isTrue();
        assertThat(second.hasSucceeded("a", "a")).isFalse();
    }
}
