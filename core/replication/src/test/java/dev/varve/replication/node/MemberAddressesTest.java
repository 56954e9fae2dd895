package dev.varve.replication.node;

import static dev.varve.replication.node.MembersTest.change;
import static dev.varve.replication.node.MembersTest.put;
import static dev.varve.replication.node.MembersTest.seen;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.replication.Loggers;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.MemberAddresses;
import dev.varve.replication.reconfiguration.MemberChange;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Nodes that were told of some of the others only. */
@Tag("proof")
class MemberAddressesTest {

    private static void awaitMember(InProcessCluster cluster, String node) {
        InProcessCluster.until(node + " is a member, and ready", () -> {
            ClusterView.MemberView view = seen(cluster.node(node), node);
            return cluster.node(node).unready() == null && view != null && view.voter();
        });
    }

    private static void lead(InProcessCluster cluster, String node) throws Exception {
        String leader = cluster.awaitLeader(null);
        if (!leader.equals(node)) {
            assertThat(change(cluster.node(leader), MemberChange.TRANSFER, node))
                    .isEmpty();
            assertThat(cluster.awaitLeader(leader)).isEqualTo(node);
        }
    }

    private static void awaitWrite(InProcessCluster cluster, String by, String on) throws Exception {
        long revision = put(cluster.node(by), "k", "through " + by);
        InProcessCluster.until(
                on + " has what was written through " + by,
                () -> cluster.node(on).replica().store().revision() >= revision);
    }

    private static boolean readsAddresses(StackWalker.StackFrame frame) {
        return frame.getClassName().equals(MemberAddresses.class.getName())
                && frame.getMethodName().equals("look");
    }

    @Test
    void aFlushThatGetsNoThreadIsRepeatedWithoutAWarning() throws Exception {
        Logger logger = Loggers.of(MemberAddresses.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        AtomicInteger rejected = new AtomicInteger();
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            cluster.beforeTask = () -> {
                if (StackWalker.getInstance().walk(frames -> frames.anyMatch(MemberAddressesTest::readsAddresses))) {
                    rejected.incrementAndGet();
                    throw new RejectedExecutionException("the pool has ended");
                }
            };
            assertThat(change(cluster.node(leader), MemberChange.ADD, "n4")).isEmpty();
            cluster.startStranger("n4", leader);
            InProcessCluster.until("the nodes try again and again", () -> rejected.get() > 30);
        } finally {
            logger.detachAppender(log);
        }
        assertThat(log.list)
                .noneMatch(event -> event.getLevel().equals(Level.WARN)
                        && event.getFormattedMessage().contains("the pool has ended"));
    }

    @Test
    void anyMemberCanLeadWhoeverWasToldOfIt() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            cluster.awaitLeader(null);
            for (String added : new String[] {"n4", "n5"}) {
                assertThat(change(cluster.node("n1"), MemberChange.ADD, added)).isEmpty();
                cluster.startStranger(added, "n1");
                awaitMember(cluster, added);
            }
            lead(cluster, "n5");
            awaitWrite(cluster, "n4", "n4");
            awaitWrite(cluster, "n2", "n4");

            // It was told of n1, which does not lead, and n5 was not told of it.
            cluster.stop("n2");
            cluster.wipe("n2");
            cluster.start("n2");
            awaitMember(cluster, "n2");

            // What they know of each other outlasts them, and the node through which they came.
            cluster.stop("n4");
            cluster.stop("n5");
            cluster.stop("n1");
            cluster.startUnready("n4");
            cluster.startUnready("n5");
            lead(cluster, "n4");
            awaitWrite(cluster, "n5", "n5");
        }
    }

    @Test
    void aNodeThatMovesIsFoundByAll() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            lead(cluster, "n1");
            cluster.stop("n2");
            cluster.move("n2");
            cluster.start("n2");
            awaitWrite(cluster, "n1", "n2");
            lead(cluster, "n3");
            awaitWrite(cluster, "n3", "n2");
        }
    }

    @Test
    void aSecondProcessUnderTheNameOfAMemberIsToldWhereThatOneIs() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            lead(cluster, "n1");
            try (ClusterNode second = cluster.startNamesake("n2")) {
                InProcessCluster.until("it says so", () -> {
                    String words = second.unready();
                    return words != null && words.contains("node 'n2' runs already, at localhost:");
                });
                awaitWrite(cluster, "n1", "n2");
                assertThat(seen(cluster.node("n1"), "n2")).matches(view -> view.voter() && view.reachable());
                assertThat(second.unready()).contains("--node-id");
            }
        }
    }
}
