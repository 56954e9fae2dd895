package dev.varve.http.routes;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.AllRoutes;
import dev.varve.server.VarveServer;
import dev.varve.service.Permission;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Every route is requested with every right. {@link EndpointsTest} has the right that each one needs. */
@Timeout(120)
class RouteRightsTest {

    /** Queries and bodies of routes that need them. Without these, a route answers 400 before it looks at rights. */
    private static final Map<String, String> QUERIES = Map.ofEntries(
            entry("GET /read", "?key=k"),
            entry("HEAD /read", "?key=k"),
            entry("GET /range", "?start=a&end=z"),
            entry("HEAD /range", "?start=a&end=z"),
            entry("GET /v1/key", "?key=k"),
            entry("HEAD /v1/key", "?key=k"),
            entry("GET /v1/items", "?key=k"),
            entry("HEAD /v1/items", "?key=k"),
            entry("PUT /v1/key", "?key=k"),
            entry("DELETE /v1/key", "?key=k"),
            entry("DELETE /v1/keys", "?prefix=k"),
            entry("POST /v1/increment", "?key=n"),
            entry("GET /v1/backup/log", "?from=0"),
            entry("HEAD /v1/backup/log", "?from=0"),
            entry("DELETE /v1/backup/status", "?repository=r"),
            entry("POST /v1/admin/events/restores", "?prefix=k&to=2026-01-01T00:00:00Z"),
            entry("POST /v1/shards/merge", "?shard=1&with=2"),
            entry("POST /v1/shards/move", "?shard=1&to=n2"),
            entry("POST /v1/shards/recover", "?shard=1&from=n2"),
            entry("POST /v1/shards/restore", "?shard=1&from=n2"),
            entry("PUT /v1/shards/drained", "?id=n2"),
            entry("DELETE /v1/shards/drained", "?id=n2"),
            entry("POST /v1/shards/cancel", "?job=1"),
            entry("PUT /v1/shards/kept", "?prefix=k"),
            entry("DELETE /v1/shards/kept", "?prefix=k"),
            entry("PUT /v1/quotas", "?prefix=k&max_bytes=1000000000"),
            entry("DELETE /v1/quotas", "?prefix=k"),
            entry("PUT /put", "?key=k"),
            entry("DELETE /delete", "?key=k"),
            entry("POST /v1/cluster/members", "?id=n2"),
            entry("DELETE /v1/cluster/members", "?id=n2"));

    private static final Map<String, String> BODIES = Map.of(
            "POST /v1/batch",
            "{\"do\":[{\"put\":{\"key\":\"k\",\"value\":\"1\"}}]}",
            "POST /v1/read",
            "{\"keys\":[\"k\"]}",
            "POST /batchput",
            "{\"k\":\"1\"}",
            "PUT /v1/users/{id}",
            "{\"rights\":[]}");

    private final HttpClient client = HttpClient.newHttpClient();

    private HttpResponse<InputStream> send(
            VarveServer server, String method, String target, @Nullable String secret, String body) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target))
                .method(method, BodyPublishers.ofString(body));
        if (secret != null) {
            request.header("Authorization", "Bearer " + secret);
        }
        return client.send(request.build(), BodyHandlers.ofInputStream()); // A watch does not end by itself.
    }

    private String add(VarveServer server, @Nullable String by, String name, String right) throws Exception {
        send(server, "PUT", "/v1/users/" + name, by, "{\"rights\":[" + right + "]}")
                .body()
                .close();
        try (InputStream answer =
                send(server, "POST", "/v1/users/" + name + "/secrets", by, "").body()) {
            return new String(answer.readAllBytes(), UTF_8).replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        }
    }

    @Test
    void everyRouteNeedsItsRight(@TempDir Path directory) throws Exception {
        try (VarveServer server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build())) {
            String admin = add(server, null, "root", "{\"admin\":true}");
            Map<String, @Nullable String> secrets = new LinkedHashMap<>();
            secrets.put("stranger", null);
            secrets.put("nobody", add(server, null, "nobody", ""));
            secrets.put("monitor", add(server, null, "monitor", "{\"monitor\":true}"));
            secrets.put("reader", add(server, null, "reader", "{\"read\":\"\"}"));
            secrets.put("writer", add(server, null, "writer", "{\"write\":\"\"}"));
            secrets.put("backup", add(server, null, "backup", "{\"monitor\":true},{\"read\":\"\"}"));
            secrets.put("admin", admin);
            send(server, "PUT", "/v1/users/anonymous", admin, "{\"rights\":[]}")
                    .body()
                    .close();
            for (Endpoint endpoint : AllRoutes.TABLE.all()) {
                for (String method : endpoint.methods()) {
                    String line = method + " " + endpoint.path();
                    String target = endpoint.path().replace("{id}", "someone") + QUERIES.getOrDefault(line, "");
                    for (Map.Entry<String, @Nullable String> user : secrets.entrySet()) {
                        HttpResponse<InputStream> answer =
                                send(server, method, target, user.getValue(), BODIES.getOrDefault(line, ""));
                        answer.body().close();
                        // The usage of all keys also needs the right to read them, and this batch has a change.
                        Permission needed = switch (endpoint.path()) {
                            case "/v1/admin/usage" -> Permission.BACKUP;
                            case "/v1/batch" -> Permission.WRITE;
                            default -> endpoint.permission();
                        };
                        int refusal = refusal(needed, user.getKey());
                        if (refusal == 0) {
                            assertThat(answer.statusCode())
                                    .as("%s: %s", user.getKey(), line)
                                    .isNotIn(401, 403);
                        } else {
                            assertThat(answer.statusCode())
                                    .as("%s: %s", user.getKey(), line)
                                    .isEqualTo(refusal);
                        }
                    }
                }
            }
        }
        client.close();
    }

    private static int refusal(Permission needed, String user) {
        boolean allowed = switch (needed) {
            case NONE -> true;
            case ANY_USER -> !user.equals("stranger");
            case READ -> List.of("reader", "writer", "backup", "admin").contains(user);
            case WRITE -> List.of("writer", "admin").contains(user);
            case MONITOR -> List.of("monitor", "backup", "admin").contains(user);
            case BACKUP -> List.of("backup", "admin").contains(user);
            case ADMIN -> user.equals("admin");
        };
        return allowed ? 0 : user.equals("stranger") ? 401 : 403;
    }
}
