package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.Locale;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** What errors tell a client is true, and what they advise works. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class AdviceTest extends WaitingFixture {

    @Test
    void eachAdvisedHelpNamesAllSubcommands() throws Exception {
        for (RespCommand command : CommandTable.all()) {
            String name = command.name().toUpperCase(Locale.ROOT);
            if (!command.subcommands().isEmpty()) {
                assertThat(call(other, name + " nonsense")).endsWith("Try " + name + " HELP.");
                assertThat(call(other, name + " help"))
                        .startsWith("*")
                        .contains(command.subcommands().keySet().stream()
                                .filter(subcommand -> !subcommand.equals("help"))
                                .map(subcommand -> subcommand.toUpperCase(Locale.ROOT))
                                .toList());
            }
        }
    }

    @Test
    void aTransactionGetsHelpToo() throws Exception {
        call(other, "MULTI");
        call(other, "CLIENT HELP");
        call(other, "CONFIG HELP");
        assertThat(call(other, "EXEC")).contains("SETNAME", "RESETSTAT");
    }

    @Test
    void onlyARefusedWriteSaysThatNothingWasChanged() throws Exception {
        RedisSocket reader = connectAs("reader", "{'read':'own/'}");
        for (String read : new String[] {
            "GET k", "HGETALL k", "WATCH k", "XREAD BLOCK 1 STREAMS k $", "EVAL_RO return(1) 1 k", "SLOWLOG LEN"
        }) {
            assertThat(call(reader, read)).startsWith("-NOPERM").doesNotContainIgnoringCase("nothing was");
        }
        assertThat(call(reader, "SET k v")).endsWith("nothing was written");
    }

    @Test
    void aReadingScriptBeyondItsLimitDoesNotSayThatNothingWasWritten() throws Exception {
        call(other, "CONFIG SET lua-time-limit 1");
        try {
            assertThat(other.call("EVAL_RO", "while true do end", "0"))
                    .startsWith("-")
                    .doesNotContain("nothing was");
        } finally {
            call(other, "CONFIG SET lua-time-limit 5000");
        }
    }

    @Test
    void theSameErrorOfHttpMentionsChangesOnlyToAWrite() throws Exception {
        call(other, "HSET hash field value");
        assertThat(refusal("GET", "/v1/key?key=hash")).contains("or replace the key.\"");
        assertThat(refusal("POST", "/v1/increment?key=hash")).contains("or replace the key; nothing was changed.\"");
    }

    private String refusal(String method, String target) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target);
        try (HttpClient client = HttpClient.newHttpClient()) {
            HttpRequest request = HttpRequest.newBuilder(uri)
                    .method(method, BodyPublishers.noBody())
                    .build();
            return client.send(request, BodyHandlers.ofString()).body();
        }
    }
}
