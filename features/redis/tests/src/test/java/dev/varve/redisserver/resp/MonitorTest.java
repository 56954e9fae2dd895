package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MonitorTest extends WaitingFixture {

    private static RedisSocket listening(RedisSocket client) throws IOException {
        assertThat(client.call("MONITOR")).isEqualTo("+OK");
        return client;
    }

    /** Returns the next line from the database on, without the address. */
    private static String line(RedisSocket listener) throws IOException {
        String line = listener.reply();
        assertThat(line).matches("\\+\\d{10}\\.\\d{6} \\[\\d+ 127\\.0\\.0\\.1:\\d+] [ -~]+");
        return line.replaceFirst(".*?\\[(\\d+) .*?]", "$1").replace('"', '\'');
    }

    @Test
    void listenersOnAllLoopsSeeCommandsInOrderWithoutSecrets() throws Exception {
        List<RedisSocket> listeners = List.of(listening(connect()), listening(connect()));
        assertThat(line(listeners.getFirst())).isEqualTo("0 'MONITOR'");

        other.call("set", "k", "a\"\r\n\u001b\u00ff");
        for (String line : List.of(
                "AUTH ann secret",
                "HELLO 2 AUHT ann secret",
                "CONFIG SET requirepass secret",
                "ACL SETUSER ann >secret",
                "AUHT secret",
                "SELECT 3",
                "MULTI",
                "INCR n",
                "EXEC")) {
            call(other, line);
        }

        for (RedisSocket listener : listeners) {
            for (String wanted : List.of(
                    "0 'set' 'k' 'a\\'\\r\\n\\x1b\\xff'",
                    "0 'AUTH' '(redacted)' '(redacted)'",
                    "0 'HELLO' '2' '(redacted)' '(redacted)' '(redacted)'",
                    "0 'CONFIG' 'SET' '(redacted)' '(redacted)'",
                    "0 'ACL' 'SETUSER' '(redacted)' '(redacted)'",
                    "0 'SELECT' '3'",
                    "3 'MULTI'",
                    "3 'INCR' 'n'",
                    "3 'EXEC'")) {
                assertThat(line(listener)).isEqualTo(wanted);
            }
        }
    }

    @Test
    void aLongCommandIsCut() throws Exception {
        RedisSocket listener = listening(connect());

        other.call("MSET", "a", "v".repeat(1 << 20), "b", "2");

        assertThat(line(listener))
                .hasSizeLessThan(MonitorLine.LENGTH_MAX + 100)
                .matches(".*vvv... \\(\\d+ more bytes\\)' '... \\(2 more arguments\\)'");
    }

    @Test
    void resetEndsIt() throws Exception {
        RedisSocket listener = listening(connect());
        assertThat(call(listener, "CLIENT INFO")).contains(" flags=O ");

        assertThat(call(listener, "RESET")).isEqualTo("+RESET");
        call(other, "GET k");

        assertThat(call(listener, "CLIENT INFO")).contains(" flags=N ");
    }

    @Test
    void aListenerNeedsTheRightAdminForEachLine() throws Exception {
        assertThat(connectAs("watcher", "{'monitor':true},{'read':''}").call("MONITOR"))
                .startsWith("-NOPERM");
        RedisSocket listener = listening(connectAs("boss", "{'admin':true}"));

        grant("boss", "{'monitor':true}");
        call(other, "SET k hidden");

        assertThatThrownBy(listener::reply).isInstanceOf(IOException.class);
    }

    @Test
    @Tag("proof")
    void aListenerThatDoesNotReadIsDisconnectedAndDelaysNobody() throws Exception {
        listening(connect());
        String binary = "\0".repeat(MonitorLine.LENGTH_MAX / 4);

        until("the listener is gone", () -> {
            assertThat(other.callAll(Collections.nCopies(100, List.of("ECHO", binary))))
                    .allMatch(reply -> reply.text().endsWith(binary));
            return !call(other, "CLIENT LIST").contains(" flags=O ");
        });
    }
}
