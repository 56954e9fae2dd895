package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The output of {@code varve watch} is enough to keep a copy, whatever the servers do. */
@Timeout(60)
class WatchCommandTest {

    private static final String ENTRIES = """
            {"changes":[{"deleteRange":{"start":"a/","end":"a0"}}]}
            {"changes":[{"put":{"key":"a/x","value":"1"}}]}
            {"revision":"7-1"}
            """;
    private static final String PUT =
            "{\"revision\":\"7-2\",\"changes\":[{\"put\":{\"key\":\"a/y\",\"value\":\"2\"}}]}\n";
    private static final String DELETE = "{\"revision\":\"7-5\",\"changes\":[{\"delete\":{\"key\":\"a/y\"}}]}\n";
    private static final String NOT_ALLOWED = "{\"end\":{\"code\":\"not-allowed\"}}\n";

    private final Shell shell = new Shell();

    @Test
    void itContinuesOnOtherServersAndListsAllEntriesAgainIfNoneHasTheChanges() throws IOException {
        try (FakeServer first = new FakeServer();
                FakeServer second = new FakeServer()) {
            for (FakeServer server : new FakeServer[] {first, second}) {
                server.entries.put("a/x".getBytes(UTF_8), "1".getBytes(UTF_8));
                server.entries.put("b".getBytes(UTF_8), "1".getBytes(UTF_8));
            }
            first.watches.add("\n" + PUT + "{\"end\":{\"code\":\"shutting-down\"}}\n");
            second.watches.add(DELETE + "{\"end\":{\"code\":\"compacted\",\"oldest\":\"7-9\"}}\n");
            first.watches.add("compacted");
            second.watches.add(PUT + NOT_ALLOWED);

            int exit = shell.run("watch", "--url", first.url() + "," + second.url(), "--prefix", "a/");

            assertThat(exit).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("All entries follow again", "may no longer read these keys");
            assertThat(shell.out()).isEqualTo(ENTRIES + PUT + DELETE + ENTRIES + PUT);
            assertThat(first.watchQueries)
                    .containsExactly(
                            "prefix=a%2F&after=7-1&heartbeat=10000ms&types=true&large=auto",
                            "prefix=a%2F&after=7-5&heartbeat=10000ms&types=true&large=auto");
            assertThat(second.watchQueries)
                    .containsExactly(
                            "prefix=a%2F&after=7-2&heartbeat=10000ms&types=true&large=auto",
                            "prefix=a%2F&after=7-1&heartbeat=10000ms&types=true&large=auto");
        }
    }

    @Test
    void itLeavesAServerThatHasNoLeader() throws IOException {
        try (FakeServer first = new FakeServer();
                FakeServer second = new FakeServer()) {
            first.watches.add(PUT + "{\"end\":{\"code\":\"no-leader\"}}\n");
            second.watches.add(DELETE + NOT_ALLOWED);

            shell.run("watch", "--url", first.url() + "," + second.url(), "--after", "7-1");

            assertThat(shell.out()).isEqualTo(PUT + DELETE);
            assertThat(shell.err()).contains("has no leader");
        }
    }

    /** The probe takes 7 seconds to fail. A shorter timeout would also apply to the server that answers. */
    @Test
    @Tag("proof")
    void itLeavesAServerThatHangs() throws IOException {
        try (ServerSocket hanging = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                FakeServer server = new FakeServer()) {
            server.watches.add(PUT + DELETE + NOT_ALLOWED);
            String urls = "http://127.0.0.1:" + hanging.getLocalPort() + "," + server.url();

            shell.run("watch", "--url", urls, "--after", "7-1");

            assertThat(shell.out()).isEqualTo(PUT + DELETE);
        }
    }

    @Test
    void itFailsAfterItsTimeoutIfTheOnlyServerHangs() throws IOException {
        try (ServerSocket hanging = new ServerSocket(0, 50, InetAddress.getLoopbackAddress())) {
            String url = "http://127.0.0.1:" + hanging.getLocalPort();

            assertThat(shell.run("watch", "--url", url, "--after", "7-1", "--timeout", "200ms"))
                    .isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).containsAnyOf("within 200 ms", "No server answers");
        }
    }

    @Test
    void itStartsAtAPositionOrNowAndFailsWithoutAServer() throws IOException {
        FakeServer server = new FakeServer();
        try (server) {
            server.watches.add(DELETE + NOT_ALLOWED);
            server.watches.add(PUT + NOT_ALLOWED);
            shell.run("watch", "--url", server.url(), "--after", "7-3");
            assertThat(shell.out()).isEqualTo(DELETE);
            shell.run("watch", "--url", server.url(), "--after", "now");
            assertThat(shell.out()).isEqualTo(PUT);
            assertThat(server.watchQueries)
                    .containsExactly(
                            "after=7-3&heartbeat=10000ms&types=true&large=auto",
                            "heartbeat=10000ms&types=true&large=auto");
        }
        assertThat(shell.run("watch", "--url", server.url())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("No server answers");
    }
}
