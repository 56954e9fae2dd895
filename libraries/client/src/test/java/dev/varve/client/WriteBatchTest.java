package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.protocol.BatchJson;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class WriteBatchTest {

    private static final byte[] BINARY = {0, (byte) 0xFF};

    /** Notes what the server would do. */
    private static final class Received implements BatchJson.Sink {
        private final List<String> calls = new ArrayList<>();

        private void add(String name, Object... arguments) {
            StringBuilder call = new StringBuilder(name);
            for (Object each : arguments) {
                call.append(' ')
                        .append(each instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : each);
            }
            calls.add(call.toString());
        }

        @Override
        public void ifRevision(byte[] key, String revision) {
            add("ifRevision", key, revision);
        }

        @Override
        public void ifExists(byte[] key, boolean exists) {
            add("ifExists", key, exists);
        }

        @Override
        public void ifValue(byte[] key, byte[] value) {
            add("ifValue", key, value);
        }

        @Override
        public void put(byte[] key, byte[] value) {
            add("put", key, value);
        }

        @Override
        public void put(byte[] key, byte[] value, Duration timeToLive) {
            add("put", key, value, timeToLive);
        }

        @Override
        public void putPart(
                byte[] key, String type, long part, List<List<byte[]>> items, @Nullable Duration timeToLive) {
            add("putPart", key, type, part, String.valueOf(timeToLive));
            items.forEach(item -> add("item", item.toArray()));
        }

        @Override
        public void mergePart(
                byte[] key, String type, long part, List<List<byte[]>> items, @Nullable Duration timeToLive) {
            add("mergePart", key, type, part, String.valueOf(timeToLive));
            items.forEach(item -> add("item", item.toArray()));
        }

        @Override
        public void increment(byte[] key, long by) {
            add("increment", key, by);
        }

        @Override
        public void delete(byte[] key) {
            add("delete", key);
        }

        @Override
        public void deleteRange(byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end, boolean all) {
            String bounds = "";
            for (byte[] each : new byte[][] {prefix, start, end}) {
                bounds += each == null ? " -" : " " + HexFormat.of().formatHex(each);
            }
            add("deleteRange" + bounds, all);
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Test
    void theServerReadsAPartOfACollection() {
        List<List<byte[]>> items =
                List.of(List.of(new byte[] {'a'}), List.of(new byte[0], new byte[] {-1, 0}, new byte[] {'"', 1, 'b'}));
        Received received = new Received();
        BatchJson.parse(
                new WriteBatch()
                        .put(new CollectionPart(new byte[] {-2}, "stream", 3, items, Duration.ofSeconds(2)))
                        .json(),
                received);
        assertThat(received.calls).containsExactly("putPart fe stream 3 PT2S", "item 61", "item  ff00 220162");
    }

    @Test
    void theServerReadsAMerge() {
        CollectionPart part = new CollectionPart(bytes("k"), "set", 0, List.of(List.of(bytes("a"))), null);
        Received received = new Received();
        BatchJson.parse(new WriteBatch().merge(part).json(), received);
        assertThat(received.calls).containsExactly("mergePart 6b set 0 null", "item 61");
    }

    @Test
    void theServerReadsWhatWasAdded() {
        WriteBatch batch = new WriteBatch()
                .ifRevision(bytes("a"), "7-1")
                .ifPresent(bytes("b"))
                .ifAbsent(BINARY)
                .ifValue(bytes("c"), BINARY)
                .put(bytes("a"), bytes("\"1\""))
                .put(BINARY, new byte[0], Duration.ofSeconds(2))
                .delete(bytes("b"))
                .increment(bytes("n"), Long.MIN_VALUE)
                .deletePrefix(bytes("p/"))
                .deletePrefix(new byte[0])
                .deleteRange(bytes("x"), BINARY);
        Received received = new Received();
        BatchJson.parse(batch.json(), received);
        assertThat(received.calls)
                .containsExactly(
                        "ifRevision 61 7-1",
                        "ifExists 62 true",
                        "ifExists 00ff false",
                        "ifValue 63 00ff",
                        "put 61 223122",
                        "put 00ff  PT2S",
                        "delete 62",
                        "increment 6e -9223372036854775808",
                        "deleteRange 702f - - false",
                        "deleteRange - - - true",
                        "deleteRange - 78 00ff false");
    }

    /** The server limits the size of the JSON. */
    @Test
    void controlCharactersDoNotMakeTheBodySixTimesAsLong() {
        assertThat(new WriteBatch().put(bytes("a"), new byte[3_000]).json()).hasSizeLessThan(4_100);
    }

    @Test
    void anEmptyBatchOrAnEmptyKeyIsRefused() {
        assertThatThrownBy(() -> new WriteBatch().json()).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> new WriteBatch().delete(new byte[0])).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void theResultHasTheNewCounters() throws IOException {
        String done =
                answer("200 OK", "", "{\"revision\":\"7-5\",\"results\":[{},{\"value\":\"8\"},{\"value\":\"-1\"}]}");
        try (ScriptedServer server = new ScriptedServer(done, done);
                VarveClient client = VarveClient.connect(server.url())) {
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < 16; i++) {
                batch.increment(bytes("n" + i), 1);
            }
            assertThat(client.write(batch)).isEqualTo(new BatchResult("7-5", List.of(8L, -1L)));
            client.write(batch.increment(bytes("m"), 1));
            assertThat(server.names())
                    .as("more counters are not remembered")
                    .last()
                    .isEqualTo("");
            assertThat(server.names()).first().isNotEqualTo("");
        }
    }
}
