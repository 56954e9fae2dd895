package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A server that the launcher starts without options stays well within a container of 256 MiB. */
@Tag("proof")
class SmallContainerTest {

    private static final String LAUNCHER = Program.launcher();
    private static final long LIMIT_MEBIBYTES = 256;
    private static final long MARGIN_MEBIBYTES = 40;

    /** The loads after that of 100 KiB add a full cache and the buffers of large requests. */
    private static final long LATER_MARGIN_MEBIBYTES = 20;

    private static final long SAMPLE_MILLIS = 20;

    @TempDir
    private Path directory;

    @Test
    void aServerWithoutOptionsLeavesAMarginUnderLoad() throws Exception {
        try (ControlGroup group = ControlGroup.withMemory(LIMIT_MEBIBYTES << 20)) {
            ClusterProcesses.Starter.of(Path.of(LAUNCHER)); // The build would not fit into the group.
            try (ServerProcess server = new ServerProcess(directory, arguments -> group.inside(varve(arguments)))) {
                server.start();
                long margin = MARGIN_MEBIBYTES;
                for (String size : List.of("4KiB", "100KiB", "250", "1MiB")) {
                    long peak = peakUnderLoad(group, server, size) >> 20;
                    System.out.println("values of " + size + ": at most " + peak + " MiB of anonymous memory");

                    assertThat(server.isAlive()).as(server::log).isTrue();
                    assertThat(peak).as("MiB with values of " + size).isLessThan(LIMIT_MEBIBYTES - margin);
                    if (size.equals("100KiB")) {
                        margin = LATER_MARGIN_MEBIBYTES;
                    }
                }
                try (VarveClient client = server.client()) {
                    assertThat(ToolClient.of(client).page("/readyz").status()).isEqualTo(200);
                    assertThat(server.metric(client, "varve_revision")).isGreaterThan(1_000);
                }
            }
        }
    }

    /** Lets 64 clients put and get values, and returns the highest sample of the group's anonymous memory. */
    private long peakUnderLoad(ControlGroup group, ServerProcess server, String valueSize)
            throws IOException, InterruptedException {
        String arguments = "bench mixed --skip-load --gets=50 --clients=64 --keys=50000 --warm-up=1ms --duration=10s"
                + " --value-size=" + valueSize + " --url=" + server.url();
        Process load = Program.start(varve(List.of(arguments.split(" ", -1))), directory.resolve("load.log"));
        try {
            long peak = 0;
            long samplesLeft = TimeUnit.SECONDS.toMillis(Program.PATIENCE_SECONDS) / SAMPLE_MILLIS;
            while (!load.waitFor(SAMPLE_MILLIS, TimeUnit.MILLISECONDS)) {
                assertThat(samplesLeft--).as("the load ends").isPositive();
                peak = Math.max(peak, group.anonymousBytes());
            }
            return peak;
        } finally {
            load.destroyForcibly();
        }
    }

    private static List<String> varve(List<String> arguments) {
        return Stream.concat(Stream.of(LAUNCHER), arguments.stream()).toList();
    }
}
