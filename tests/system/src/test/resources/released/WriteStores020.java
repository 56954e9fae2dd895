import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Writes stores of version 0.2.0: server.zip, cluster.zip (three nodes) and {@linkplain WriteEmbedded020 embedded.zip}.
 * The servers get users, are stopped and started once, and are killed under load. So the tables and the log behind them
 * both have users, deadlines, counters, remembered requests and Redis transactions, which need level 3.
 *
 * <p>Besides those of {@link StoreArchive}, the archives of servers have these lists:
 *
 * <pre>
 * admin      the secret of an administrator
 * deadlines  key in hexadecimal, and its deadline in milliseconds since 1970, ten years away or more
 * overdue    key in hexadecimal, whose deadline was some seconds behind the kill
 * requests   requests and the answers that they must get, separated by tabs: secret, Idempotency-Key, method, target,
 *            body, status, and for a remembered request Varve-Revision and the body of a successful answer
 * </pre>
 */
class WriteStores020 {

    private static final int WRITERS = 4;
    private static final int STEPS = 400;
    static final int OVERDUE_SECONDS = 5;

    final String varve;
    final int port;
    final List<String> nodes;
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    final StoreArchive lists = new StoreArchive();
    private final List<Process> processes = new ArrayList<>();
    String admin = "";
    volatile boolean killed;

    /** Has a folder for each node, from the start on. */
    Path home;

    /** The nodes have consecutive ports: for HTTP, then for each other, then for Redis clients. */
    WriteStores020(String varve, int port, List<String> nodes) {
        this.varve = varve;
        this.port = port;
        this.nodes = nodes;
    }

    public static void main(String[] arguments) throws Exception {
        Path target = Files.createDirectories(Path.of(arguments[1]));
        int port = Integer.parseInt(arguments[2]);
        WriteEmbedded020.write(target.resolve("embedded.zip"), WriteEmbedded020.class);
        new WriteStores020(arguments[0], port, List.of("server")).write(target.resolve("server.zip"));
        new WriteStores020(arguments[0], port + 3, List.of("n1", "n2", "n3")).write(target.resolve("cluster.zip"));
    }

    void write(Path archive) throws Exception {
        Path directory = Files.createTempDirectory("varve-released");
        try {
            start(directory);
            firstPhase();
            for (Process process : processes) {
                process.destroy();
                process.waitFor();
            }
            start(directory);
            load("second", true);
        } finally {
            kill();
        }
        completeLists();
        lists.pack(archive, directory);
    }

    /** Closes the server to strangers, and writes what the tables are to have. */
    void firstPhase() throws Exception {
        admin = user("ann", "{\"admin\":true}", "");
        lists.add("admin", admin);
        expect(200, admin, "PUT", "/v1/users/anonymous", "{\"rights\":[{\"write\":\"public/\"}]}");
        probe(401, "", "GET", "/v1/key?key=first/0/counter");
        load("first", false);
        flush();
    }

    /** Lets a later version write more in each phase. Returns the writers that run beside the others. */
    List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
        return List.of();
    }

    /** Lets a later version add to the lists when all writers have ended. */
    void completeLists() throws Exception {}

    /** Lets a later version give the servers more options. */
    List<String> furtherOptions() {
        return List.of();
    }

    void start(Path directory) throws IOException, InterruptedException {
        home = directory;
        processes.clear();
        for (int i = 0; i < nodes.size(); i++) {
            List<String> command = new ArrayList<>(List.of(varve, "server", "--memory=40MiB", "--log-level=warn"));
            command.add("--data=" + directory.resolve(nodes.get(i)).resolve("data"));
            command.add("--http=127.0.0.1:" + (port + i));
            command.add("--resp=127.0.0.1:" + redisPort(i));
            command.addAll(furtherOptions());
            if (nodes.size() > 1) {
                command.addAll(List.of("--node-id=" + nodes.get(i), "--raft=127.0.0.1:" + (port + 3 + i)));
                command.add("--peers=n1=127.0.0.1:%d,n2=127.0.0.1:%d,n3=127.0.0.1:%d"
                        .formatted(port + 3, port + 4, port + 5));
                command.addAll(i == 0 ? List.of("--bootstrap") : List.of());
            }
            ProcessBuilder process = new ProcessBuilder(command).inheritIO();
            process.environment().put("VARVE_JAVA_OPTS", "-Xmx160m -XX:TieredStopAtLevel=1 -Dvarve.warm-up=false");
            processes.add(process.start());
        }
        for (int i = 0; i < nodes.size(); i++) {
            while (!isReady(i)) {
                require(processes.get(i).isAlive(), "a node has ended");
                Thread.sleep(100);
            }
        }
    }

    int redisPort(int node) {
        return port + 2 * nodes.size() + node;
    }

    private boolean isReady(int node) throws InterruptedException {
        try {
            return send(node, "", "", "GET", "/readyz", "").statusCode() == 200;
        } catch (IOException notListening) {
            return false;
        }
    }

    void kill() throws InterruptedException {
        killed = true;
        processes.forEach(Process::destroyForcibly);
        for (Process process : processes) {
            process.waitFor();
        }
    }

    /** Creates users, and writes keys that begin with the name of the phase. */
    void load(String phase, boolean last) throws Exception {
        String secret = users(phase);
        requests(phase, secret);
        Semaphore steps = new Semaphore(0);
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Future<Void>> writers = new ArrayList<>();
            furtherWriters(phase, last).forEach(writer -> writers.add(threads.submit(writer)));
            for (int i = 0; i < WRITERS; i++) {
                Writer writer = new Writer(phase + "/" + i + "/", secret, i % nodes.size());
                writers.add(threads.submit(() -> writer.run(last ? Integer.MAX_VALUE : STEPS / WRITERS, steps)));
            }
            if (last) {
                try {
                    require(steps.tryAcquire(STEPS, 2, TimeUnit.MINUTES), "the writers do not get on");
                    overdue();
                } finally {
                    kill();
                }
            }
            for (Future<Void> writer : writers) {
                writer.get();
            }
        }
    }

    /** Fills the memtables with long keys until every node has flushed, and deletes these keys. */
    void flush() throws Exception {
        List<String> before = flushes();
        for (int round = 0; !Collections.disjoint(before, flushes()); round++) {
            StringJoiner batch = new StringJoiner(",", "{", "}");
            for (int i = 0; i < 50; i++) {
                batch.add("\"filler/%d/%d/%s\":\"\"".formatted(round, i, "x".repeat(4000)));
            }
            expect(200, admin, "POST", "/batchput", batch.toString());
            Thread.sleep(300);
        }
        expect(204, admin, "DELETE", "/v1/keys?prefix=filler/", "");
    }

    /** Returns the name of each node with the number of its flushes. */
    private List<String> flushes() throws Exception {
        List<String> flushes = new ArrayList<>();
        for (int i = 0; i < nodes.size(); i++) {
            String node = nodes.get(i);
            send(i, admin, "", "GET", "/metrics", "").body().lines()
                    .filter(line -> line.startsWith("varve_flushes_total"))
                    .forEach(line -> flushes.add(node + " " + line));
        }
        return flushes;
    }

    /** Creates a user of each kind, and returns the secret of the one that writes. */
    private String users(String phase) throws Exception {
        String key = "/v1/key?key=" + phase + "/0/counter";
        String writer = user(phase + "-writer", "{\"write\":\"" + phase + "/\"}", "");
        probe(200, writer, "GET", key);
        probe(403, writer, "GET", "/v1/key?key=other");
        String removed = secret(phase + "-writer", "");
        expect(204, admin, "DELETE", "/v1/users/" + phase + "-writer/secrets/" + removed.substring(4, 12), "");
        probe(401, removed, "GET", key);
        String reader = user(phase + "-reader", "{\"read\":\"" + phase + "/\"}", "?expires=3660d");
        probe(200, reader, "GET", key);
        probe(403, reader, "DELETE", key);
        String monitor = user(phase + "-monitor", "{\"monitor\":true}", "");
        probe(200, monitor, "GET", "/v1/cluster");
        probe(403, monitor, "GET", key);
        probe(401, user(phase + "-disabled", "{\"admin\":true}", ""), "GET", key);
        expect(200, admin, "PUT", "/v1/users/" + phase + "-disabled", "{\"disabled\":true,\"rights\":[{\"admin\":true}]}");
        probe(401, user(phase + "-removed", "{\"admin\":true}", ""), "GET", key);
        expect(204, admin, "DELETE", "/v1/users/" + phase + "-removed", "");
        return writer;
    }

    String user(String name, String right, String expires) throws Exception {
        expect(200, admin, "PUT", "/v1/users/" + name, "{\"rights\":[" + right + "]}");
        return secret(name, expires);
    }

    private String secret(String user, String expires) throws Exception {
        String answer = expect(200, admin, "POST", "/v1/users/" + user + "/secrets" + expires, "");
        return answer.substring(answer.indexOf("vrv_"), answer.lastIndexOf('"'));
    }

    /** Makes a remembered request of each kind. */
    private void requests(String phase, String secret) throws Exception {
        String key = "/v1/key?key=" + phase;
        remembered(200, "", phase, "PUT", "/put?key=public/" + phase, "anonymous");
        stored("public/" + phase, "anonymous");
        remembered(404, secret, phase, "DELETE", key + "/late", ""); // Each user has names of its own.
        expect(204, secret, "PUT", key + "/late", "stays");
        stored(phase + "/late", "stays");
        String create = "{\"if\":[{\"key\":\"%1$s/lock\",\"exists\":false}],\"do\":[{\"increment\":{\"key\":\"%1$s/lock\"}}]}";
        remembered(200, secret, phase + "-created", "POST", "/v1/batch", create.formatted(phase));
        remembered(412, secret, phase + "-refused", "POST", "/v1/batch", create.formatted(phase));
        remembered(204, secret, phase + "-range", "DELETE", "/v1/keys?prefix=" + phase + "/lock", "");
        stored(phase + "/lock", null);
        String slot = "@session-of-the-" + phase + "-phase/7/";
        String increment = "/v1/increment?by=3&key=" + phase + "/slot";
        require(send(0, secret, slot + 1, "POST", increment, "").statusCode() == 200, "an increment failed");
        remembered(200, secret, slot + 2, "POST", increment, "");
        lists.add("requests", String.join("\t", secret, slot + 1, "POST", increment, "", "422"));
        stored(phase + "/slot", "6");
        remembered(204, secret, phase + "-lease", "PUT", key + "/lease&ttl=3660d", "first");
        expect(204, secret, "PUT", key + "/lease", "renewed without a deadline");
        stored(phase + "/lease", "renewed without a deadline");
        String large = new String(StoreArchive.value(7, 300_000), UTF_8);
        expect(204, secret, "PUT", key + "/large", large);
        stored(phase + "/large", large);
    }

    /** Lets a later version write more that ends soon after the kill. */
    void overdue() throws Exception {
        overdueStrings();
    }

    /** Creates a secret and keys that are valid at the kill, and end soon after it. The keys end last. */
    final void overdueStrings() throws Exception {
        long start = System.nanoTime();
        probe(401, secret("ann", "?expires=" + OVERDUE_SECONDS + "s"), "GET", "/v1/whoami");
        expect(204, admin, "PUT", "/v1/key?key=overdue/revived&ttl=" + OVERDUE_SECONDS + "s", "ends");
        expect(204, admin, "PUT", "/v1/key?key=overdue/revived", "stays");
        stored("overdue/revived", "stays");
        for (int i = 0; i < 3; i++) {
            expect(204, admin, "PUT", "/v1/key?key=overdue/" + i + "&ttl=" + OVERDUE_SECONDS + "s", "ends");
            lists.add("overdue", hex("overdue/" + i));
            stored("overdue/" + i, null);
        }
        require(System.nanoTime() - start < TimeUnit.SECONDS.toNanos(OVERDUE_SECONDS - 1), "too slow; try again");
    }

    /** A write whose answer may never come. */
    private interface Write {
        void run() throws Exception;
    }

    /** Writes keys of its own through one node, by HTTP and as a Redis client. */
    private final class Writer {

        private final String prefix;
        private final String secret;
        private final int node;
        private final Random random;
        private final Map<String, String> values = new HashMap<>();
        private Socket redis;
        private BufferedReader replies;

        Writer(String prefix, String secret, int node) {
            this.prefix = prefix;
            this.secret = secret;
            this.node = node;
            this.random = new Random(prefix.hashCode());
        }

        Void run(int count, Semaphore steps) throws Exception {
            try (Socket socket = new Socket("127.0.0.1", redisPort(node))) {
                redis = socket;
                replies = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
                redis("AUTH " + secret);
                for (int i = 0; i < count; i++) {
                    step(i);
                    steps.release();
                }
            } catch (IOException | IllegalStateException e) {
                if (!killed) {
                    throw e;
                }
            }
            return null;
        }

        private void step(int number) throws Exception {
            String key = prefix + "%02d".formatted(random.nextInt(30));
            String fresh = prefix + "until/" + number;
            String value = new String(StoreArchive.value(number, number % 25 == 1 ? 4000 : random.nextInt(200) + 1), UTF_8);
            switch (number % 10) {
                case 0, 5 -> {
                    String counter = prefix + "counter";
                    String target = "/v1/increment?key=" + counter;
                    change(counter, next(counter), () -> remembered(200, secret, prefix + number, "POST", target, ""));
                }
                case 2 -> {
                    String target = "/v1/key?key=" + fresh + "&ttl=3660d";
                    change(fresh, value, () -> {
                        expect(204, secret, "PUT", target, value);
                        noteDeadline(fresh);
                    });
                }
                case 4 ->
                    change(fresh, "1", () -> { // A counter that ends in a hundred years.
                        redis("MULTI", "INCR " + fresh, "EXPIRE " + fresh + " 3155760000", "EXEC");
                        noteDeadline(fresh);
                    });
                case 6 -> {
                    String text = values.getOrDefault(key, "") + "+" + number;
                    change(key, text, () -> redis("APPEND " + key + " +" + number));
                }
                case 8 -> change(key, null, () -> redis("DEL " + key));
                default -> change(key, value, () -> expect(204, secret, "PUT", "/v1/key?key=" + key, value));
            }
        }

        private String next(String counter) {
            return Long.toString(Long.parseLong(values.getOrDefault(counter, "0")) + 1);
        }

        /** Lists both the old and the new value of a key until the write is answered. */
        private void change(String key, String value, Write write) throws Exception {
            lists.keys.put(hex(key), List.of(text(values.get(key)), text(value)));
            write.run();
            values.compute(key, (_, _) -> value);
            stored(key, value);
        }

        private void noteDeadline(String key) throws IOException {
            lists.add("deadlines", hex(key) + " " + redis("PEXPIRETIME " + key).substring(1));
        }

        /** Sends commands whose replies are simple, or arrays of simple replies. Returns the last line. */
        private String redis(String... commands) throws IOException {
            redis.getOutputStream().write((String.join("\r\n", commands) + "\r\n").getBytes(UTF_8));
            String line = "";
            for (int left = commands.length; left > 0; left--) {
                line = replies.readLine();
                require(line != null && !line.startsWith("-"), commands[0] + ": " + line);
                left += line.startsWith("*") ? Integer.parseInt(line.substring(1)) : 0;
            }
            return line;
        }
    }

    void probe(int status, String secret, String method, String target) {
        lists.add("requests", String.join("\t", secret, "", method, target, "", Integer.toString(status)));
    }

    void remembered(int status, String secret, String name, String method, String target, String body)
            throws Exception {
        HttpResponse<String> answer = send(Math.floorMod(name.hashCode(), nodes.size()), secret, name, method, target, body);
        require(answer.statusCode() == status, answer + answer.body());
        String request = String.join("\t", secret, name, method, target, body, Integer.toString(status));
        String revision = answer.headers().firstValue("Varve-Revision").orElse("");
        lists.add("requests", status < 300 ? String.join("\t", request, revision, answer.body().strip()) : request);
    }

    String expect(int status, String secret, String method, String target, String body) throws Exception {
        HttpResponse<String> answer = send(Math.floorMod(target.hashCode(), nodes.size()), secret, "", method, target, body);
        require(answer.statusCode() == status, answer + answer.body());
        return answer.body();
    }

    HttpResponse<String> send(int node, String secret, String name, String method, String target, String body)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + (port + node) + target))
                .method(method, body.isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(body));
        if (!secret.isEmpty()) {
            request.header("Authorization", "Bearer " + secret);
        }
        if (!name.isEmpty()) {
            request.header("Idempotency-Key", name);
        }
        return http.send(request.build(), BodyHandlers.ofString());
    }

    void stored(String key, String value) {
        lists.keys.put(hex(key), List.of(text(value)));
    }

    static String hex(String key) {
        return StoreArchive.hex(key.getBytes(UTF_8));
    }

    static String text(String value) {
        return value == null ? "none" : StoreArchive.text(value.getBytes(UTF_8));
    }

    static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalStateException(message);
        }
    }
}
