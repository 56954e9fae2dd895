package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.SimulatedCluster.DATA;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.rpc.Tasks;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.CorruptionException;
import dev.varve.testkit.CallKind;
import java.io.IOException;
import java.util.Objects;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("proof")
class DamagedCatalogueTest {

    @Test
    void aRequestForAJobIsToldOfTheDamage() throws IOException {
        try (SimulatedCluster cluster = new SimulatedCluster(3).begin()) {
            cluster.enable();
            for (String node : cluster.names) {
                Tasks.await(
                        Objects.requireNonNull(ShardHost.of(cluster.node(node)).replica(0))::flush);
                cluster.disk(node)
                        .faults()
                        .failFrom(
                                call -> Set.of(CallKind.READ, CallKind.READ_RESIDENT)
                                                .contains(call.kind())
                                        && DATA.equals(call.path().getParent()),
                                1,
                                () -> new CorruptionException("a.table", 64, "a checksum does not match"));
            }

            StoreException[] failure = new StoreException[1];
            cluster.until("the leader cannot read the catalogue", () -> {
                failure[0] = cluster.admin("a")
                        .keep("k".getBytes(UTF_8), SYSTEM, soon())
                        .handle((_, thrown) -> thrown == null ? null : Tasks.reason(thrown))
                        .join();
                return String.valueOf(failure[0]).contains("cannot read the catalogue");
            });
            assertThat(failure[0].kind()).isEqualTo(StoreException.Kind.CORRUPTION);
        }
    }
}
