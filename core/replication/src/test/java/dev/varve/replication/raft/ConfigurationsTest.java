package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.RaftConfiguration;
import java.util.List;
import org.junit.jupiter.api.Test;

class ConfigurationsTest {

    /** A node that restarts from such a checkpoint must still ask both majorities. */
    @Test
    void aSnapshotKeepsBothGroupsOfAJointConsensus() {
        RaftConfiguration joint =
                new RaftConfiguration(List.of("a:1", "c:3"), List.of("a:1", "b:2"), List.of("d:4"), List.of("e:5"));

        assertThat(Configurations.of(Configurations.snapshotMeta(joint, 7, 2))).isEqualTo(joint);
    }
}
