package dev.varve.sharding.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RestoredReplicasTest {

    @Test
    void aNodeNamesItsClockIfThatIsFarFromTheTimeOfTheCluster() {
        long hour = TimeUnit.HOURS.toMicros(1);

        assertThat(RestoredReplicas.clockWarning(3, hour)).contains("clock of this machine is 3600 s ahead", "shard 3");
        assertThat(RestoredReplicas.clockWarning(3, -hour)).contains("3600 s behind");
        assertThat(RestoredReplicas.clockWarning(3, TimeUnit.SECONDS.toMicros(2)))
                .isNull();
    }
}
