package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Consistency;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class DefaultReadsTest {

    @Test
    void readsUseTheLeaseOnlyWithTheOptionAndItsLevel() {
        ServerOptions.Builder options = ServerOptions.builder(Path.of("data"));
        assertThat(options.build().readsAt(9)).isEqualTo(Consistency.LINEARIZABLE);
        assertThat(options.readsByLease(true).build().readsAt(8)).isEqualTo(Consistency.LINEARIZABLE);
        assertThat(options.build().readsAt(9)).isEqualTo(Consistency.LEASE);
    }
}
