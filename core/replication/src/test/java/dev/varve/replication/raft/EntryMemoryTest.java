package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class EntryMemoryTest {

    private static final int MIB = 1 << 20;

    private final EntryMemory memory = new EntryMemory();
    private final EntryMemory.Part root = memory.join();

    private List<EntryMemory.Part> shards(int count) {
        return Stream.generate(memory::join).limit(count).toList();
    }

    @Test
    void aLoneReplicaHasEverything() {
        root.countUnapplied(() -> 100 * MIB);

        assertThat(root.saw(MIB)).isOne();
        assertThat(root.recentBytes(16 * MIB)).isEqualTo(16 * MIB);
        assertThat(root.exceeds(64 * MIB)).isFalse();
    }

    @Test
    void busyReplicasDivideTheRecentEntries() {
        List<EntryMemory.Part> shards = shards(64);
        shards.getFirst().saw(MIB);
        assertThat(shards.getFirst().recentBytes(16 * MIB)).isEqualTo(12 * MIB);

        for (EntryMemory.Part shard : shards) {
            shard.saw(MIB);
            assertThat(shards.stream()
                            .mapToLong(each -> each.recentBytes(16 * MIB))
                            .sum())
                    .isLessThanOrEqualTo(16 * MIB);
        }

        shards.subList(1, 32).forEach(EntryMemory.Part::close);
        for (int i = 0; i < EntryMemory.BUSY_LOOKS; i++) {
            shards.forEach(EntryMemory.Part::look);
            shards.getFirst().saw(MIB);
        }
        assertThat(shards.getFirst().recentBytes(16 * MIB)).isEqualTo(12 * MIB);
    }

    @Test
    void busyReplicasDivideTheMessagesInFlight() {
        List<EntryMemory.Part> shards = shards(16);
        List<Integer> limits = new ArrayList<>();
        MessagesInFlight messages = new MessagesInFlight(64, 1 << 30, root, limits::add);

        messages.saw(100);
        shards.subList(0, 7).forEach(shard -> shard.saw(MIB));
        messages.saw(100);

        assertThat(limits).containsExactly(64, 8);
    }

    @Test
    void aStalledReplicaLeavesTheOthersAFewEntries() {
        List<EntryMemory.Part> shards = shards(2);
        shards.getFirst().countUnapplied(() -> 60 * MIB);
        shards.getLast().countUnapplied(() -> 5 * MIB);
        root.countUnapplied(() -> 1000);

        assertThat(shards).allMatch(shard -> shard.exceeds(64 * MIB));
        assertThat(root.exceeds(64 * MIB)).isFalse();

        shards.getFirst().close();
        assertThat(shards.getLast().exceeds(64 * MIB)).isFalse();
    }
}
