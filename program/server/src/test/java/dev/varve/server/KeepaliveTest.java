package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

/** The system probes a silent client as soon as Redis does. Linux shows the timer of each socket. */
@EnabledOnOs(OS.LINUX)
class KeepaliveTest {

    private static final String KEEPALIVE_TIMER = "02:";

    @Test
    void bothPortsProbeASilentClientAfterFiveMinutes(@TempDir Path directory) throws IOException {
        try (VarveServer server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build())) {
            for (InetSocketAddress port : List.of(Objects.requireNonNull(server.respAddress()), server.httpAddress())) {
                try (Socket client = new Socket(port.getAddress(), port.getPort())) {
                    // The timer begins with the system's default, and each option sets it again.
                    HttpCluster.until(
                            "the first probe is due within 300 s",
                            () -> secondsUntilProbe(client).orElse(Long.MAX_VALUE) <= 300);
                    assertThat(secondsUntilProbe(client).orElseThrow()).isPositive();
                }
            }
        }
    }

    /** Reads the timer of the server's side of a connection, which counts hundredths of a second. */
    private static OptionalLong secondsUntilProbe(Socket client) {
        return Stream.of("tcp", "tcp6")
                .map(name -> Path.of("/proc/self/net", name))
                .filter(Files::exists)
                .flatMap(KeepaliveTest::lines)
                .map(line -> line.strip().split(" +", -1))
                .filter(fields -> fields[1].endsWith(":%04X".formatted(client.getPort()))
                        && fields[2].endsWith(":%04X".formatted(client.getLocalPort()))
                        && fields[5].startsWith(KEEPALIVE_TIMER))
                .mapToLong(fields -> Long.parseLong(fields[5].substring(KEEPALIVE_TIMER.length()), 16) / 100)
                .findFirst();
    }

    private static Stream<String> lines(Path file) {
        try {
            return Files.readAllLines(file).stream();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
