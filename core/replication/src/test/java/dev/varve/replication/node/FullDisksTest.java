package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Command;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.DurableEntries;
import dev.varve.storage.log.Log;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("proof")
class FullDisksTest {

    /** Whether a command was committed; false if a disk is too full for it. */
    private static boolean write(ServedStore node, Command command) throws Exception {
        try {
            InProcessCluster.write(node, command);
            return true;
        } catch (ExecutionException e) {
            if (e.getCause() instanceof StoreException failure && failure.kind() == Kind.DISK_FULL) {
                return false;
            }
            throw e;
        }
    }

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    /** Puts a value that cannot be compressed. */
    private static boolean put(ServedStore node, int i) throws Exception {
        byte[] value = new byte[64 << 10];
        new Random(i).nextBytes(value);
        return write(node, Commands.put(key(i), value));
    }

    private static String trouble(InProcessCluster cluster, String of, String seenBy) {
        return cluster.node(seenBy).view().members().stream()
                .filter(member -> member.name().equals(of))
                .findFirst()
                .orElseThrow()
                .trouble();
    }

    @Test
    void whileTwoDisksOfThreeAreFullPutsAreRefusedAtOnceAndDeletesGoOn() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            assertThat(put(cluster.node(leader), 0)).isTrue();
            List<String> full = InProcessCluster.NAMES.stream()
                    .filter(name -> !name.equals(leader))
                    .toList();
            for (String name : full) {
                cluster.setFull(name, true);
            }
            for (String name : InProcessCluster.NAMES) {
                InProcessCluster.until(name + " says who is full", () -> {
                    String why = cluster.node(name).unready();
                    return why != null && why.contains(String.join(", ", full));
                });
            }
            assertThat(trouble(cluster, full.getFirst(), leader)).contains("full");
            assertThat(trouble(cluster, leader, leader)).isEmpty();

            // The leader looks twice a second.
            for (int i = 0; write(cluster.node(leader), Commands.put(key(1), new byte[1])); i++) {
                assertThat(i).as("small puts until they are refused").isLessThan(10_000);
            }
            for (int i = 0; i < 50; i++) {
                assertThat(put(cluster.node(full.getFirst()), i)).isFalse();
                assertThat(write(cluster.node(full.getLast()), Commands.delete(key(i))))
                        .isTrue();
            }
            assertThat(cluster.awaitLeader(null))
                    .as("nothing is gained by another one")
                    .isEqualTo(leader);
        }
    }

    private static void ask(ServedStore node, long index) throws IOException {
        DurableEntries entries = node.replica().store().state().durableEntries();
        node.replica()
                .store()
                .state()
                .log()
                .archives()
                .asked("backup", Objects.requireNonNull(entries.mark(index)), entries.lastIndex());
    }

    @Test
    void smallDisksKeepTheEntriesOfAnArchiverUntilItHasThem() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.onDisksOf(32 << 20)) {
            String leader = cluster.awaitLeader(null);
            assertThat(put(cluster.node(leader), 0)).isTrue();
            Log log = cluster.node(leader).replica().store().state().log();
            Log ofFollower = cluster.node(cluster.other(leader))
                    .replica()
                    .store()
                    .state()
                    .log();
            long archived = cluster.node(leader)
                    .replica()
                    .store()
                    .state()
                    .durableEntries()
                    .lastIndex();
            ask(cluster.node(leader), archived);
            ofFollower.archives().expect();
            for (int i = 0; i < 60; i++) {
                assertThat(put(cluster.node(leader), i)).isTrue();
            }
            for (Log each : List.of(log, ofFollower)) {
                InProcessCluster.until(
                        "Raft has dropped entries",
                        () -> each.archives().delaysTruncation() || each.firstIndex() > archived + 1);
                assertThat(each.firstIndex()).isLessThanOrEqualTo(archived + 1);
            }

            long last = cluster.node(leader)
                    .replica()
                    .store()
                    .state()
                    .durableEntries()
                    .lastIndex();
            ask(cluster.node(leader), archived);
            ask(cluster.node(leader), last);
            InProcessCluster.until("the log is truncated", () -> log.firstIndex() > archived + 30);
        }
    }

    @Test
    void deletesGiveSpaceBackOnSmallDisksThoughNobodyWritesMore() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.onDisksOf(32 << 20)) {
            ServedStore node = cluster.node(cluster.awaitLeader(null));
            int stored = 0;
            while (put(node, stored)) {
                stored++;
            }
            assertThat(stored).as("values of 64 KiB").isBetween(100, 400);
            for (int i = 0; i < stored; i++) {
                assertThat(write(node, Commands.delete(key(i))))
                        .as("delete %d", i)
                        .isTrue();
            }
            for (String name : InProcessCluster.NAMES) {
                InProcessCluster.until(
                        name + " has space again",
                        () -> cluster.node(name).replica().store().logRoom() > 16 << 20);
            }
            for (String name : InProcessCluster.NAMES) { // Whichever of them leads now.
                InProcessCluster.until(
                        name + " reports no full disk", () -> cluster.node(name).unready() == null);
            }
            assertThat(put(node, 0)).isTrue();
        }
    }
}
