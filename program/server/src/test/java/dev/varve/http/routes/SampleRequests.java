package dev.varve.http.routes;

import java.util.Map;

/** A well-formed request for each route, which is named as in {@code "PUT /v1/key"}. */
final class SampleRequests {

    /** The queries of the paths that need one. A route whose query is missing here fails the tests. */
    private static final Map<String, String> QUERIES = Map.of(
            "/read", "?key=k",
            "/put", "?key=k",
            "/delete", "?key=k",
            "/range", "?start=a&end=z",
            "/v1/key", "?key=k",
            "/v1/keys", "?prefix=k",
            "/v1/items", "?key=list",
            "/v1/increment", "?key=k",
            "/v1/backup/log", "?from=0",
            "/v1/cluster/members", "?id=n2");

    /** The queries that only one method of a path takes. */
    private static final Map<String, String> ROUTE_QUERIES = Map.ofEntries(
            Map.entry("DELETE /v1/backup/status", "?repository=r"),
            Map.entry("POST /v1/shards/recover", "?shard=1&from=n2"),
            Map.entry("POST /v1/shards/restore", "?shard=1&from=n2"),
            Map.entry("POST /v1/shards/merge", "?shard=1&with=2"),
            Map.entry("POST /v1/shards/move", "?shard=1&to=n2"),
            Map.entry("PUT /v1/shards/drained", "?id=n2"),
            Map.entry("DELETE /v1/shards/drained", "?id=n2"),
            Map.entry("POST /v1/shards/cancel", "?job=1"),
            Map.entry("PUT /v1/shards/kept", "?prefix=k"),
            Map.entry("DELETE /v1/shards/kept", "?prefix=k"),
            Map.entry("POST /v1/admin/events/restores", "?prefix=k&to=2026-01-01T00:00:00Z"),
            Map.entry("PUT /v1/quotas", "?prefix=k&max_bytes=1000000000"),
            Map.entry("DELETE /v1/quotas", "?prefix=k"));

    private static final Map<String, String> BODIES = Map.of(
            "POST /v1/batch", "{\"do\":[{\"put\":{\"key\":\"list\",\"type\":\"list\",\"items\":[\"1\"]}}]}",
            "PUT /put", "1",
            "PUT /v1/key", "1",
            "PUT /v1/backup/status", "{}",
            "POST /batchput", "{\"k\":\"1\"}",
            "PUT /v1/users/{id}", "{\"rights\":[]}");

    private SampleRequests() {}

    static String target(String route) {
        String path = route.substring(route.indexOf(' ') + 1);
        return path.replace("{id}", "someone") + QUERIES.getOrDefault(path, ROUTE_QUERIES.getOrDefault(route, ""));
    }

    static String body(String route) {
        return BODIES.getOrDefault(route, "");
    }
}
