package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.client.Changes;
import dev.varve.client.CollectionInfo;
import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Collections in the commands and the client, against a real server. The JSON in this class has ' for ". */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CollectionCommandsTest {

    private static final String ALL_TYPES = """
            {'key':'board','type':'zset','part':0,'items':[['ann','12.5'],['bob','inf']]}
            {'key':'city','value':'Turku'}
            {'key':'events','type':'stream','part':0,'items':[['entry','1-1','f','v'],['group','g','1-1','1'],\
            ['consumer','g','ann','1000','900'],['pending','g','1-1','ann','900','2'],['ids','4-0','2-0','3']]}
            {'key':'jobs','type':'list','part':0,'items':['a',{'base64':'/wA='},'']}
            {'key':'user:7','type':'hash','part':0,'items':[['name','Ann \\u001B[2J is a long name'],['id','7']]}
            {'key64':'/w==','type':'set','part':0,'items':['b','a']}
            """;

    private static final String PARTS = """
            {'key':'jobs','type':'list','part':0,'items':['a']}
            {'key':'jobs','type':'list','part':1,'items':['b']}
            {'key':'jobs','type':'list','part':2,'items':['c']}
            """;

    private VarveServer server;
    private String url;
    private VarveClient client;
    private Shell shell = new Shell();
    private Path directory;

    @BeforeAll
    void start(@TempDir Path data) {
        server = VarveServer.start(ServerOptions.builder(data)
                .http("127.0.0.1", 0)
                .store(StoreOptions.defaults().withMaxValueBytes(512 << 10).withMaxBatchBytes(1 << 20))
                .build());
        url = "http://127.0.0.1:" + server.httpAddress().getPort();
        client = VarveClient.connect(url);
    }

    @AfterAll
    void stop() {
        client.close();
        server.close();
    }

    @BeforeEach
    void clear(@TempDir Path files) {
        directory = files;
        shell = new Shell();
        shell.environment.put("VARVE_URL", url);
        client.deletePrefix(new byte[0]);
    }

    private int tryImport(String lines, String... options) throws IOException {
        Path file = Files.writeString(directory.resolve("in.ndjson"), lines.replace('\'', '"'));
        List<String> words = new ArrayList<>(List.of("import", file.toString(), "--resume", file + ".journal"));
        words.addAll(List.of(options));
        return shell.run(words.toArray(String[]::new));
    }

    private void load(String lines, String... options) throws IOException {
        assertThat(tryImport(lines, options)).as(shell.err()).isEqualTo(ExitCode.OK);
    }

    private String out(String... words) {
        assertThat(shell.run(words)).as(shell.err()).isEqualTo(ExitCode.OK);
        return shell.out().replace('"', '\'');
    }

    private static String list(String key, int elements, int bytes) {
        return IntStream.range(0, elements)
                .mapToObj(i -> "'" + i + "x".repeat(bytes) + "'")
                .collect(Collectors.joining(",", "{'key':'" + key + "','type':'list','items':[", "]}\n"));
    }

    // ---- Export and import ----

    @Test
    void ndjsonKeepsEveryType() throws IOException {
        load(ALL_TYPES);
        assertThat(shell.err()).contains("Imported 6 entries");
        assertThat(out("export", "-")).isEqualTo(ALL_TYPES);
        assertThat(shell.err()).contains("Exported 6 entries");

        load("{'key':'k','type':'set','items':['a'],'ttl':'1h'}", "--prefix", "p/");
        assertThat(out("export", "-", "--prefix", "p/", "--strip-prefix"))
                .matches(".'key':'k','type':'set','part':0,'items':.'a'.,'expires':'\\d{4}-[-T0-9:.]+Z'.\n");
    }

    @Test
    void fieldsKeepTheirDeadlines() throws IOException {
        String hash = "{'key':'h','type':'hash','part':0,'items':[['a','1','4000000000000'],['b','2']]}\n";
        load(hash.replace("['b',", "['expired','3','1000'],['b',"));
        assertThat(out("export", "-")).isEqualTo(hash);

        assertThat(tryImport(hash.replace("4000000000000", "soon"))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("keeps them: 'h'");
        assertThat(tryImport(hash.replace("4000000000000", "soon"), "--overwrite"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("the deadline of a field is not a number of milliseconds");
    }

    @Test
    void otherFormatsNameTheCollectionsThatTheySkip() throws IOException {
        load(ALL_TYPES);
        for (String target : List.of("out.csv", "out.zip", "out/")) {
            assertThat(shell.run("export", directory + "/" + target)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("'jobs': it holds a list", "0xff: it holds a set", "1 entry", "5 skipped");
        }
        assertThat(directory.resolve("out/city")).hasContent("Turku");
    }

    @Test
    @Tag("proof")
    void aPartThatIsTooLargeForTheServerIsSplit() throws IOException {
        String large = list("large", 1500, 1000);
        load(large);
        assertThat(out("get", "large", "-o", "json").equals(large)).isTrue();
        String exported = out("export", "-");
        assertThat(exported.lines().count()).isEqualTo(6);
        assertThat(shell.err()).contains("Exported 1 entry");
        load(exported);
        assertThat(shell.err()).contains("Imported 1 entry");
        assertThat(out("get", "large", "-o", "json").equals(large)).isTrue();
    }

    @Test
    void anInterruptedCollectionIsImportedAgainFromItsFirstPart() throws IOException {
        String before =
                "{'key':'done','type':'list','items':['x']}\n{'key':'done','type':'list','part':1,'items':['y']}\n";
        assertThat(tryImport(before + PARTS.replace("['c']", "'c'"))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("line 5", "\"items\" is not an array");
        assertThat(out("get", "jobs", "-o", "raw")).isEqualTo("a\n");

        load(before + PARTS);
        assertThat(shell.err()).contains("Imported 1 entry", "1 was there from an earlier run");
        assertThat(out("get", "done", "jobs", "-o", "raw")).isEqualTo("x\ny\na\nb\nc\n");
    }

    @Test
    void aMissingOrRefusedPartEndsItsCollection() throws IOException {
        assertThat(tryImport(PARTS.replace("'part':1", "'part':5"))).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("line 2: part 5 of 'jobs' does not follow part 4");
        assertThat(tryImport("{'key':'jobs','type':'list','size':3}")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("has no \"items\"");

        assertThat(tryImport(PARTS.replace("['b']", "[['b','b']]") + "{'key':'z','value':'1'}", "--keep-going"))
                .isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("refused part 1 of the list 'jobs'", "1 refused");
        assertThat(out("get", "jobs", "z", "-o", "raw")).isEqualTo("a\n1\n");
    }

    @Test
    void aLaterPartWithoutThePartsBeforeItIsRefused() throws IOException {
        assertThat(tryImport(PARTS.lines().toList().getLast())).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("line 1: part 2 of 'jobs' does not follow part 1");
        assertThat(out("range", "--count-only")).isEqualTo("0\n");
    }

    @Test
    @Tag("proof")
    void aPartWhoseAnswerIsLostIsNotAddedTwice() throws IOException {
        AtomicReference<String> lost = new AtomicReference<>("");
        try (Proxy proxy = new Proxy((request, body, answer) -> {
            String name = request.getRequestHeaders().getFirst("Idempotency-Key");
            if (body.contains("\"part\":1")) {
                lost.compareAndSet("", name);
            }
            return Objects.equals(lost.get(), name) ? new Reply(502, new byte[0], 0) : answer;
        })) {
            load(PARTS, "--url", proxy.url());
        }
        assertThat(shell.err()).contains("Retrying");
        assertThat(out("get", "jobs", "-o", "raw")).isEqualTo("a\nb\nc\n");
    }

    @Test
    @Tag("proof")
    void anExportThatBreaksOffInACollectionGivesOneStateOfIt() throws IOException {
        for (boolean deleted : new boolean[] {false, true}) {
            load("{'key':'a','value':'1'}\n" + list("large", 600, 1000) + "{'key':'z','value':'2'}");
            AtomicBoolean isFirst = new AtomicBoolean(true);
            String exported;
            try (Proxy proxy = new Proxy((request, body, answer) -> {
                if (answer.body().length < 400_000 || !isFirst.getAndSet(false)) {
                    return answer;
                }
                if (deleted) {
                    client.delete("large".getBytes(UTF_8));
                }
                return new Reply(200, answer.body(), 400_000);
            })) {
                exported = out("export", "-", "--leave-out", "writes", "--url", proxy.url());
            }
            assertThat(shell.err()).contains("broke off", "Exported " + (deleted ? 2 : 3) + " entries");
            String state = out("export", "-");
            client.deletePrefix(new byte[0]);
            load(exported);
            assertThat(out("export", "-").equals(state))
                    .as("deleted: " + deleted)
                    .isTrue();
        }
    }

    // ---- Showing ----

    @Test
    void getPrintsALineForEachItemAndEscapesControlCharacters() throws IOException {
        load(ALL_TYPES);
        assertThat(out("get", "user:7", "city", "jobs")).isEqualTo("""
                (hash)
                name  Ann \\x1b[2J is a long name
                id    7
                Turku
                (list)
                a
                0xff00
                ''
                """);
        assertThat(out("get", "board", "-o", "table")).isEqualTo("board (zset)\nann  12.5\nbob  inf\n");
        assertThat(out("get", "board", "-o", "raw")).isEqualTo("ann\t12.5\nbob\tinf\n");
        assertThat(out("get", "board", "city", "-o", "json")).isEqualTo("""
                [{'key':'board','type':'zset','items':[['ann','12.5'],['bob','inf']]},
                {'key':'city','value':'Turku'}]
                """);
    }

    @Test
    void aTerminalGetsTheBeginningOfALargeCollection() throws IOException {
        load(list("large", 1200, 300));
        assertThat(out("get", "large").lines().count()).isEqualTo(1201);
        shell.outTerminal = true;
        assertThat(out("get", "large").lines().count()).isEqualTo(1001);
        assertThat(shell.err()).contains("first 1000 items of 'large' (list, 1200 elements)", "--limit 0");
        assertThat(out("get", "large", "--limit", "1200").lines().count()).isEqualTo(1201);
        assertThat(shell.err()).isEmpty();
        assertThat(out("get", "large", "--limit", "0").lines().count()).isEqualTo(1201);
    }

    @Test
    void rangeAndWatchShowTypesAndSizes() throws IOException {
        load(ALL_TYPES);
        assertThat(out("ls", "c", "f")).isEqualTo("""
                KEY        BYTES  VALUE
                city           5  Turku
                events         -  (stream, 1 entry)
                """);
        assertThat(out("ls", "--prefix", "j", "-o", "json")).isEqualTo("[{'key':'jobs','type':'list','size':3}]\n");
        assertThat(out("ls", "--prefix", "j", "--keys-only", "-o", "raw")).isEqualTo("jobs\n");
        assertThat(out("ls", "--count-only")).isEqualTo("6\n");

        String lines = """
                {'changes':[{'deleteRange':{'start':'j','end':'k'}}]}
                {'changes':[{'put':{'key':'jobs','type':'list','size':3}}]}
                """;
        shell.outBytesMax = lines.length(); // That ends the command.
        shell.run("watch", "--prefix", "j");
        assertThat(shell.out().replace('"', '\'')).isEqualTo(lines);
    }

    @Test
    void theClientShowsCollectionsWithTheirTypes() throws IOException {
        byte[] jobs = "jobs".getBytes(UTF_8);
        try (Watch watch = client.watch(jobs, null)) {
            load(ALL_TYPES);
            Changes write = Objects.requireNonNull(watch.next());
            assertThat(write.changes()).isEmpty();
            assertThat(write.collections()).extracting(CollectionInfo::size).containsExactly(3L);
            NavigableMap<byte[], byte[]> strings = new TreeMap<>(Arrays::compareUnsigned);
            strings.put(jobs, jobs);
            write.applyTo(strings);
            assertThat(strings).isEmpty();
        }
        assertThatThrownBy(() -> client.get(jobs))
                .isInstanceOfSatisfying(
                        RefusedException.class, e -> assertThat(e.code()).isEqualTo("wrong-type"));
        RangeQuery all = RangeQuery.prefix(new byte[0]);
        List<Entry> entries = client.list(all).entries();
        assertThat(entries).extracting(Entry::type).containsExactly("zset", "string", "stream", "list", "hash", "set");
        assertThatThrownBy(entries.getFirst()::value)
                .isInstanceOfSatisfying(
                        RefusedException.class, e -> assertThat(e.code()).isEqualTo("wrong-type"));
        assertThat(client.count(all)).isEqualTo(6);
        try (RangeReader pairs = client.entries(all)) {
            assertThat(Objects.requireNonNull(pairs.next()).value())
                    .asString(UTF_8)
                    .isEqualTo("Turku");
            assertThat(pairs.next()).isNull();
        }
        assertThat(Objects.requireNonNull(client.collection(jobs)).type()).isEqualTo("list");
        assertThat(client.collection("city".getBytes(UTF_8))).isNull();
    }

    // ---- A proxy that changes answers ----

    /** @param sentBytes the body ends after so many bytes */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Reply(int status, byte[] body, int sentBytes) {}

    private interface Editor {
        Reply edit(HttpExchange request, String body, Reply answer);
    }

    /** Passes every request on to the server, and lets an editor decide on the answer. */
    private final class Proxy implements AutoCloseable {
        private final HttpServer http;
        private final HttpClient upstream =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

        Proxy(Editor editor) throws IOException {
            http = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
            http.createContext("/", exchange -> pass(exchange, editor));
            http.start();
        }

        private void pass(HttpExchange exchange, Editor editor) throws IOException {
            byte[] body = exchange.getRequestBody().readAllBytes();
            HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url + exchange.getRequestURI()))
                    .method(exchange.getRequestMethod(), HttpRequest.BodyPublishers.ofByteArray(body));
            exchange.getRequestHeaders()
                    .getOrDefault("Idempotency-Key", List.of())
                    .forEach(name -> request.header("Idempotency-Key", name));
            HttpResponse<byte[]> answer = upstream.sendAsync(request.build(), HttpResponse.BodyHandlers.ofByteArray())
                    .join();
            Reply reply = editor.edit(
                    exchange,
                    new String(body, UTF_8),
                    new Reply(answer.statusCode(), answer.body(), answer.body().length));
            for (String header : List.of("ETag", "Varve-Revision")) {
                answer.headers()
                        .firstValue(header)
                        .ifPresent(value -> exchange.getResponseHeaders().set(header, value));
            }
            exchange.sendResponseHeaders(reply.status(), reply.body().length == 0 ? -1 : 0);
            exchange.getResponseBody().write(Arrays.copyOf(reply.body(), reply.sentBytes()));
            exchange.close();
        }

        String url() {
            return "http://127.0.0.1:" + http.getAddress().getPort();
        }

        @Override
        public void close() {
            http.stop(0);
            upstream.close();
        }
    }
}
