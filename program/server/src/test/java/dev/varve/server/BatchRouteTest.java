package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import dev.varve.storage.KeyRange;
import java.io.IOException;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The route {@code POST /v1/batch}, against a real server. */
class BatchRouteTest extends SharedServer {

    private static final int MIB = 1 << 20;

    @BeforeEach
    void empty() {
        server.store().deleteRange(KeyRange.all());
    }

    private Answer batch(String json, String... headers) throws IOException {
        byte[] body = json.getBytes(UTF_8);
        String all = String.join("", headers) + "Content-Length: " + body.length + "\r\n";
        return client.send(head("POST /v1/batch", all)).send(body).answer();
    }

    private Answer put(String key, String value) throws IOException {
        return client.exchange(head("PUT /v1/key?key=" + key, "Content-Length: " + value.length() + "\r\n") + value);
    }

    private String entries() throws IOException {
        return client.exchange(head("GET /v1/keys"))
                .text()
                .replaceAll("^\\{\"entries\":\\[|],\"next\":.*\n$", "")
                .replaceAll("\\{\"key\":\"([^\"]*)\",\"value\":\"([^\"]*)\"}", "$1=$2");
    }

    @Test
    void allOperationsTakeEffectUnderOneRevision() throws IOException {
        put("b", "1");
        put("tmp/1", "1");
        put("tmp/2", "1");
        long before = server.store().revision();
        Answer answer = batch("""
                {"if": [{"key": "b", "exists": true}],
                 "do": [{"put": {"key": "a", "value": "ä"}}, {"delete": {"key": "b"}}, {"delete": {"key": "none"}},
                        {"deleteRange": {"prefix": "tmp/"}}, {"put": {"key64": "Yw", "value64": "eA=="}}]}""");
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        assertThat(answer.header("content-type")).isEqualTo("application/json");
        String revision = answer.header("varve-revision");
        assertThat(revision).endsWith("-" + (before + 1));
        assertThat(answer.text()).isEqualTo("{\"revision\":\"" + revision + "\",\"results\":[{},{},{},{},{}]}\n");
        assertThat(server.store().revision()).isEqualTo(before + 1);
        assertThat(new String(entries().getBytes(java.nio.charset.StandardCharsets.ISO_8859_1), UTF_8))
                .isEqualTo("a=ä,c=x");
    }

    @Test
    void countersAndDeadlinesArePartOfABatch() throws IOException {
        put("n", "7");
        String json = "{\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"1\",\"ttl\":\"30s\"}},"
                + "{\"increment\":{\"key\":\"n\"}},{\"delete\":{\"key\":\"b\"}},"
                + "{\"increment\":{\"key\":\"m\",\"by\":\"-9223372036854775808\"}},"
                + "{\"increment\":{\"key\":\"o\",\"by\":-2}}]}";
        Answer answer = batch(json, "Idempotency-Key: counters\r\n");
        assertThat(answer.text())
                .endsWith("\"results\":[{},{\"value\":\"8\"},{},{\"value\":\"-9223372036854775808\"},"
                        + "{\"value\":\"-2\"}]}\n");
        assertThat(batch(json, "Idempotency-Key: counters\r\n").text()).isEqualTo(answer.text());
        assertThat(client.exchange(head("GET /v1/key?key=a")).header("varve-expires-in"))
                .isNotEmpty();

        assertProblem(
                batch("{\"do\":[{\"increment\":{\"key\":\"m\",\"by\":-1}},{\"delete\":{\"key\":\"n\"}}]}"),
                409,
                "out-of-range");
        assertThat(client.exchange(head("GET /v1/key?key=n")).text()).isEqualTo("8");
        StringBuilder many = new StringBuilder("{\"do\":[{\"increment\":{\"key\":\"0\"}}");
        for (int i = 1; i <= 16; i++) {
            many.append(",{\"increment\":{\"key\":\"").append(i).append("\"}}");
        }
        assertProblem(batch(many + "]}", "Idempotency-Key: many\r\n"), 400, "invalid-argument");
        assertThat(batch(many + "]}").status()).isEqualTo(200);
    }

    // ---- Conditions ----

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{'key':'a','exists':true} | true",
                "{'key':'a','exists':false} | false",
                "{'key':'x','exists':false} | true",
                "{'key':'x','exists':true} | false",
                "{'key':'a','value':'1'} | true",
                "{'key64':'YQ','value64':'MQ=='} | true",
                "{'key':'a','value':'2'} | false",
                "{'key':'x','value':''} | false",
                "{'key':'a','revision':'REVISION'} | true",
                "{'key':'b','revision':'REVISION'} | false",
                "{'key':'x','revision':'REVISION'} | false",
                "{'key':'a','revision':'1-1'} | false"
            })
    void aBatchIsMadeOnlyIfItsConditionsHold(String condition, boolean holds) throws IOException {
        String revision = put("a", "1").header("varve-revision");
        put("b", "1");
        String json = "{'if':[{'key':'a','exists':true}," + condition + "],'do':[{'put':{'key':'c','value':'1'}}]}";
        Answer answer = batch(json.replace("REVISION", revision).replace('\'', '"'));
        if (holds) {
            assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        } else {
            assertProblem(answer, 412, "precondition-failed");
            assertThat(answer.text()).contains("\"status\":412,\"condition\":1,");
        }
        assertThat(entries()).isEqualTo(holds ? "a=1,b=1,c=1" : "a=1,b=1");
    }

    @Test
    void aRefusalNamesTheFirstConditionAndTheRevisionOfItsKey() throws IOException {
        Answer stored = put("a", "1");
        String json = "{\"if\":[{\"key\":\"x\",\"exists\":false},{\"key\":\"a\",\"exists\":false},"
                + "{\"key\":\"y\",\"exists\":true}],\"do\":[{\"delete\":{\"key\":\"a\"}}]}";
        String name = "Idempotency-Key: refused-batch\r\n";
        Answer refused = batch(json, name);
        assertProblem(refused, 412, "precondition-failed");
        assertThat(refused.text()).contains("\"condition\":1,");
        assertThat(refused.header("etag")).isEqualTo(stored.header("etag"));
        put("a", "2");
        assertThat(batch(json, name).header("etag")).isEqualTo(stored.header("etag"));
        assertThat(batch(json, name).text()).isEqualTo(refused.text());
        refused = batch("{\"if\":[{\"key\":\"x\",\"exists\":true}],\"do\":[{\"delete\":{\"key\":\"a\"}}]}");
        assertThat(refused.text()).contains("\"condition\":0,");
        assertThat(refused.headers()).doesNotContainKey("etag");
        assertProblem(client.exchange(head("POST /v1/batch", "If-Match: *\r\n")), 400, "malformed-request");
    }

    @Test
    void aRepetitionGetsTheFirstAnswer() throws IOException {
        String json = "{\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"1\"}},{\"delete\":{\"key\":\"b\"}}]}";
        Answer first = batch(json, "Idempotency-Key: batch-v1\r\n");
        put("a", "2");
        assertThat(batch(json, "Idempotency-Key: batch-v1\r\n").text()).isEqualTo(first.text());
        assertThat(entries()).isEqualTo("a=2");
    }

    // ---- Forms ----

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "[]",
                "{}",
                "{'do':[]}",
                "{'do':{}}",
                "{'if':[]}",
                "{'do':[{}]}",
                "{'do':['put']}",
                "{'do':[{'put':'a'}]}",
                "{'do':[{'put':{'key':'a'}}]}",
                "{'do':[{'put':{'value':'a'}}]}",
                "{'do':[{'put':{'key':'','value':'a'}}]}",
                "{'do':[{'put':{'key':'a','value':1}}]}",
                "{'do':[{'put':{'key':'a','value':null}}]}",
                "{'do':[{'put':{'key':'a','value':'1','tll':'30s'}}]}",
                "{'do':[{'put':{'key':'a','value':'1','ttl':'30'}}]}",
                "{'do':[{'put':{'key':'a','value':'1','ttl':30}}]}",
                "{'do':[{'increment':{'by':1}}]}",
                "{'do':[{'increment':{'key':'a','by':1.5}}]}",
                "{'do':[{'increment':{'key':'a','by':'x'}}]}",
                "{'do':[{'increment':{'key':'a','by':9223372036854775808}}]}",
                "{'do':[{'increment':{'key':'a','by':true}}]}",
                "{'do':[{'put':{'key':'a','value':'1','value64':'MQ'}}]}",
                "{'do':[{'put':{'key':'a','value':'1','value':'1'}}]}",
                "{'do':[{'put':{'key':'a','value64':'~'}}]}",
                "{'do':[{'put':{'key':'a','value':'\\ud800'}}]}",
                "{'do':[{'put':{'key':'a','value':'1'},'delete':{'key':'b'}}]}",
                "{'do':[{'set':{'key':'a','value':'1'}}]}",
                "{'do':[{'delete':{'key':'a','value':'1'}}]}",
                "{'do':[{'delete':{'key':'a'}}],'else':[]}",
                "{'do':[{'delete':{'key':'a'}}],'do':[{'delete':{'key':'b'}}]}",
                "{'do':[{'delete':{'key':'a'}}]}{}",
                "{'do':[{'delete':{'key':'a'}}]",
                "{'do':[{'deleteRange':{'prefix':'a','start':'a'}}]}",
                "{'do':[{'deleteRange':{'prefix':'a','all':'true'}}]}",
                "{'if':[{'key':'a'}],'do':[{'delete':{'key':'a'}}]}",
                "{'if':[{'exists':true}],'do':[{'delete':{'key':'a'}}]}",
                "{'if':[{'key':'a','exists':'true'}],'do':[{'delete':{'key':'a'}}]}",
                "{'if':[{'key':'a','exists':true,'value':'1'}],'do':[{'delete':{'key':'a'}}]}",
                "{'if':[{'key':'a','revision':7}],'do':[{'delete':{'key':'a'}}]}",
                "{'if':[{'key':'a','revision':'7'}],'do':[{'delete':{'key':'a'}}]}",
                "{'if':[{'key':'a','revision64':'7'}],'do':[{'delete':{'key':'a'}}]}"
            })
    void anyOtherFormIs400(String json) throws IOException {
        put("a", "1");
        assertProblem(batch(json.replace('\'', '"')), 400, "malformed-body");
        assertThat(entries()).isEqualTo("a=1");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{'deleteRange':{}} | unbounded",
                "{'deleteRange':{'prefix':''}} | unbounded",
                "{'deleteRange':{'start':'a'}} | unbounded",
                "{'deleteRange':{'start':'a','end':''}} | unbounded",
                "{'deleteRange':{'start':'','end':'a'}} | unbounded",
                "{'deleteRange':{'end':'b','all':false}} | unbounded"
            })
    void aBatchWithoutBoundsIs400(String operations, String code) throws IOException {
        put("a", "1");
        assertProblem(batch("{\"do\":[" + operations.replace('\'', '"') + "]}"), 400, code);
        assertThat(entries()).isEqualTo("a=1");
    }

    @Test
    void neighboursAreNoRepetition() throws IOException {
        put("b", "1");
        assertThat(batch("{'do':[{'deleteRange':{'start':'b','end':'c'}},{'put':{'key':'c','value':'1'}},"
                                        .replace('\'', '"')
                                + "{'deleteRange':{'start':'d','all':true}},{'delete':{'key':'a'}}]}"
                                        .replace('\'', '"'))
                        .status())
                .isEqualTo(200);
        assertThat(entries()).isEqualTo("c=1");
    }

    // ---- Sizes ----

    @Test
    void sizesAreThoseOfTheDecodedBytes() throws IOException {
        String large = "A".repeat(4 * MIB); // 3 MiB, once decoded
        String two = "{\"put\":{\"key\":\"1\",\"value64\":\"" + large + "\"}},{\"put\":{\"key\":\"2\",\"value64\":\""
                + large + "\"}}";
        assertThat(batch("{\"do\":[" + two + "]}").status()).isEqualTo(200);
        Answer refused = batch("{\"do\":[" + two + ",{\"put\":{\"key\":\"3\",\"value64\":\"" + large + "\"}}]}");
        assertProblem(refused, 413, "batch-too-large");
        assertThat(refused.text()).contains("--max-batch-bytes", "" + 8 * MIB);
        refused = batch("{\"do\":[{\"delete\":{\"key\":\"" + "k".repeat(4097) + "\"}}]}");
        assertProblem(refused, 413, "key-too-large");
        assertThat(refused.text()).contains("--max-key-bytes");
        refused = batch("{\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"" + "v".repeat(8 * MIB + 1) + "\"}}]}");
        assertProblem(refused, 413, "value-too-large");
        refused = client.exchange(head("POST /v1/batch", "Content-Length: " + (32 * MIB + 1) + "\r\n"));
        assertProblem(refused, 413, "batch-too-large");
        assertThat(refused.text()).contains("--max-batch-bytes, which allows 4 times");
    }

    @Test
    @Tag("proof")
    void theNumberOfOperationsHasNoLimit() throws IOException {
        StringBuilder json = new StringBuilder("{\"do\":[");
        for (int i = 0; i < 400_000; i++) {
            json.append(i == 0 ? "" : ",")
                    .append("{\"put\":{\"key\":\"")
                    .append(i)
                    .append("\",\"value\":\"\"}}");
        }
        Answer answer = batch(json.append("]}").toString());
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        assertThat(answer.text()).endsWith(",{},{}]}\n");
        assertThat(client.exchange(head("GET /v1/keys?count_only=true")).text()).isEqualTo("{\"count\":400000}\n");
    }

    @Test
    void thereCanBe65535Conditions() throws IOException {
        String condition = ",{\"key\":\"a\",\"exists\":false}";
        String operations = "],\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"1\"}}]}";
        String most = "{\"if\":[" + condition.substring(1) + condition.repeat(65_534);
        assertProblem(batch(most + condition + operations), 400, "malformed-body");
        assertThat(batch(most + operations).status()).isEqualTo(200);
    }
}
