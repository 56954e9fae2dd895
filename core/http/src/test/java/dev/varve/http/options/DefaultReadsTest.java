package dev.varve.http.options;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Consistency;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class DefaultReadsTest {

    @Test
    void readsUseTheLeaseOnlyWithTheOption() {
        ServerOptions.Builder options = ServerOptions.builder(Path.of("data"));
        assertThat(options.build().reads()).isEqualTo(Consistency.LINEARIZABLE);
        assertThat(options.readsByLease(true).build().reads()).isEqualTo(Consistency.LEASE);
    }
}
