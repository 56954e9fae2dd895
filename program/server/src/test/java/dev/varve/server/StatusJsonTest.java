package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.Node;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.ClusterView.CertificateView;
import dev.varve.replication.members.ClusterView.MemberView;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pins the exact bytes of the status routes, which scripts and older programs read. */
@Timeout(60)
class StatusJsonTest {

    /** Results that replace those of the served store, by the name of its method. */
    private final Map<String, Object> results = new ConcurrentHashMap<>();

    private final ExecutorService reads = Executors.newCachedThreadPool();
    private ServedStore store;
    private Node ports;
    private RawClient client;

    @BeforeEach
    void start(@TempDir Path data) throws IOException {
        store = new StandaloneStore(Store.open(data, StoreOptions.defaults()), "a", reads);
        ServedStore served = (ServedStore) Proxy.newProxyInstance(
                ServedStore.class.getClassLoader(),
                new Class<?>[] {ServedStore.class, Replica.class},
                (self, method, arguments) -> results.containsKey(method.getName())
                        ? results.get(method.getName())
                        : method.invoke(store, arguments));
        results.put("replica", served);
        ServerOptions options = ServerOptions.builder(data).http("127.0.0.1", 0).build();
        ports = new Node(
                options,
                Environment.system(),
                new ReadPool(reads, 10),
                VarveServer.features(options, new RedisFeature(options, Environment.system())),
                null);
        ports.serve(served, new Journal(Environment.system(), options.data(), null), null, List.of());
        client = new RawClient(ports.http().address());
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        ports.close();
        reads.close();
        store.close();
    }

    private String get(String path) throws IOException {
        return client.exchange(head("GET " + path)).text();
    }

    @Test
    void theCluster() throws IOException {
        Instant expires = Instant.parse("2031-02-03T04:05:06Z");
        List<CertificateView> certificates =
                List.of(new CertificateView("http", expires, false), new CertificateView("raft", expires, true));
        List<MemberView> members = List.of(
                new MemberView("a", "h:1", true, false, true, "leader", 9, 8, 1, "", "0.3.0", 2, certificates),
                new MemberView("b", null, false, true, false, "unknown", 0, 0, 9, "\"no\"\n", "", null, List.of()));
        List<ClusterView.Awaited> awaited = List.of(new ClusterView.Awaited("c", true));
        results.put("view", new ClusterView("c1", "a", null, 4, 2, members, awaited, ClusterView.CatchUp.NONE));

        assertThat(get("/v1/cluster")).isEqualTo("""
                {"cluster":"c1","node":"a","leader":null,"term":4,"level":2,"oldestVersion":"0.2.0","members":[\
                {"id":"a","http":"h:1","role":"leader","voter":true,"learner":false,"reachable":true,\
                "commitIndex":9,"appliedIndex":8,"lag":1,"trouble":null,"version":"0.3.0","maxLevel":2},\
                {"id":"b","http":null,"role":"unknown","voter":false,"learner":true,"reachable":false,\
                "commitIndex":0,"appliedIndex":0,"lag":9,"trouble":"\\"no\\"\\n","version":null,"maxLevel":null}],\
                "certificates":[{"id":"a","port":"http","expires":"2031-02-03T04:05:06Z","expired":false},\
                {"id":"a","port":"raft","expires":"2031-02-03T04:05:06Z","expired":true}],\
                "awaited":[{"id":"c","learner":true}]}
                """);
    }

    @Test
    void theDigests() throws IOException {
        assertThat(get("/v1/cluster/digests")).isEqualTo("""
                {"equal":null,"revision":null,"nodes":[],"differences":[]}
                """);
        results.put(
                "lastCompared",
                new ReplicaDigests(
                        17,
                        List.of(
                                new ReplicaDigests.NodeDigest("a", 3, 0xABCL, null),
                                new ReplicaDigests.NodeDigest("b", 2, -2, "no answer")),
                        List.of(new ReplicaDigests.Difference("b", new byte[] {0, 97}, new byte[] {0, -1}))));

        assertThat(get("/v1/cluster/digests")).isEqualTo("""
                {"equal":false,"revision":17,"nodes":[{"id":"a","entries":3,"digest":"0000000000000abc","trouble":null},\
                {"id":"b","entries":2,"digest":"fffffffffffffffe","trouble":"no answer"}],\
                "differences":[{"id":"b","start":"0061","end":"00ff"}]}
                """);
    }

    @Test
    void theDamage() throws IOException {
        assertThat(get("/v1/admin/damage")).isEqualTo("""
                {"running":false,"passes":0,"files":0,"bytes":0,"found":0,"repaired":0,"damages":[]}
                """);
    }

    @Test
    void theUsers() throws IOException {
        String rights = "[{\"read\":\"a\\\"b\"},{\"write\":\"\"},{\"monitor\":true}]";
        String body = "{\"rights\":" + rights + "}";
        String ann = "{\"name\":\"ann\",\"disabled\":false,\"rights\":" + rights + ",\"secrets\":[";
        String anonymous = "{\"name\":\"anonymous\",\"disabled\":false,\"rights\":[{\"admin\":true}],\"secrets\":[]";
        String put = head("PUT /v1/users/ann", "Content-Length: " + body.length() + "\r\n") + body;
        assertThat(client.exchange(put).text()).isEqualTo(ann + "]}\n");

        String created =
                client.exchange(head("POST /v1/users/ann/secrets?expires=1d")).text();
        String id = created.split("\"", -1)[3];
        String secret = created.split("\"", -1)[7];
        assertThat(created).isEqualTo("{\"id\":\"" + id + "\",\"secret\":\"" + secret + "\"}\n");
        assertThat(secret).startsWith("vrv_" + id + "_");
        assertThat(client.exchange(head("GET /v1/whoami", "Authorization: Bearer " + secret + "\r\n"))
                        .text())
                .isEqualTo("{\"name\":\"ann\",\"rights\":" + rights + "}\n");

        String times = "{\"id\":\"" + id + "\",\"created\":\"T\",\"expires\":\"T\"";
        assertThat(withoutTimes(get("/v1/users")))
                .isEqualTo("{\"users\":[" + ann + times + "}]}," + anonymous + "}]}\n");
        assertThat(withoutTimes(get("/v1/users/ann")))
                .isEqualTo(ann + times + ",\"lastUsed\":\"T\"}],\"usesKnownSince\":\"T\",\"silentNodes\":[]}\n");
        assertThat(withoutTimes(get("/v1/users/anonymous")))
                .isEqualTo(anonymous + ",\"requests\":[{\"address\":\"127.0.0.1\",\"time\":\"T\"}]}\n");
    }

    private static String withoutTimes(String json) {
        return json.replaceAll("\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\dZ", "T");
    }
}
