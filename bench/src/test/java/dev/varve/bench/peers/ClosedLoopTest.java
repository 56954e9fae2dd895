package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.Failure;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ClosedLoopTest {

    @Test
    void repliesEndWithTheirLastByteHoweverTheyAreCut() {
        byte[] replies =
                "+OK 12\r\n:-5\r\n$-1\r\n*-1\r\n*0\r\n*2\r\n*1\r\n$0\r\n\r\n$4\r\n-\r\n*\r\n".getBytes(ISO_8859_1);
        for (int cut = 1; cut < replies.length; cut++) {
            ReplyCounter counter = new ReplyCounter();
            counter.expect(6);

            assertThat(counter.take(replies, cut)).as("after %d bytes", cut).isFalse();
            assertThat(counter.take(Arrays.copyOfRange(replies, cut, replies.length), replies.length - cut))
                    .isTrue();
        }
    }

    @Test
    void theServerGetsAsManyRequestsAsAreReportedAndAnErrorEndsTheRun(@TempDir Path directory) throws IOException {
        try (VarveServer server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build())) {
            int port = Objects.requireNonNull(server.respAddress()).getPort();

            Map<String, Double> figures = new ClosedLoop(List.of("RPUSH", "list", "#"), 4, 1).run(port, 3, 100, 600);
            var _ = new ClosedLoop(List.of("SET", "k:#", "1"), 16, 12).run(port, 2, 800, 600);

            assertThat(figures).containsEntry(ClosedLoop.REQUESTS, 100.0);
            assertThat(RespConnection.ask(port, "LLEN", "list")).isEqualTo(":100");
            assertThat(RespConnection.ask(port, "DBSIZE")).isEqualTo(":13");
            assertThat(RespConnection.ask(port, "EXISTS", "k:" + RedisFill.digits(11)))
                    .isEqualTo(":1");

            ClosedLoop confirmed = new ClosedLoop(
                    List.of("INCR", "a"), List.of(List.of("RPUSH", "ends", "x")), 4, 1, number -> number);
            assertThat(confirmed.run(port, 1, 20, 600)).containsEntry(ClosedLoop.REQUESTS, 20.0);
            assertThat(RespConnection.ask(port, "LLEN", "ends")).isEqualTo(":5");
            assertThatThrownBy(() -> new ClosedLoop(List.of("INCR", "list"), 1, 1).run(port, 1, 1, 600))
                    .isInstanceOf(Failure.class)
                    .hasMessageStartingWith("A server answered -WRONGTYPE");
        }
    }
}
