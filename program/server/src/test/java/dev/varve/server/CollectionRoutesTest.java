package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Collections in the HTTP routes, against a real server. The JSON in this class has ' for ". */
class CollectionRoutesTest extends SharedServer {

    private static final String JOBS = "{'key':'jobs','type':'list','part':0,'items':['a',{'base64':'/wA='},'']}";

    @BeforeEach
    void fill() throws IOException {
        send("DELETE /v1/keys?all=true", "");
        put("{'key':'city','value':'Turku'}", JOBS);
    }

    private Answer send(String line, String body, String... headers) throws IOException {
        return client.exchange(head(line, String.join("", headers) + "Content-Length: " + body.length() + "\r\n")
                + body.replace('\'', '"'));
    }

    private static String batch(String... puts) {
        return "{'do':[{'put':" + String.join("},{'put':", puts) + "}]}";
    }

    private Answer tryPut(String... puts) throws IOException {
        return send("POST /v1/batch", batch(puts));
    }

    /** Returns the revision of the write. */
    private String put(String... puts) throws IOException {
        Answer answer = tryPut(puts);
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        return answer.header("varve-revision");
    }

    /** Returns the lines of a list, with the last one reduced to the next key. */
    private List<String> list(String query) throws IOException {
        Answer answer = send("GET /v1/keys?" + query, "", "Accept: application/x-ndjson\r\n");
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        return answer.text()
                .replace('"', '\'')
                .replaceFirst("\\{'next':'?(\\w+).*\n$", "$1")
                .lines()
                .toList();
    }

    // ---- Pages of one collection ----

    /** Returns the items of each page. */
    private List<String> itemPages(String query) throws IOException {
        List<String> pages = new ArrayList<>();
        String after = "";
        do {
            Answer answer = send("GET /v1/items?" + query + after, "");
            assertThat(answer.status()).as(answer.text()).isEqualTo(200);
            String page = answer.text().replace('"', '\'');
            int next = page.lastIndexOf("],'next':");
            pages.add(page.substring(page.indexOf("'items':[") + 9, next));
            String position = page.substring(next + 9).replaceAll("['}\n]", "");
            after = position.equals("null") ? "" : "&after=" + position;
        } while (!after.isEmpty());
        return pages;
    }

    @Test
    void aPageDescribesItsCollection() throws IOException {
        String revision = put("{'key':'z','type':'zset','items':[['a',2],['b',1]],'ttl':'1h'}");
        assertThat(send("GET /v1/items?key=z", "").text().replace('"', '\'').replaceFirst("\\d+ms", "Nms"))
                .isEqualTo("{'key':'z','type':'zset','size':2,'revision':'" + revision
                        + "','items':[['b','1'],['a','2']],'next':null,'ttl':'Nms'}\n");
        assertThat(itemPages("key=jobs&limit=2")).containsExactly("'a',{'base64':'/wA='}", "''");
        assertThat(itemPages("key=jobs&after=____")).containsExactly("");
        assertProblem(send("GET /v1/items?key=jobs&after=*", ""), 400, "malformed-parameter");
        assertProblem(send("GET /v1/items?key=city", ""), 409, "wrong-type");
        assertProblem(send("GET /v1/items?key=none", ""), 404, "key-not-found");
        assertThat(client.send(head("HEAD /v1/items?key=none"))
                        .answerWithoutBody()
                        .status())
                .isEqualTo(404);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            hash   | ['f#','v']
            set    | 'm#'
            list   | 'e#'
            zset   | ['m#','#']
            stream | ['entry','#-0','f','v']
            """)
    void pagesHaveEachMemberOnce(String type, String item) throws IOException {
        for (int size : new int[] {5, 101}) {
            List<String> items = IntStream.rangeClosed(1, size)
                    .mapToObj(i -> item.replace("#", Integer.toString(i)))
                    .toList();
            String group = type.equals("stream") ? ",['group','g','0-0','0']" : "";
            put("{'key':'c','type':'" + type + "','items':[" + String.join(",", items) + group + "]}");
            List<String> pages = itemPages("key=c&limit=1");
            assertThat(pages).containsExactlyInAnyOrderElementsOf(items);
            assertThat(type.equals("hash") || type.equals("set") || pages.equals(items))
                    .as("in order")
                    .isTrue();
            assertThat(itemPages("key=c")).hasSize(Math.ceilDiv(size, 100));
            assertThat(itemPages("key=c&limit=1&reverse=true")).isEqualTo(pages.reversed());
        }
    }

    @Test
    void theGroupsOfAStreamHaveTheirPendingEntriesAndTheirLag() throws IOException {
        put("{'key':'s','type':'stream','items':[['entry','1-0','f','v'],['entry','2-0','f','v'],"
                + "['entry','3-0','f','v'],['group','a','1-0','1'],['group','b','2-0','-1'],"
                + "['pending','a','1-0','ann','5','1']]}");
        List<String> groups = List.of("['a','1','1','1-0','2']", "['b','0','0','2-0','-1']");

        assertThat(itemPages("key=s&groups=true&limit=1")).isEqualTo(groups);
        assertThat(itemPages("key=s&groups=true&limit=1&reverse=true")).isEqualTo(groups.reversed());
        // A position outside the groups shows no other rows.
        assertThat(itemPages("key=s&groups=true&after=AQ")).containsExactly(String.join(",", groups));
        assertThat(itemPages("key=s&groups=true&after=____&reverse=true"))
                .containsExactly(String.join(",", groups.reversed()));
        assertProblem(send("GET /v1/items?key=jobs&groups=true", ""), 409, "wrong-type");
    }

    @Test
    void longMembersWithEqualScoresComeInTheOrderOfTheirBytes() throws IOException {
        List<String> items = IntStream.range(10, 30)
                .mapToObj(i -> "['" + "m".repeat(300) + i + "','1']")
                .toList();
        String all = String.join(",", items);
        put("{'key':'tied','type':'zset','items':[" + all + "]}");

        assertThat(list("prefix=tied&items=true").getFirst()).contains(all);
        assertThat(String.join(",", itemPages("key=tied&limit=3"))).isEqualTo(all);
        assertThat(itemPages("key=tied&limit=1&reverse=true")).isEqualTo(items.reversed());
    }

    @Test
    void aLargeItemIsAPageOfItsOwn() throws IOException {
        String large = "'" + "v".repeat(300_000) + "'";
        put("{'key':'c','type':'list','items':['a'," + large + ",'b']}");
        assertThat(itemPages("key=c")).containsExactly("'a'", large, "'b'");
    }

    // ---- One key ----

    @ParameterizedTest
    @ValueSource(strings = {"GET /v1/key", "GET /read", "POST /v1/increment"})
    void aRequestThatNeedsAStringNamesTheType(String route) throws IOException {
        Answer answer = send(route + "?key=jobs", "");
        assertProblem(answer, 409, "wrong-type");
        assertThat(answer.text()).contains("The key \\\"jobs\\\" holds a list, not a string.");
    }

    @Test
    void soDoOtherReadsAndAConditionOnTheValue() throws IOException {
        String revision = put(JOBS);
        assertProblem(send("GET /v1/key?key=jobs", "", "If-None-Match: \"" + revision + "\"\r\n"), 409, "wrong-type");
        assertProblem(send("GET /read?key=jobs", "", "Accept: application/json\r\n"), 409, "wrong-type");
        assertProblem(
                send("POST /v1/batch", "{'if':[{'key':'jobs','value':'a'}],'do':[{'delete':{'key':'city'}}]}"),
                409,
                "wrong-type");
        client.send(head("HEAD /v1/key?key=jobs"));
        assertThat(client.answerWithoutBody().status()).isEqualTo(409);
    }

    @Test
    void putsDeletesAndTheOtherConditionsWorkAsForStrings() throws IOException {
        assertThat(send("PUT /v1/key?key=jobs", "x", "If-None-Match: *\r\n").status())
                .isEqualTo(412);
        assertThat(send("PUT /v1/key?key=jobs", "x", "If-Match: \"" + put(JOBS) + "\"\r\n")
                        .status())
                .isEqualTo(204);
        assertThat(send("GET /v1/key?key=jobs", "").text()).isEqualTo("x");
        put(JOBS);
        assertThat(send("DELETE /v1/key?key=jobs", "").status()).isEqualTo(204);
        assertThat(list("types=true&prefix=j")).containsExactly("null");
    }

    @Test
    void aCollectionThatHasExpiredIsNotFound() throws IOException {
        put(
                "{'key':'long','type':'set','items':['a'],'ttl':'1h'}",
                "{'key':'short','type':'set','items':['a'],'ttl':'1ms'}");
        HttpCluster.until("the key has expired", () -> {
            try {
                return send("GET /v1/key?key=short", "").status() == 404;
            } catch (IOException e) {
                throw new AssertionError(e);
            }
        });
        assertProblem(send("GET /v1/key?key=long", ""), 409, "wrong-type");
        put("{'key':'long','type':'set','part':1,'items':['b']}");
        assertThat(list("types=true&start=l").getFirst())
                .matches(".'key':'long','type':'set','size':2,'ttl':'\\d{7}ms'.");
        put("{'key':'long','type':'set','items':['b']}");
        assertThat(list("types=true&start=l")).containsExactly("{'key':'long','type':'set','size':1}", "null");
    }

    // ---- Lists ----

    @Test
    void aListShowsCollectionsWithTheirTypes() throws IOException {
        String city = "{'key':'city','value':'Turku'}";
        String jobs = "{'key':'jobs','type':'list','size':3}";
        assertThat(list("")).containsExactly(city, jobs, "null");
        assertThat(list("limit=1")).containsExactly(city, "city");
        assertThat(list("keys_only=true")).containsExactly("{'key':'city'}", jobs, "null");
        assertThat(list("types=false")).containsExactly(city, "null");
        assertThat(list("types=true")).containsExactly(city, jobs, "null");
        assertThat(list("types=true&keys_only=true&reverse=true&limit=1")).containsExactly(jobs, "jobs");
        assertThat(list("items=true")).containsExactly(city, JOBS, "null");
        assertThat(list("count_only=true")).containsExactly("{'count':2}");
        assertThat(list("count_only=true&types=false")).containsExactly("{'count':1}");
        assertThat(send("GET /range?start=a&end=z", "").text()).isEqualTo("[" + city.replace('\'', '"') + "]");
        assertThat(send("GET /v1/keys?items=true", "").text().replace('"', '\''))
                .startsWith("{'entries':[" + city + "," + JOBS + "],'next':null");
        assertProblem(send("GET /v1/keys?items=true&keys_only=true", ""), 400, "invalid-argument");
    }

    @Test
    @Tag("proof")
    void limitsAndPagesCountOnlyWhatIsShown() throws IOException {
        for (int thousand = 0; thousand < 12; thousand++) { // More than one piece of an answer skips.
            put(IntStream.range(thousand * 1000, thousand * 1000 + 1000)
                    .mapToObj(i -> "{'key':'s" + i + "','type':'set','items':['a']}")
                    .toArray(String[]::new));
        }
        assertThat(list("types=false&keys_only=true&limit=1")).containsExactly("{'key':'city'}", "null");
        put("{'key':'z','value':'last'}");
        assertThat(list("types=false&keys_only=true&limit=1")).containsExactly("{'key':'city'}", "city");
        assertThat(list("types=false&limit=1&after=city")).containsExactly("{'key':'z','value':'last'}", "null");
        assertThat(list("types=false&count_only=true&limit=5")).containsExactly("{'count':2}");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'hash','part':0,'items':[['name','Ann'],['city',{'base64':'/w=='}],['','a\\nb and more']]",
                "'set','part':0,'items':['b','a','c']",
                "'zset','part':0,'items':[['low','-inf'],['ann','12.5'],['high','1e+100']]",
                "'stream','part':0,'items':[['ids','0-0','0-0','0']]",
                "'stream','part':0,'items':[['entry','1-1','f','v'],['entry','3-0','a','1','b','2'],"
                        + "['group','g','3-0','-1'],['consumer','g','ann','1000','-1'],"
                        + "['pending','g','2-0','ann','900','2'],['ids','5-0','2-0','4']]"
            })
    void everyTypeIsListedAsItWasPut(String members) throws IOException {
        String part = "{'key':'k','type':" + members + "}";
        put(part);
        assertThat(list("items=true&prefix=k")).containsExactly(part, "null");
    }

    @Test
    void aLargeCollectionComesInPartsThatCanBePutAgain() throws IOException {
        String large = "'" + "L".repeat(600 << 10) + "'";
        String items = IntStream.range(0, 3000)
                .mapToObj(i -> i % 1500 == 0 ? large : "'" + i + "x".repeat(200) + "'")
                .collect(Collectors.joining(","));
        put("{'key':'big','type':'list','items':[" + items + "]}");

        List<String> page = list("items=true&limit=1");
        assertThat(page.getLast()).isEqualTo("big");
        List<String> parts = page.subList(0, page.size() - 1);
        assertThat(parts).hasSize(6);
        for (int i = 0; i < parts.size(); i++) {
            assertThat(parts.get(i)).startsWith("{'key':'big','type':'list','part':" + i + ",");
            assertThat(parts.get(i).length()).isLessThan(i % 3 == 0 ? 601 << 10 : 257 << 10);
            put(parts.get(i));
        }
        assertThat(parts.stream().map(part -> part.substring(part.indexOf('[') + 1, part.length() - 2)))
                .satisfies(
                        all -> assertThat(String.join(",", all).equals(items)).isTrue());
        assertThat(list("items=true&limit=1").equals(page)).isTrue();
    }

    @Test
    void thePartsOfALongKeyFitIntoAWrite() throws IOException {
        String key = "k".repeat(4000);
        for (int part = 0; part < 3; part++) {
            put("{'key':'" + key + "','type':'list','part':" + part + ",'items':[" + "'a',".repeat(999) + "'a']}");
        }
        List<String> page = list("items=true&prefix=k");
        for (String part : page.subList(0, page.size() - 1)) {
            put(part);
        }
        assertThat(list("types=true&prefix=k").getFirst()).endsWith("'size':3000}");
    }

    // ---- Parts in batches ----

    @Test
    void aRepeatedRequestAddsAPartOnce() throws IOException {
        String later = batch("{'key':'jobs','type':'list','part':1,'items':['d']}");
        Answer first = send("POST /v1/batch", later, "Idempotency-Key: part-1\r\n");
        assertThat(first.status()).as(first.text()).isEqualTo(200);
        assertThat(send("POST /v1/batch", later, "Idempotency-Key: part-1\r\n").text())
                .isEqualTo(first.text());
        assertProblem(
                send("POST /v1/batch", later.replace("'d'", "'e'"), "Idempotency-Key: part-1\r\n"),
                422,
                "idempotency-key-reused");
        assertThat(list("types=true&prefix=j").getFirst()).endsWith("'size':4}");
    }

    @Test
    void aBatchHasALimitedNumberOfItems() throws IOException {
        Answer answer = tryPut("{'key':'k','type':'list','items':[" + "1,".repeat(32_768) + "1]}");
        assertProblem(answer, 413, "batch-too-large");
        assertThat(answer.text()).contains("more than 32768 items");
    }

    @Test
    void everyPartGivesTheKeyItsRevision() throws IOException {
        put("{'key':'k','type':'set','items':['a']}");
        String revision = put("{'key':'k','type':'set','part':1,'items':['a']}");
        assertThat(send("DELETE /v1/key?key=k", "", "If-Match: \"" + revision + "\"\r\n")
                        .status())
                .isEqualTo(204);
    }

    @Test
    void partsAndOtherChangesShareABatch() throws IOException {
        Answer answer = send(
                "POST /v1/batch",
                "{'do':[{'put':{'key':'jobs','type':'set','items':[]}},{'increment':{'key':'n','by':7}},"
                        + "{'put':{'key':'city','type':'zset','items':[['ann',2.5]]}}]}");
        assertThat(answer.text()).endsWith("\"results\":[{},{\"value\":\"7\"},{}]}\n");
        assertThat(list("items=true"))
                .containsExactly(
                        "{'key':'city','type':'zset','part':0,'items':[['ann','2.5']]}",
                        "{'key':'n','value':'7'}",
                        "null");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'type':'set','part':1,'items':['a']                | 409 | wrong-type       | holds a list, not a set
            'type':'hash','items':['a']                        | 400 | invalid-argument | a field and its value
            'type':'zset','items':[['a','nan']]                | 400 | invalid-argument | not a number
            'type':'stream','items':[['entry','x','f','v']]    | 400 | invalid-argument | stream ID
            'type':'bitmap','items':[]                         | 400 | malformed-body   | is not one of hash
            'type':'string','items':[[0,'a']]                  | 400 | invalid-argument | an offset, bytes, and
            'type':'string','items':[[-1,'a',1]]               | 400 | invalid-argument | an offset, bytes, and
            'type':'string','items':[[4294967296,'a',1]]       | 400 | invalid-argument | ends beyond
            'type':'string','items':[[0,'a',4294967297]]       | 413 | too-large        | --max-string-bytes
            'type':'list'                                      | 400 | malformed-body   | There is no
            'items':['a']                                      | 400 | malformed-body   | There is no
            'type':'list','items':['a'],'value':'a'            | 400 | malformed-body   | has a value
            'type':'list','part':-1,'items':['a']              | 400 | malformed-body   | whole number
            'type':'list','items':'a'                          | 400 | malformed-body   | not an array
            'type':'list','items':['a',[]]                     | 400 | malformed-body   | [1] is empty
            'type':'list','items':[null]                       | 400 | malformed-body   | other than strings
            'type':'list','items':[[['a']]]                    | 400 | malformed-body   | other than strings
            'type':'list','items':[{'base64':'*'}]             | 400 | malformed-body   | not valid base64
            """)
    void aWrongPartChangesNothing(String members, int status, String code, String detail) throws IOException {
        Answer answer = tryPut("{'key':'city','value':'Oulu'}", "{'key':'jobs'," + members + "}");
        assertProblem(answer, status, code);
        assertThat(answer.text()).contains(detail);
        assertThat(list("items=true")).containsExactly("{'key':'city','value':'Turku'}", JOBS, "null");
    }

    @Test
    @Tag("proof")
    void everyNodeOfAClusterTakesPartsAndNamesTypes(@TempDir Path directory) throws IOException {
        try (HttpCluster cluster = new HttpCluster(directory, options -> options)) {
            cluster.startAll();
            for (String node : HttpCluster.NODES) {
                client.close();
                client = new RawClient(cluster.http(node));
                String later = "{'if':[{'key':'jobs','revision':'" + put(JOBS) + "'}],'do':[{'increment':{'key':'"
                        + node + "'}},{'put':{'key':'jobs','type':'list','part':1,'items':['d'],'ttl':'1h'}}]}";
                for (int attempt = 0; attempt < 2; attempt++) {
                    assertThat(send("POST /v1/batch", later, "Idempotency-Key: " + node + "\r\n")
                                    .text())
                            .endsWith("[{\"value\":\"1\"},{}]}\n");
                }
                assertThat(list("types=true&prefix=j").getFirst()).contains("'size':4,'ttl'");
                assertProblem(send("POST /v1/increment?key=jobs", ""), 409, "wrong-type");
                assertProblem(tryPut("{'key':'jobs','type':'set','part':1,'items':['a']}"), 409, "wrong-type");
                assertProblem(tryPut("{'key':'jobs','type':'hash','items':['a']}"), 400, "invalid-argument");
            }
        }
    }

    // ---- Watches ----

    @Test
    void aWatchReportsACollectionWithItsTypeUnlessItAsksForStrings() throws IOException {
        String after = put(JOBS);
        put("{'key':'jobs','type':'list','part':1,'items':['d']}");
        try (WatchClient plain = new WatchClient(server.httpAddress(), "?types=false&after=" + after);
                WatchClient typed = new WatchClient(server.httpAddress(), "?after=" + after)) {
            for (int size = 4; size < 8; size++) { // At first from the log, and then as the writes are made.
                assertThat(change(plain)).isEqualTo("{'delete':{'key':'jobs'}}");
                assertThat(change(typed)).isEqualTo("{'put':{'key':'jobs','type':'list','size':" + size + "}}");
                put("{'key':'jobs','type':'list','part':1,'items':['d']}");
            }
        }
    }

    private static String change(WatchClient watch) throws IOException {
        for (int lines = 0; lines < 10; lines++) {
            String line = String.valueOf(watch.line());
            if (line.contains("changes")) {
                return line.substring(line.indexOf('[') + 1, line.lastIndexOf(']'))
                        .replace('"', '\'');
            }
        }
        throw new AssertionError("no change was reported");
    }
}
