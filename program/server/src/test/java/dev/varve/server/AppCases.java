package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/**
 * What transactions of applications need of HTTP, on any kind of store. With shards, the boundaries lie at {@code m}
 * and at {@code m/5}. JSON is written with single quotation marks here.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(180)
abstract class AppCases {

    private static final Pattern VALUE = Pattern.compile("\"value\":\"(-?\\d+)\"");

    /** Returns the node for the next request. */
    abstract InetSocketAddress node();

    @BeforeEach
    void empty() throws IOException {
        assertThat(call("DELETE /v1/keys?all=true", "").status()).isEqualTo(204);
    }

    Answer call(String line, String json, String... headers) throws IOException {
        byte[] body = json.replace('\'', '"').getBytes(UTF_8);
        try (RawClient client = new RawClient(node())) {
            return client.send(head(line, String.join("", headers) + "Content-Length: " + body.length + "\r\n"))
                    .send(body)
                    .answer();
        }
    }

    Answer ok(String line, String json, String... headers) throws IOException {
        Answer answer = call(line, json, headers);
        assertThat(answer.status()).as(answer.text()).isBetween(200, 204);
        return answer;
    }

    /** Makes some changes, and returns their revision. */
    String change(String changes) throws IOException {
        return ok("POST /v1/batch", "{'do':[" + changes + "]}").header("varve-revision");
    }

    /** Gives each key the value 1. */
    String put(String... keys) throws IOException {
        return change(List.of(keys).stream()
                .map(key -> "{'put':{'key':'" + key + "','value':'1'}}")
                .collect(joining(",")));
    }

    Answer read(String json) throws IOException {
        return ok("POST /v1/read", json);
    }

    /** Returns the body without line ends. */
    static String text(Answer answer) {
        return answer.text().replace('"', '\'').replace("\n", "");
    }

    /** Returns all entries as {@code key=value}, with a star if the key expires. */
    String entries() throws IOException {
        return text(ok("GET /v1/keys", ""))
                .replaceAll("^\\{'entries':\\[|],'next':.*$", "")
                .replaceAll(",'ttl':'\\d+ms'}", "}*")
                .replaceAll("\\{'key':'([^']*)','value':'([^']*)'}", "$1=$2");
    }

    /** Tests a condition alone. */
    Answer check(String keys, String revision) throws IOException {
        return call("POST /v1/batch", "{'if':[{" + keys + ",'unchangedSince':'" + revision + "'}]}");
    }

    /** Returns a batch that checks a key since a revision somewhat above the given one. */
    static String checkBeyond(String revision) {
        int number = revision.indexOf('-') + 1;
        return "{\"if\":[{\"key\":\"a\",\"unchangedSince\":\"" + revision.substring(0, number)
                + (Long.parseLong(revision.substring(number)) + 1000) + "\"}]}";
    }

    @Test
    void aReadHasItsKeysAndRangesInTheOrderAsked() throws IOException {
        String written = put("a", "m/1", "m/7", "m/8", "z");

        Answer answer = read("""
                {'keys':['z','none','a','z'],
                 'ranges':[{'prefix':'m/','limit':2,'reverse':true},{'start':'b','end':'c'},
                           {'prefix':'m/','after':'m/1','keysOnly':true}]}""");

        String expected = """
                {'entries':[{'key':'z','value':'1','revision':'W'},null,{'key':'a','value':'1','revision':'W'},\
                {'key':'z','value':'1','revision':'W'}],'ranges':[{'entries':[{'key':'m/8','value':'1','revision':'W'},\
                {'key':'m/7','value':'1','revision':'W'}],'next':'m/7'},{'entries':[],'next':null,'revision':'R'},\
                {'entries':[{'key':'m/7','revision':'W'},{'key':'m/8','revision':'W'}],'next':null,'revision':'R'}],\
                'revision':'R'}""";
        assertThat(text(answer))
                .isEqualTo(expected.replace("W", written).replace("R", answer.header("varve-revision")));
        assertThat(text(ok("GET /v1/keys?prefix=m&limit=1&revisions=true", "")))
                .isEqualTo("{'entries':[{'key':'m/1','value':'1','revision':'" + written + "'}],'next':'m/1'}");
    }

    @Test
    void keysAloneHaveTheSameFormHoweverTheyAreRead() throws IOException {
        String large = "x".repeat(600_000);
        String written = change("{'put':{'key64':'Yf8=','value64':'/w==','ttl':'1h'}},{'put':{'key':'b','value':'"
                + large + "'}},{'put':{'key':'c','type':'list','items':['1','2']}},{'put':{'key':'z','value':''}}");
        String first = "{'key64':'Yf8=','value64':'/w==','revision':'W','ttl':'T'},null";

        for (List<String> further : List.of(
                List.of("", ""),
                List.of(",'Yg=='", ",{'key':'b','value':'large','revision':'W'}"),
                List.of(",'Yw=='", ",{'key':'c','type':'list','size':2,'revision':'W'}"),
                List.of(",'eg=='", ",{'key':'z','value':'','revision':'W'}"))) {
            for (String consistency : List.of("linearizable", "stale", "lease", "linearizable")) {
                Answer answer = ok(
                        "POST /v1/read?consistency=" + consistency,
                        "{'keys64':['Yf8=','YQ=='" + further.getFirst() + "]}",
                        "Varve-Min-Revision: " + written + "\r\n");

                assertThat(text(answer).replace(large, "large").replaceAll("3[0-9]{6}ms", "T"))
                        .isEqualTo("{'entries':[" + (first + further.getLast()).replace("'W'", "'" + written + "'")
                                + "],'ranges':[],'revision':'" + answer.header("varve-revision") + "'}");
            }
        }
    }

    @Test
    void aReadTakesThousandsOfKeys() throws IOException {
        List<String> keys = IntStream.range(0, 3000)
                .mapToObj(i -> (i % 2 == 0 ? "a/" : "m/") + i)
                .toList();
        put(keys.stream().filter(key -> !key.endsWith("0")).toArray(String[]::new));

        for (List<String> asked :
                List.of(keys, keys.stream().filter(key -> key.startsWith("a")).toList())) {
            String answer = text(read(asked.stream().collect(joining("','", "{'keys':['", "']}"))));

            assertThat(answer.replaceAll("\\{'key':'([^']*)'[^}]*}", "$1"))
                    .startsWith(asked.stream()
                            .map(key -> key.endsWith("0") ? "null" : key)
                            .collect(joining(",", "{'entries':[", "]")));
        }
    }

    /** A range makes the read stream its keys. They are read ahead in windows, apart from long values. */
    @Test
    void streamedKeysOfAllLengthsKeepTheirPlaces() throws IOException {
        List<String> keys = IntStream.range(0, 150)
                .mapToObj(i -> List.of("a/", "m/", "z/").get(i % 3) + i)
                .toList();
        List<String> entries = new ArrayList<>();
        List<String> puts = new ArrayList<>();
        for (int i = 0; i < keys.size(); i++) {
            String entry = "{'key':'" + keys.get(i) + "','value':'" + "v".repeat(i * 37 % 50 * 100) + "'";
            entries.add(i % 7 == 0 ? "null" : entry + ",'revision':'W'}");
            puts.add(i % 7 == 0 ? "{'delete':{'key':'" + keys.get(i) + "'}}" : "{'put':" + entry + "}}");
        }
        String written = change(String.join(",", puts));

        String answer =
                text(read(keys.stream().collect(joining("','", "{'ranges':[{'prefix':'n'}],'keys':['", "']}"))));

        assertThat(answer.replace(written, "W")).startsWith("{'entries':[" + String.join(",", entries) + "],");
    }

    @Test
    void aConditionFailsAfterAChangeOfWhatWasRead() throws IOException {
        List<String> conditions = List.of("'key':'a'", "'key':'z'", "'prefix':'m/'", "'start':'m/2','end':'m/8'");
        // The change, and the indexes of the conditions that it fails.
        for (List<String> step : List.of(
                List.of("{'put':{'key':'b','value':'1'}},{'delete':{'key':'n'}}", ""),
                List.of("{'put':{'key':'a','value':'1'}}", "0"),
                List.of("{'expire':{'key':'a','ttl':'1h'}}", "0"),
                List.of("{'put':{'key':'z','value':'1'}},{'delete':{'key':'z'}}", "1"),
                List.of("{'put':{'key':'m/8','value':'1'}}", "2"),
                List.of("{'put':{'key':'m/7','value':'1'}}", "23"),
                List.of("{'delete':{'key':'m/7'}}", "23"),
                List.of("{'deleteRange':{'start':'a','end':'m/2'}}", "02"))) {
            put("a", "m/1");
            String revision =
                    read("{'keys':['a','z'],'ranges':[{'prefix':'m/'}]}").header("varve-revision");
            change(step.getFirst());

            for (int i = 0; i < conditions.size(); i++) {
                Answer answer = check(conditions.get(i), revision);
                assertThat(answer.status())
                        .as("%s, %s: %s", step, conditions.get(i), answer.text())
                        .isEqualTo(step.getLast().contains("" + i) ? 412 : 200);
                assertThat(answer.text()).doesNotContain("reason");
            }
        }
    }

    @Test
    void aConditionCoversAllKeysOrALaterPage() throws IOException {
        put("a", "m/1", "z");
        put("m/7");
        String page = read("{'ranges':[{'after':'a','limit':2}]}").header("varve-revision");
        String all = read("{'ranges':[{}]}").header("varve-revision");
        assertThat(check("'prefix':''", all).status()).isEqualTo(200);

        put("z");
        assertThat(check("'prefix':''", all).status()).isEqualTo(412);
        assertThat(check("'start':'b','end':'m/8'", page).status()).isEqualTo(200);

        put("m/2");
        assertThat(check("'start':'b','end':'m/8'", page).status()).isEqualTo(412);
    }

    @Test
    void aKeyThatHasExpiredHasChanged() throws IOException {
        String revision = change("{'put':{'key':'m/7','value':'1','ttl':'1ms'}}");
        while (text(read("{'keys':['m/7']}")).contains("value")) {
            Thread.onSpinWait();
        }

        assertThat(check("'key':'m/7'", revision).status()).isEqualTo(412);
        assertThat(check("'prefix':'m'", revision).status()).isEqualTo(412);
    }

    @Test
    void aRevisionOfAnotherStoreIsTooOldAlsoWhenTheBatchIsRepeated() throws IOException {
        String batch = "{'if':[{'key':'a','exists':false},{'key':'z','unchangedSince':'1-999999999999999999'}],"
                + "'do':[{'put':{'key':'a','value':'1'}}]}";

        for (int i = 0; i < 2; i++) {
            Answer answer = call("POST /v1/batch", batch, "Idempotency-Key: too-old\r\n");
            assertThat(text(answer)).contains("'status':412", "'condition':1", "'reason':'revision-too-old'");
            assertThat(answer.headers()).doesNotContainKey("etag");
        }
    }

    @Test
    void aConditionTakesAnETagAsItCame() throws IOException {
        put("a");
        String tag = ok("GET /v1/key?key=a", "").header("etag").replace("\"", "\\\"");

        assertThat(check("'key':'a'", tag).status()).isEqualTo(200);
        ok("POST /v1/batch", "{'if':[{'key':'a','revision':'W/" + tag + "'}],'do':[{'delete':{'key':'a'}}]}");
        assertThat(entries()).isEmpty();
    }

    @Test
    void aBatchWithOnlyConditionsWritesNotEvenItsName() throws IOException {
        String batch = "{'if':[{'key':'a','exists':false},{'key':'z','exists':true}]}";
        String name = "Idempotency-Key: only-conditions\r\n";

        assertThat(text(call("POST /v1/batch", batch, name))).contains("'condition':1");
        put("z");
        Answer answer = ok("POST /v1/batch", batch, name);

        assertThat(text(answer)).isEqualTo("{'results':[]}");
        assertThat(answer.headers()).doesNotContainKey("varve-revision");
    }

    @Test
    void changesOfOneKeyApplyInTheirOrder() throws IOException {
        put("a", "m/1", "m/7", "z");
        String batch = """
                {'do':[{'increment':{'key':'a'}},{'delete':{'key':'a'}},{'increment':{'key':'a','by':5}},
                       {'put':{'key':'m/2','value':'2','ttl':'1h'}},{'deleteRange':{'prefix':'m/'}},
                       {'put':{'key':'m/7','value':'7'}},{'expire':{'key':'m/7','ttl':'1h'}},
                       {'put':{'key':'z','value':'8'}},{'increment':{'key':'z'}},
                       {'put':{'key':'y','value':'1'}},{'delete':{'key':'y'}}]}""";

        Answer answer = ok("POST /v1/batch", batch, "Idempotency-Key: in-order\r\n");

        assertThat(text(answer)).endsWith("[{'value':'2'},{},{'value':'5'},{},{},{},{},{},{'value':'9'},{},{}]}");
        assertThat(entries()).isEqualTo("a=5,m/7=7*,z=9");
        assertThat(ok("POST /v1/batch", batch, "Idempotency-Key: in-order\r\n").text())
                .isEqualTo(answer.text());
        assertThat(call(
                                "POST /v1/batch",
                                batch.replace("'m/7','ttl':'1h'", "'m/7','ttl':null"),
                                "Idempotency-Key: in-order\r\n")
                        .status())
                .isEqualTo(422);

        change("{'deleteRange':{'all':true}},{'put':{'key':'z','value':'1'}},{'put':{'key':'z','value':'2'}}");
        assertThat(entries()).isEqualTo("z=2");

        change("{'put':{'key':'a','value':'1','ttl':'1ms'}},{'put':{'key':'a','value':'2'}},"
                + "{'put':{'key':'z','value':'3'}},{'put':{'key':'z','value':'4','ttl':'1h'}}");
        assertThat(entries()).isEqualTo("a=2,z=4*");
    }

    @Test
    void aMergeThatAddsNothingHasTheAnswerOfVersion060() throws IOException {
        String batch = "{'do':[{'merge':{'key':'a','type':'set','items':['1']}}]}";
        ok("POST /v1/batch", batch);

        assertThat(text(ok("POST /v1/batch", batch))).startsWith("{'revision':'");
    }

    @Test
    void anExpiryIsSetKeptAndRemovedWithoutTheValue() throws IOException {
        put("a", "z");

        change(
                "{'expire':{'key':'a','ttl':'1h'}},{'expire':{'key':'none','ttl':'1h'}},{'expire':{'key':'z','expires':'2999-01-01T00:00:00Z'}}");
        assertThat(entries()).isEqualTo("a=1*,z=1*");

        ok("PUT /v1/key?key=a&ttl=keep", "2");
        change("{'put':{'key':'z','value':'2','ttl':'keep'}},{'put':{'key':'b','value':'2','ttl':'keep'}}");
        assertThat(entries()).isEqualTo("a=2*,b=2,z=2*");

        change("{'expire':{'key':'a','ttl':null}},{'expire':{'key':'z','expires':'2001-01-01T00:00:00Z'}}");
        ok("POST /v1/increment?key=c&ttl=1h", "");
        change(
                "{'increment':{'key':'b','ttl':'1h'}},{'increment':{'key':'c','ttl':'1ms'}},{'increment':{'key':'y','ttl':'1h'}}");
        assertThat(entries()).isEqualTo("a=2,b=3,c=2*,y=1*");
    }

    /** Each client books seats of both shards while fewer than 12 are booked, and moves a unit between two keys. */
    @Test
    void transactionsByReadAndConditionAreSerializable() throws Exception {
        change("{'put':{'key':'a','value':'0'}},{'put':{'key':'z','value':'0'}}");
        List<Callable<Integer>> clients = IntStream.range(0, 4)
                .<Callable<Integer>>mapToObj(client -> () -> {
                    int booked = 0;
                    for (int free = 1; free > 0; ) {
                        Answer seats = read("{'ranges':[{'prefix':'m/','keysOnly':true}]}");
                        free = 12
                                - (int) Pattern.compile("\"key\"")
                                        .matcher(seats.text())
                                        .results()
                                        .count();
                        String seat = "m/" + 3 * client + "-" + booked;
                        booked +=
                                free > 0 && commits("'prefix':'m/'", seats, "{'put':{'key':'" + seat + "','value':''}}")
                                        ? 1
                                        : 0;
                    }
                    for (int moved = 0; moved < 5; ) {
                        Answer both = read("{'keys':['a','z']}");
                        List<Integer> values = VALUE.matcher(both.text())
                                .results()
                                .map(each -> Integer.valueOf(each.group(1)))
                                .toList();
                        assertThat(values.getFirst()).isEqualTo(-values.getLast());
                        moved += commits(
                                        "'key':'z'",
                                        both,
                                        "{'put':{'key':'a','value':'" + (values.getFirst() - 1)
                                                + "'}},{'put':{'key':'z','value':'" + (values.getLast() + 1) + "'}}")
                                ? 1
                                : 0;
                    }
                    return booked;
                })
                .toList();

        int booked = 0;
        try (ExecutorService threads = Executors.newFixedThreadPool(clients.size())) {
            for (Future<Integer> each : threads.invokeAll(clients)) {
                booked += each.get();
            }
        }

        assertThat(booked).isEqualTo(12);
        assertThat(entries()).startsWith("a=-20,").endsWith(",z=20");
    }

    private boolean commits(String keys, Answer read, String changes) throws IOException {
        Answer answer = call(
                "POST /v1/batch",
                "{'if':[{" + keys + ",'unchangedSince':'" + read.header("varve-revision") + "'}],'do':[" + changes
                        + "]}");
        assertThat(answer.status()).as(answer.text()).isIn(200, 412);
        return answer.status() == 200;
    }

    @Test
    void aWatchOfAKeyLeavesOutLongerKeys() throws IOException {
        String start = put("a");
        List<String> lines = new ArrayList<>();
        try (WatchClient key = new WatchClient(node(), "?key=m/7");
                WatchClient prefix = new WatchClient(node(), "?prefix=m/7")) {
            put("m/70");
            lines.add("{'revision':'" + put("m/7", "m/71") + "','changes':[{'put':{'key':'m/7','value':'1'}}]}");
            lines.add("{'revision':'" + change("{'delete':{'key':'m/7'}}") + "','changes':[{'delete':{'key':'m/7'}}]}");

            assertThat(prefix.write()).contains("m/70");
            assertThat(List.of(key.write(), key.write()))
                    .map(line -> line.replace('"', '\''))
                    .isEqualTo(lines);
            change("{'deleteRange':{'prefix':'m'}}");
            assertThat(key.write()).contains("{\"deleteRange\":{\"start\":\"m/7\"");
        }
        try (WatchClient resumed = new WatchClient(node(), "?key=m/7&after=" + start)) {
            assertThat(List.of(resumed.write(), resumed.write()))
                    .map(line -> line.replace('"', '\''))
                    .isEqualTo(lines);
        }
    }
}
