package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Revisions, conditions and pages. */
class KeyCallsTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final String FAILED =
            answer("412 x", "ETag: \"7-3\"\r\n", "{\"code\":\"precondition-failed\",\"title\":\"No\",\"condition\":1}");

    @Test
    void anEntryHasItsRevisionAndTheTimeThatItHasLeft() throws IOException {
        String found = answer("200 OK", "ETag: W/\"7-1\"\r\nVarve-Expires-In: 1500\r\n", "v");
        String missing = answer("404 x", "", "{\"code\":\"key-not-found\",\"title\":\"There is no such key\"}");
        try (ScriptedServer server = new ScriptedServer(found, missing);
                VarveClient client = VarveClient.connect(server.url())) {
            Entry entry = Objects.requireNonNull(client.getEntry(KEY));
            assertThat(entry.value()).isEqualTo(new byte[] {'v'});
            assertThat(entry.ttl()).isEqualTo(Duration.ofMillis(1500));
            assertThat(entry.revision()).isEqualTo("7-1");
            assertThat(client.getEntry(KEY)).isNull();
            assertThat(server.requests()).containsOnly("GET /v1/key?key=key HTTP/1.1\n");
        }
    }

    @Test
    void anUnchangedValueIsNotSentAgain() throws IOException {
        String unchanged = "HTTP/1.1 304 Not Modified\r\nETag: \"7-1\"\r\nConnection: close\r\n\r\n";
        try (ScriptedServer server = new ScriptedServer(unchanged, answer("200 OK", "ETag: \"7-2\"\r\n", "new"));
                VarveClient client = VarveClient.connect(server.url())) {
            Entry known = new Entry(KEY, new byte[] {'v'}, null, "7-1");
            assertThat(client.refresh(known)).isEqualTo(known);
            assertThat(client.refresh(known)).extracting(Entry::revision).isEqualTo("7-2");
            assertThat(server.headers("If-None-Match")).containsExactly("\"7-1\"", "\"7-1\"");
        }
    }

    @Test
    void writesReturnTheirRevisionAndFailIfTheirConditionDoes() throws IOException {
        String done = answer("204 No Content", "Varve-Revision: 7-4\r\n", "");
        try (ScriptedServer server = new ScriptedServer(done, done, done, FAILED, FAILED);
                VarveClient client = VarveClient.connect(server.url())) {
            assertThat(client.put(KEY, KEY, PutOptions.onlyIfAbsent())).isEqualTo("7-4");
            assertThat(client.put(KEY, KEY, PutOptions.onlyIfRevision("7-1").withTtl(Duration.ofSeconds(2))))
                    .isEqualTo("7-4");
            assertThat(client.delete(KEY, "7-1")).isEqualTo("7-4");
            assertThatThrownBy(() -> client.delete(KEY, "7-1"))
                    .isInstanceOfSatisfying(
                            ConditionFailedException.class,
                            e -> assertThat(e.revision()).isEqualTo("7-3"));
            assertThatThrownBy(() -> client.write(new WriteBatch().delete(KEY)))
                    .isInstanceOfSatisfying(
                            ConditionFailedException.class,
                            e -> assertThat(e.condition()).isEqualTo(1));
            assertThat(server.headers("If-None-Match")).containsExactly("*", "", "", "", "");
            assertThat(server.headers("If-Match")).containsExactly("", "\"7-1\"", "\"7-1\"", "\"7-1\"", "");
            assertThat(server.requests().subList(0, 3))
                    .containsExactly(
                            "PUT /v1/key?key=key HTTP/1.1\nkey",
                            "PUT /v1/key?key=key&ttl=2000ms HTTP/1.1\nkey",
                            "DELETE /v1/key?key=key HTTP/1.1\n");
        }
    }

    @Test
    void aPageSaysWhereTheNextOneBegins() throws IOException {
        String first = answer("200 OK", "", "{\"entries\":[{\"key\":\"p/b\",\"value\":\"1\"}],\"next\":\"p/b\"}");
        String last =
                answer("200 OK", "Varve-Revision: 7-9\r\n", "{\"entries\":[],\"next\":null,\"revision\":\"7-9\"}");
        try (ScriptedServer server = new ScriptedServer(first, last);
                VarveClient client = VarveClient.connect(server.url())) {
            RangeQuery range =
                    RangeQuery.prefix("p/".getBytes(UTF_8)).withLimit(1).withReverse();
            EntryPage page = client.list(range);
            assertThat(page.entries()).extracting(Entry::key).containsExactly("p/b".getBytes(UTF_8));
            assertThat(page.next()).isEqualTo("p/b".getBytes(UTF_8));
            page = client.list(range.withAfter(page.next()));
            assertThat(page.entries()).isEmpty();
            assertThat(page.next()).isNull();
            assertThat(page.revision()).isEqualTo("7-9");
            assertThat(server.requests())
                    .containsExactly(
                            "GET /v1/keys?prefix=p%2F&limit=1&reverse=true HTTP/1.1\n",
                            "GET /v1/keys?prefix=p%2F&after=p%2Fb&limit=1&reverse=true HTTP/1.1\n");
        }
    }

    @Test
    void aRangeOfAllKeysHasNoBounds() {
        assertThat(RangeQuery.prefix(new byte[0]).keysTarget()).hasToString("/v1/keys");
        assertThat(RangeQuery.between(new byte[] {'a'}, new byte[] {'b'}).keysTarget())
                .hasToString("/v1/keys?start=a&end=b%00");
    }

    @Test
    void rangesAreDeletedBetweenTheirBounds() throws IOException {
        String done = answer("204 No Content", "", "");
        try (ScriptedServer server = new ScriptedServer(done);
                VarveClient client = VarveClient.connect(server.url())) {
            client.deleteRange(new byte[] {'a'}, new byte[] {'b'});
            assertThat(server.requests()).isEqualTo(List.of("DELETE /v1/keys?start=a&end=b HTTP/1.1\n"));
            assertThatThrownBy(() -> client.deleteRange(new byte[0], KEY)).isInstanceOf(IllegalArgumentException.class);
        }
    }
}
