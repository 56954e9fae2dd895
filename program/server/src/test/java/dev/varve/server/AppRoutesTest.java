package dev.varve.server;

import static dev.varve.server.SharedServer.assertProblem;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The {@link AppCases} on a single server, and what needs no further node. */
class AppRoutesTest extends AppCases {

    private static final String EVENTS = "Accept: text/event-stream\r\n";

    private VarveServer server;

    @BeforeAll
    void start(@TempDir Path directory) {
        server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build());
    }

    @AfterEach
    void checkAccounts() {
        Accounts.awaitEmpty(server);
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @Override
    InetSocketAddress node() {
        return server.httpAddress();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            /v1/read | {}
            /v1/read | {'keys':[]}
            /v1/read | {'keys':['']}
            /v1/read | {'keys':[1]}
            /v1/read | {'keys':'a'}
            /v1/read | {'keys':['a'],'keys64':['YQ==']}
            /v1/read | {'keys64':['~']}
            /v1/read | {'key':['a']}
            /v1/read | {'keys':['a']}{}
            /v1/read | {'keys':['a'
            /v1/read | {'ranges':['a']}
            /v1/read | {'ranges':[{'prefix':'a','end':'b'}]}
            /v1/read | {'ranges':[{'limit':0}]}
            /v1/read | {'ranges':[{'limit':1.5}]}
            /v1/read | {'ranges':[{'reverse':'true'}]}
            /v1/read | {'ranges':[{'keys_only':true}]}
            /v1/batch | {'if':[{'unchangedSince':'1-1'}]}
            /v1/batch | {'if':[{'key':'a','unchangedSince':'1'}]}
            /v1/batch | {'if':[{'key':'a','unchangedSince':'1-1','exists':true}]}
            /v1/batch | {'if':[{'key':'a','prefix':'a','unchangedSince':'1-1'}]}
            /v1/batch | {'if':[{'prefix':'a','end':'b','unchangedSince':'1-1'}]}
            /v1/batch | {'if':[{'prefix':'a','exists':true}]}
            /v1/batch | {'do':[{'expire':{'key':'a'}}]}
            /v1/batch | {'do':[{'expire':{'key':'a','ttl':'keep'}}]}
            /v1/batch | {'do':[{'increment':{'key':'a','ttl':'keep'}}]}
            /v1/batch | {'do':[{'put':{'key':'a','type':'set','items':['1'],'ttl':'keep'}}]}
            """)
    void anyOtherFormIs400(String path, String json) throws IOException {
        put("a");

        assertProblem(call("POST " + path, json), 400, "malformed-body");
        assertThat(entries()).isEqualTo("a=1");
    }

    private static String list(int count, IntFunction<String> element) {
        return IntStream.range(0, count).mapToObj(element).collect(joining(","));
    }

    @Test
    void eachLimitIsNamed() throws IOException {
        read("{'keys':[" + list(10_000, i -> "'key/" + i + "'") + "],'ranges':[" + list(1000, _ -> "{}") + "]}");

        assertThat(call("POST /v1/read", "{'keys':[" + list(10_001, i -> "'key/" + i + "'") + "]}")
                        .text())
                .contains("413", "10000 keys");
        assertThat(call("POST /v1/read", "{'ranges':[" + list(1001, _ -> "{}") + "]}")
                        .text())
                .contains("413", "1000 ranges");
        assertProblem(call("POST /v1/read", "{'keys':['" + "k".repeat(20_000) + "']}"), 413, "key-too-large");
        assertThat(call("POST /v1/batch", "{'if':[" + list(8193, _ -> "{'prefix':'a','unchangedSince':'1-1'}") + "]}")
                        .text())
                .contains("413", "8192 ranges");
        assertProblem(call("GET /v1/watch?key=a&prefix=a", ""), 400, "malformed-parameter");
    }

    @Test
    void anUploadKeepsTheExpiryToo() throws IOException {
        ok("PUT /v1/key?key=a&ttl=1h", "1");
        ok("PUT /v1/key?key=a&ttl=keep", "x".repeat(9 << 20));

        assertThat(text(read("{'keys':['a']}")).replace("x".repeat(9 << 20), "x"))
                .contains("'value':'x'", "'ttl':'3");
    }

    /** The files may be an old copy, or a power cut may have taken the write that a client has read. */
    @Test
    void aLostRevisionIsTooOldBeforeTheFirstWrite(@TempDir Path directory) throws IOException {
        ServerOptions options =
                ServerOptions.builder(directory).http("127.0.0.1", 0).build();
        VarveServer shared = server;
        try {
            String revision;
            try (VarveServer first = VarveServer.start(options)) {
                server = first;
                revision = put("a");
            }
            try (VarveServer second = VarveServer.start(options)) {
                server = second;
                assertThat(call("POST /v1/batch", checkBeyond(revision)).text()).contains("revision-too-old");
                assertThat(check("'key':'a'", revision).status()).isEqualTo(200);
            }
        } finally {
            server = shared;
        }
    }

    /** Measures how often writes elsewhere fail a condition. The manual has these figures. */
    @Test
    void writesElsewhereFailAConditionOnlyAfterManyDeletesUnderItsPrefix() throws IOException {
        put(IntStream.range(0, 100).mapToObj(i -> "tickets/" + i + "/state").toArray(String[]::new));
        String revision = read("{'keys':['tickets/0/state']}").header("varve-revision");

        writeElsewhere(10_000, i -> "tickets/" + i % 100 + "/other" + i);
        assertThat(failures(revision)).as("among the keys").containsExactly(0L, 0L, 0L);

        revision = read("{'keys':['tickets/0/state']}").header("varve-revision");
        writeElsewhere(100_000, i -> "sessions/" + Integer.toHexString(i * 0x9e3779b9));
        assertThat(failures(revision)).as("under another prefix").containsExactly(0L, 0L, 0L);

        revision = read("{'keys':['tickets/0/state']}").header("varve-revision");
        writeElsewhere(100_000, i -> "tickets/" + i % 100 + "/" + Integer.toHexString(i * 0x9e3779b9));
        assertThat(failures(revision).getFirst()).as("keys that exist").isZero();
        assertThat(text(check("'prefix':'tickets/7/a'", revision))).contains("'reason':'revision-too-old'");
    }

    /** Puts and deletes some keys. */
    private void writeElsewhere(int count, IntFunction<String> keys) {
        WriteBatch puts = new WriteBatch();
        WriteBatch deletes = new WriteBatch();
        IntStream.range(0, count).mapToObj(keys).map(key -> key.getBytes(UTF_8)).forEach(key -> {
            puts.put(key, new byte[1]);
            deletes.delete(key);
        });
        server.store().write(puts, Durability.MAJORITY);
        server.store().write(deletes, Durability.MAJORITY);
    }

    /** Returns how many of 100 conditions fail: on keys that exist, on missing ones, and on ranges. */
    private List<Long> failures(String revision) throws IOException {
        List<Long> counts = new ArrayList<>();
        for (String form : List.of("'key':'tickets/#/state'", "'key':'tickets/#/none'", "'prefix':'tickets/#/s'")) {
            long failed = 0;
            for (int i = 0; i < 100; i++) {
                failed += check(form.replace("#", "" + i), revision).status() == 200 ? 0 : 1;
            }
            counts.add(failed);
        }
        return counts;
    }

    @Test
    void anEventHasTheLineAsItsDataAndResumesByItsId() throws IOException {
        String start = put("b");
        String first;
        List<String> second;
        try (WatchClient live = new WatchClient(node(), "?key=a&heartbeat=1s", EVENTS)) {
            assertThat(live.header("content-type")).isEqualTo("text/event-stream");
            assertThat(event(live)).containsExactly("id: " + start, "data: {'revision':'" + start + "'}");
            assertThat(event(live)).containsExactly(":");
            first = put("a");
            assertThat(write(live))
                    .containsExactly(
                            "id: " + first,
                            "data: {'revision':'" + first + "','changes':[{'put':{'key':'a','value':'1'}}]}");
            String revision = change("{'put':{'key':'a','value':'" + "x\\n".repeat(20_000) + "'}}");
            second = write(live);
            assertThat(second).hasSize(2).startsWith("id: " + revision);
        }
        try (WatchClient resumed =
                new WatchClient(node(), "?key=a&after=" + start, EVENTS, "Last-Event-ID: " + first + "\r\n")) {
            assertThat(write(resumed)).isEqualTo(second);
        }
        assertProblem(call("GET /v1/watch", "", EVENTS, "Last-Event-ID: 1-1\r\n"), 410, "other-incarnation");
    }

    private static List<String> event(WatchClient watch) throws IOException {
        List<String> fields = new ArrayList<>();
        for (String line = watch.line(); line != null && !line.isEmpty(); line = watch.line()) {
            fields.add(line.replace('"', '\''));
        }
        return fields;
    }

    private static List<String> write(WatchClient watch) throws IOException {
        List<String> fields = event(watch);
        return fields.getLast().contains("changes") ? fields : write(watch);
    }

    @Test
    void aReaderReadsAndChecksOnlyItsOwnKeys() throws IOException {
        String revision = put("app/a", "other");
        ok("PUT /v1/users/reader", "{'rights':[{'read':'app/'}]}");
        String secret = text(ok("POST /v1/users/reader/secrets", "")).replaceAll(".*'secret':'([^']*)'.*", "$1");
        String reader = "Authorization: Bearer " + secret + "\r\n";
        String since = ",'unchangedSince':'" + revision + "'}";

        ok("POST /v1/read", "{'keys':['app/a'],'ranges':[{'prefix':'app/'}]}", reader);
        ok("POST /v1/batch", "{'if':[{'prefix':'app/'" + since + ",{'key':'app/a','value':'1'}]}", reader);
        for (Answer refused : List.of(
                call("POST /v1/read", "{'keys':['app/a','other']}", reader),
                call("POST /v1/read", "{'ranges':[{'prefix':'app/'},{'start':'app/','limit':1}]}", reader),
                call("POST /v1/batch", "{'if':[{'key':'other','exists':true}]}", reader),
                call("POST /v1/batch", "{'if':[{'start':'app/'" + since + "]}", reader),
                call("POST /v1/batch", "{'do':[{'expire':{'key':'app/a','ttl':'1ms'}}]}", reader),
                call(
                        "POST /v1/batch",
                        "{'do':[{'deleteRange':{'prefix':'app/'}},{'deleteRange':{'prefix':'app/'}}]}",
                        reader),
                call("GET /v1/watch?key=other", "", reader))) {
            assertProblem(refused, 403, "not-allowed");
        }
        assertThat(entries()).isEqualTo("app/a=1,other=1");
    }
}
