package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Replies in cases that the random comparisons with Redis do not reach. */
class EdgeRepliesTest extends WaitingFixture {

    private static final String[] CHANGES = {
        "CLIENT SETNAME changed", "CLIENT GETNAME", "CONFIG SET list-compress-depth 7", "SCRIPT FLUSH"
    };

    /** Runs a transaction that watches the key {@code k}, and returns the reply to its {@code EXEC}. */
    private String exec(RedisSocket client, String between, String... lines) throws IOException {
        call(client, "WATCH k");
        call(other, between);
        call(client, "MULTI");
        for (String line : lines) {
            assertThat(call(client, line)).isEqualTo("+QUEUED");
        }
        return call(client, "EXEC");
    }

    @Test
    void aTransactionChangesItsConnectionAndTheNodeOnlyIfItRuns() throws Exception {
        RedisSocket client = connect();
        String sha1 = other.call("SCRIPT", "LOAD", "return 1").split(" ", -1)[1];

        assertThat(exec(client, "SET k 1", CHANGES)).isEqualTo("*-1");
        assertThat(call(client, "CLIENT GETNAME")).isEqualTo("$-1");
        assertThat(call(client, "CONFIG GET list-compress-depth")).endsWith(" 0");

        assertThat(exec(client, "PING", CHANGES)).startsWith("*4 +OK changed +OK -ERR SCRIPT FLUSH cannot");
        assertThat(call(client, "CONFIG GET list-compress-depth")).endsWith(" 7");
        assertThat(call(client, "SCRIPT EXISTS " + sha1)).isEqualTo("*1 :1");
    }

    @Test
    void aWatchedTransactionHasItsEffectsAlsoWithoutAReply() throws Exception {
        RedisSocket client = connect();

        send(client, "CLIENT REPLY OFF", "WATCH k", "MULTI", "SELECT 3", "CLIENT SETNAME quiet", "EXEC");

        assertThat(call(client, "CLIENT REPLY ON")).isEqualTo("+OK");
        assertThat(call(client, "CLIENT INFO")).contains(" name=quiet ", " db=3 ");
    }

    @Test
    void groupsAndConsumersWithLongNamesComeInTheOrderOfTheirBytes() throws Exception {
        List<String> names =
                IntStream.range(0, 6).mapToObj(i -> "n".repeat(300) + i).toList();
        for (String name : names) {
            call(other, "XGROUP CREATE s " + name + " $ MKSTREAM");
            call(other, "XGROUP CREATECONSUMER s " + names.getFirst() + " " + name);
        }
        assertThat(call(other, "XINFO GROUPS s")).containsSubsequence(names);
        assertThat(call(other, "XINFO CONSUMERS s " + names.getFirst())).containsSubsequence(names);
    }

    @Test
    void aStatusOfAScriptKeepsAllBytesButLineEnds() throws Exception {
        assertThat(other.call("EVAL", "return {ok='a\\tb\\255\\r\\nc\\0d'}", "0"))
                .isEqualTo("+a\tb\u00ff  c");
    }

    @Test
    void theIdleTimeOfAKeyIsRefused() throws Exception {
        assertThat(call(other, "OBJECT IDLETIME k")).isEqualTo("$-1");
        call(other, "SET k 1");
        assertThat(call(other, "OBJECT IDLETIME k")).startsWith("-ERR").contains("idle time not tracked");
    }
}
