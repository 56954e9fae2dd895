package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Undoes {@code FLUSHALL} on a server whose clients go on. */
@Tag("proof")
@Timeout(600)
class MergeTest {

    /** The members of the collections below {@code big:}. They need several parts. */
    private static final int MANY = 4_500;

    @TempDir
    private static Path shared;

    private static String repository;
    private static Server server;

    private final Shell shell = new Shell();

    /** A server with one connection to its port for Redis clients. */
    private static final class Server implements AutoCloseable {

        final VarveServer running;
        final String url;
        private final Socket socket;
        private final InputStream in;

        Server(String directory, StoreOptions store) throws IOException {
            running = VarveServer.start(ServerOptions.builder(shared.resolve(directory))
                    .store(store)
                    .http("127.0.0.1", 0)
                    .resp(new ClusterSettings.Address("127.0.0.1", 0))
                    .build());
            url = "http://127.0.0.1:" + running.httpAddress().getPort();
            socket = new Socket(
                    InetAddress.getLoopbackAddress(),
                    Objects.requireNonNull(running.respAddress()).getPort());
            in = new BufferedInputStream(socket.getInputStream());
        }

        /** Returns the words of the last command's reply, separated by spaces. */
        synchronized String call(String... commands) {
            try {
                String reply = "";
                for (String command : commands) {
                    StringBuilder request = new StringBuilder();
                    String[] words = command.split(" ", -1);
                    request.append('*').append(words.length).append("\r\n");
                    Stream.of(words).forEach(word -> request.append("$" + word.length() + "\r\n" + word + "\r\n"));
                    socket.getOutputStream().write(request.toString().getBytes(UTF_8));
                    reply = reply();
                }
                return reply;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private String reply() throws IOException {
            String line = line();
            assertThat(line).doesNotStartWith("-");
            if (line.equals("$-1") || line.equals("*-1")) {
                return "";
            } else if (line.charAt(0) != '*') {
                return line.charAt(0) == '$' ? line() : line.substring(1);
            }
            List<String> words = new ArrayList<>();
            for (int left = Integer.parseInt(line.substring(1)); left > 0; left--) {
                words.add(reply());
            }
            return String.join(" ", words).strip();
        }

        private String line() throws IOException {
            StringBuilder line = new StringBuilder();
            for (int next = in.read(); next != '\n' && next >= 0; next = in.read()) {
                line.append((char) next);
            }
            return line.toString().strip();
        }

        @Override
        public void close() throws IOException {
            socket.close();
            running.close();
        }
    }

    /** Passes requests on to the server, and lets a test act around each batch. */
    private static final class Gateway implements AutoCloseable {

        private final HttpServer http =
                HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        private final HttpClient client =
                HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
        private final Predicate<String> answers;

        /** @param answers gets each batch before the server. If it returns false, the server's answer is lost */
        Gateway(Predicate<String> answers) throws IOException {
            this.answers = answers;
            http.createContext("/", this::pass);
            http.start();
        }

        String url() {
            return "http://127.0.0.1:" + http.getAddress().getPort();
        }

        private void pass(HttpExchange exchange) throws IOException {
            try (exchange) {
                byte[] body = exchange.getRequestBody().readAllBytes();
                boolean isAnswered =
                        !exchange.getRequestMethod().equals("POST") || answers.test(new String(body, UTF_8));
                HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(server.url + exchange.getRequestURI()))
                        .method(exchange.getRequestMethod(), HttpRequest.BodyPublishers.ofByteArray(body));
                for (String name : List.of("Accept", "If-None-Match")) {
                    exchange.getRequestHeaders().getOrDefault(name, List.of()).forEach(it -> request.header(name, it));
                }
                HttpResponse<byte[]> answer = client.send(request.build(), HttpResponse.BodyHandlers.ofByteArray());
                for (String name : List.of("Content-Type", "ETag", "Varve-Revision")) {
                    answer.headers()
                            .allValues(name)
                            .forEach(it -> exchange.getResponseHeaders().add(name, it));
                }
                byte[] bytes = isAnswered ? answer.body() : new byte[0];
                exchange.sendResponseHeaders(isAnswered ? answer.statusCode() : 403, bytes.length == 0 ? -1 : 0);
                exchange.getResponseBody().write(bytes);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        @Override
        public void close() {
            http.stop(0);
            client.shutdownNow();
        }
    }

    private static String words(int first, int last, String format) {
        return IntStream.rangeClosed(first, last)
                .mapToObj(i -> format.replace("#", String.valueOf(i)))
                .collect(Collectors.joining(" "));
    }

    @BeforeAll
    static void backUp() throws IOException {
        repository = shared.resolve("repository").toString();
        server = new Server("data", StoreOptions.defaults());
        server.call(
                "SET a:city Turku",
                "RPUSH a:list 1 2 3",
                "HSET a:hash f 1 g 2",
                "SADD a:set x y",
                "ZADD a:zset 1 x 2 y",
                "HSETEX e:hash PXAT 4000000000000 FIELDS 2 f 1 g 2",
                "RPUSH t:gone 1",
                "RPUSH t:live 1",
                "EXPIRE t:gone 100000",
                "EXPIRE t:live 100000",
                "RPUSH o:a-queue job",
                "HSET o:job data 1");
        IntStream.rangeClosed(1, 5).forEach(i -> server.call("XADD s:events " + i + "-0 n " + i));
        server.call(
                "XGROUP CREATE s:events billing 0",
                "XREADGROUP GROUP billing ann COUNT 3 STREAMS s:events >",
                "XACK s:events billing 1-0 2-0",
                "XTRIM s:events MAXLEN 4");
        for (int first = 1; first <= MANY; first += 500) {
            int last = Math.min(MANY, first + 499);
            server.call(
                    "RPUSH big:list " + words(first, last, "job#-" + "x".repeat(200)),
                    "HSET big:hash " + words(first, last, "f# #"),
                    "ZADD big:zset " + words(first, last, "# m#"),
                    "MULTI");
            IntStream.rangeClosed(first, last)
                    .forEach(i -> server.call("XADD big:stream " + i + "-0 n " + "x".repeat(200)));
            server.call("EXEC");
        }
        server.call("SELECT 3", "RPUSH queue 1 2", "SELECT 0");
        Shell shell = new Shell();
        assertThat(shell.run("backup", "create", repository, "--url", server.url))
                .as(shell.err())
                .isZero();
    }

    @AfterAll
    static void stop() throws IOException {
        server.close();
    }

    @BeforeEach
    void flush() {
        server.call("FLUSHALL");
    }

    private static int restore(Shell shell, String url, String options) {
        shell.environment.put("TMPDIR", shared.toString());
        return shell.run(Stream.concat(Stream.of("restore", repository, "--into", url), Stream.of(options.split(" ")))
                .toArray(String[]::new));
    }

    private String restore(int exitCode, String options) {
        int actual = restore(shell, server.url, options);
        assertThat(actual).as(shell.out() + shell.err()).isEqualTo(exitCode);
        return shell.out();
    }

    private static void useKeysAgain() {
        server.call("RPUSH a:list 4", "HSET a:hash g 2 h 3", "SADD a:set y z", "ZADD a:zset 7 y 3 z");
    }

    @Test
    void collectionsThatLackLostMembersAreNamed() {
        useKeysAgain();
        server.call("SADD a:set x");
        assertThat(restore(ExitCode.OK, "--prefix a:")).containsPattern("lacking +3 .*--merge");
        assertThat(restore(ExitCode.FAILED, "--prefix a: --yes"))
                .contains("lacking    a:hash\n", "lacking    a:list\n", "lacking    a:zset\n")
                .doesNotContain("a:set");
        assertThat(restore(ExitCode.FAILED, "--prefix a:l --yes -o json"))
                .startsWith("{\"keys\":[{\"key\":\"a:list\",\"state\":\"lacking\"}],");
        assertThat(server.call("GET a:city")).isEqualTo("Turku");
        assertThat(server.call("LRANGE a:list 0 -1")).isEqualTo("4");
    }

    @Test
    void lostMembersAreAddedAndLiveOnesWin() {
        useKeysAgain();
        assertThat(restore(ExitCode.OK, "--prefix a: --merge")).containsPattern("merged +4  would be merged");
        assertThat(server.call("DBSIZE")).isEqualTo("4");

        assertThat(restore(ExitCode.OK, "--prefix a: --merge --yes")).endsWith("5 keys were written.\n");
        assertThat(server.call("LRANGE a:list 0 -1")).isEqualTo("1 2 3 4");
        assertThat(server.call("HMGET a:hash f g h")).isEqualTo("1 2 3");
        assertThat(server.call("SORT a:set ALPHA")).isEqualTo("x y z");
        assertThat(server.call("ZRANGE a:zset 0 -1 WITHSCORES")).isEqualTo("x 1 z 3 y 7");

        server.call("LPOP a:list 4", "ZPOPMIN a:zset");
        assertThat(restore(ExitCode.OK, "--prefix a: --merge --yes"))
                .containsPattern("earlier +4 .*a:@varve-undo")
                .containsPattern("new +0 ");
        assertThat(server.call("LLEN a:list")).isEqualTo("0");
        assertThat(server.call("ZCARD a:zset")).isEqualTo("2");
    }

    @Test
    void clashingKeysStayAndEveryRepetitionNamesThem() {
        server.call("RPUSH a:list 3 4", "HSET a:hash g 9", "SET a:set text", "ZADD a:zset 3 z", "SET a:city Oulu");
        for (int i = 0; i < 2; i++) {
            assertThat(restore(ExitCode.FAILED, "--prefix a: --merge --yes"))
                    .contains("clashing   a:hash\n", "clashing   a:list\n", "clashing   a:set\n", "different  a:city\n")
                    .containsPattern("clashing +3 ")
                    .containsPattern((i == 0 ? "merged" : "earlier") + " +1 ");
            assertThat(server.call("LRANGE a:list 0 -1")).isEqualTo("3 4");
            assertThat(server.call("HGETALL a:hash")).isEqualTo("g 9");
            assertThat(server.call("GET a:set")).isEqualTo("text");
        }
    }

    @Test
    void aHashThatAClientCreatesAfterTheComparisonIsNotMixed() throws IOException {
        try (Gateway gateway = new Gateway(batch -> {
            if (batch.contains("\"a:hash\"")) {
                server.call(batch.contains("\"merge\"") ? "HSET a:hash g 9" : "HSET a:hash h 3");
            }
            return true;
        })) {
            assertThat(restore(shell, gateway.url(), "--prefix a: --merge --yes"))
                    .isEqualTo(ExitCode.FAILED);
        }
        assertThat(shell.out()).as(shell.err()).contains("clashing   a:hash\n");
        assertThat(server.call("HGETALL a:hash")).isEqualTo("h 3 g 9");
    }

    @Test
    void hashesAreBackBeforeTheQueuesThatNameThem() throws IOException {
        List<String> seen = new ArrayList<>();
        try (Gateway gateway =
                new Gateway(batch -> !batch.contains("\"list\"") || seen.add(server.call("HLEN o:job")))) {
            assertThat(restore(shell, gateway.url(), "--prefix o: --merge --yes"))
                    .as(shell.err())
                    .isZero();
        }
        assertThat(seen).containsExactly("1");
    }

    @Test
    void aLiveKeyKeepsItsDeadlineAndAMissingOneGetsTheLostOne() {
        server.call("RPUSH t:live 2");
        assertThat(restore(ExitCode.OK, "--prefix t: --merge --yes --deadlines drop"))
                .containsPattern("expired +2 ");
        restore(ExitCode.OK, "--prefix t: --merge --yes");
        assertThat(server.call("LRANGE t:live 0 -1")).isEqualTo("1 2");
        assertThat(server.call("TTL t:live")).isEqualTo("-1");
        assertThat(Long.parseLong(server.call("TTL t:gone"))).isBetween(90_000L, 100_000L);
    }

    @Test
    void lostFieldsComeBackWithTheirDeadlines() {
        restore(ExitCode.OK, "--prefix e: --yes");
        assertThat(server.call("HPEXPIRETIME e:hash FIELDS 1 f")).isEqualTo("4000000000000");
        assertThat(restore(ExitCode.OK, "--prefix e:")).containsPattern("same +1 ");
        restore(ExitCode.OK, "--prefix e: --as beside: --yes");
        assertThat(server.call("HPEXPIRETIME beside:hash FIELDS 1 f")).isEqualTo("4000000000000");

        server.call("HDEL e:hash f", "HPEXPIREAT e:hash 4000000000007 FIELDS 1 g");
        restore(ExitCode.OK, "--prefix e: --merge --yes");
        assertThat(server.call("HPEXPIRETIME e:hash FIELDS 2 f g")).isEqualTo("4000000000000 4000000000007");
    }

    @Test
    void aLostGroupContinuesWhereItWas() {
        server.call("XADD s:events 9-0 n 9");
        restore(ExitCode.OK, "--prefix s: --merge --yes");
        assertThat(server.call("XRANGE s:events - +")).isEqualTo("2-0 n 2 3-0 n 3 4-0 n 4 5-0 n 5 9-0 n 9");
        assertThat(server.call("XPENDING s:events billing")).isEqualTo("1 3-0 3-0 ann 1");
        assertThat(server.call("XINFO GROUPS s:events")).endsWith("entries-read 3 lag 3");
        assertThat(server.call("XREADGROUP GROUP billing bo STREAMS s:events >"))
                .isEqualTo("s:events 4-0 n 4 5-0 n 5 9-0 n 9");
    }

    @Test
    void entriesThatANewGroupHasPassedBecomePending() {
        server.call(
                "XGROUP CREATE s:events billing $ MKSTREAM",
                "XADD s:events 9-0 n 9",
                "XREADGROUP GROUP billing bo NOACK STREAMS s:events >");
        restore(ExitCode.OK, "--prefix s: --merge --yes");
        assertThat(shell.err()).contains("XAUTOCLAIM");
        assertThat(server.call("XPENDING s:events billing")).isEqualTo("3 3-0 5-0 ann 1 varve-undo 2");
        assertThat(server.call("XINFO GROUPS s:events")).endsWith("last-delivered-id 9-0 entries-read 6 lag 0");
        assertThat(server.call("XAUTOCLAIM s:events billing bo 0 0 JUSTID")).isEqualTo("0-0 3-0 4-0 5-0");
    }

    @Test
    void aNewGroupDoesNotDeliverWhatTheLostOneHadDelivered() {
        server.call("XGROUP CREATE s:events billing 0 MKSTREAM");
        restore(ExitCode.OK, "--prefix s: --merge --yes");
        assertThat(server.call("XREADGROUP GROUP billing bo STREAMS s:events >"))
                .isEqualTo("s:events 4-0 n 4 5-0 n 5");
    }

    @Test
    void aLiveEntryWinsItsIdAndTheStreamIsNamed() {
        server.call("XADD s:events 4-0 n live");
        assertThat(restore(ExitCode.FAILED, "--prefix s: --merge --yes")).contains("lacking    s:events\n");
        assertThat(server.call("XRANGE s:events - +")).isEqualTo("2-0 n 2 3-0 n 3 4-0 n live 5-0 n 5");
    }

    @Test
    void anotherDatabaseIsMergedAndRestoredBeside() {
        server.call("SELECT 3", "RPUSH queue 3", "SELECT 0");
        restore(ExitCode.OK, "--prefix @redis-db/3/ --as @redis-db/3/old: --yes");
        restore(ExitCode.OK, "--prefix @redis-db/3/ --merge --yes");
        String merged = server.call("SELECT 3", "LRANGE queue 0 -1");
        String beside = server.call("LRANGE old:queue 0 -1");
        assertThat(server.call("SELECT 0", "DBSIZE")).isEqualTo("0");
        assertThat(merged).isEqualTo("1 2 3");
        assertThat(beside).isEqualTo("1 2");
    }

    /** Repeats a command, which is cut off after each write of items, until it ends. Returns the number of cuts. */
    private int repeatWithCuts(String options, Runnable between) throws IOException {
        AtomicInteger cuts = new AtomicInteger();
        try (Gateway gateway = new Gateway(batch -> {
            boolean writesItems = batch.contains("\"items\":[") && !batch.contains("\"items\":[]");
            cuts.addAndGet(writesItems ? 1 : 0);
            return !writesItems;
        })) {
            for (int runs = 1; restore(shell, gateway.url(), options) != ExitCode.OK; runs++) {
                assertThat(cuts).as(shell.out() + shell.err()).hasValue(runs);
                between.run();
            }
        }
        return cuts.get();
    }

    private static List<String> lostJobs() {
        return List.of(words(1, MANY, "job#-" + "x".repeat(200)).split(" "));
    }

    private static void take(List<String> taken, int count) {
        String jobs = server.call("LPOP big:list " + count);
        taken.addAll(jobs.isEmpty() ? List.of() : List.of(jobs.split(" ")));
    }

    @Test
    void aMergeIsCutOffAfterEveryWriteWhileConsumersEmptyTheQueue() throws IOException {
        server.call("HSET big:hash live 1", "ZADD big:zset 0 live", "XADD big:stream * n live");
        List<String> taken = new ArrayList<>();
        int cuts = repeatWithCuts("--prefix big: --merge --yes", () -> {
            take(taken, MANY);
            server.call("HINCRBY big:hash live 1");
        });
        assertThat(cuts).isGreaterThan(10);
        assertThat(taken.stream().sorted().toList())
                .isEqualTo(lostJobs().stream().sorted().toList());
        assertThat(Stream.of("HLEN big:hash", "ZCARD big:zset", "XLEN big:stream")
                        .map(server::call))
                .containsOnly(String.valueOf(MANY + 1));
        assertThat(server.call("XINFO STREAM big:stream")).contains("entries-added " + (MANY + 1));
    }

    @Test
    void aRestoreBesideTheLiveKeysIsCutOffAfterEveryWrite() throws IOException {
        server.call("RPUSH big:list live");
        assertThat(repeatWithCuts("--prefix big: --as old: --yes", () -> {})).isGreaterThan(6);
        assertThat(restore(ExitCode.OK, "--prefix big: --as old:")).containsPattern("same +4 ");
        assertThat(server.call("LRANGE old:list 0 -1")).isEqualTo(String.join(" ", lostJobs()));
        assertThat(server.call("LRANGE big:list 0 -1")).isEqualTo("live");
        assertThat(server.call("DBSIZE")).isEqualTo("5");
        assertThat(restore(ExitCode.OK, "--all --as all/ --list")).contains("missing    all/a:city\n");
        restore(ExitCode.USAGE, "--prefix big: --as big:");
    }

    @Test
    void aQueueThatChangesBeforeEveryWriteIsMergedInOrder() throws IOException {
        AtomicInteger pushed = new AtomicInteger();
        try (Gateway gateway = new Gateway(_ ->
                !server.call("RPUSH big:list live" + pushed.incrementAndGet()).isEmpty())) {
            assertThat(restore(shell, gateway.url(), "--prefix big:list --merge --yes"))
                    .as(shell.err())
                    .isZero();
        }
        assertThat(server.call("LRANGE big:list 0 -1"))
                .isEqualTo(String.join(" ", lostJobs()) + " " + words(1, pushed.get(), "live#"));
    }

    @Test
    void ofTwoMergesAtOnceOneStops() throws IOException {
        server.call("RPUSH big:list live");
        AtomicInteger parts = new AtomicInteger();
        AtomicInteger other = new AtomicInteger(-1);
        try (Gateway gateway = new Gateway(batch -> {
            if (batch.contains("\"list\"") && parts.incrementAndGet() == 2) {
                other.set(restore(new Shell(), server.url, "--prefix big:list --merge --yes"));
            }
            return true;
        })) {
            assertThat(restore(shell, gateway.url(), "--prefix big:list --merge --yes"))
                    .isEqualTo(ExitCode.FAILED);
        }
        assertThat(shell.err()).contains("Another command merges the same keys");
        assertThat(other).hasValue(ExitCode.OK);
        assertThat(server.call("LRANGE big:list 0 -1")).isEqualTo(String.join(" ", lostJobs()) + " live");
    }

    @Test
    void anUnfinishedMergeOfAnotherMomentOrOtherDataInTheJournalStopTheCommand() {
        server.call("HSET a:@varve-undo revision 677b0bfd6bec8399-811 prefix a: pass 1 key a:list items 2");
        restore(ExitCode.FAILED, "--prefix a: --merge --yes");
        assertThat(shell.err()).contains("--to 677b0bfd6bec8399-811");
        server.call("SET a:@varve-undo mine");
        restore(ExitCode.FAILED, "--prefix a: --merge --yes");
        assertThat(shell.err()).contains("which has other data");
        assertThat(server.call("DBSIZE")).isEqualTo("1");
    }

    @Test
    void theRightToWriteThePrefixAndSmallBatchesAreEnough() throws IOException {
        try (Server small = new Server("small", StoreOptions.defaults().withMaxBatchBytes(64 << 10));
                VarveClient admin = VarveClient.connect(small.url)) {
            small.call("RPUSH big:list live");
            ToolClient.of(admin).document("PUT", "/v1/users/app", null, "{\"rights\":[{\"write\":\"big:\"}]}");
            String secret = ToolClient.of(admin)
                    .document("POST", "/v1/users/app/secrets", null, null)
                    .text()
                    .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
            shell.environment.put("VARVE_SECRET", secret);
            assertThat(restore(shell, small.url, "--prefix big: --as old: --yes"))
                    .isEqualTo(ExitCode.FAILED);
            assertThat(restore(shell, small.url, "--prefix big: --merge --yes"))
                    .as(shell.out() + shell.err())
                    .isZero();
            assertThat(small.call("LRANGE big:list 0 -1")).isEqualTo(String.join(" ", lostJobs()) + " live");
            assertThat(small.call("XLEN big:stream")).isEqualTo(String.valueOf(MANY));
        }
    }
}
