package dev.varve.http.routes;

import static java.util.Map.entry;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.AllRoutes;
import dev.varve.service.Permission;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class EndpointsTest {

    private static Endpoints.Resource at(String path) {
        return Objects.requireNonNull(AllRoutes.TABLE.at("GET", path), path);
    }

    @Test
    void aPathMayHaveAVariablePart() {
        String path = "/v1/cluster/members/n2/promote";
        assertThat(at(path).variables(path)).containsExactly("n2");
        assertThat(at(path).byMethod()).containsOnlyKeys("POST");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/v1/cluster/members/promote", "/v1/cluster/members/n2", "/read/", "/readx", "", "*"})
    void otherPathsHaveNoEndpoint(String path) {
        assertThat(AllRoutes.TABLE.at("GET", path)).isNull();
    }

    @Test
    void methodsOfOnePathMayHaveEndpointsOfTheirOwn() {
        Endpoints.Resource members = at("/v1/cluster/members");
        assertThat(members.byMethod().get("POST"))
                .isNotSameAs(members.byMethod().get("DELETE"));
        assertThat(members.allow()).isEqualTo("POST, DELETE, OPTIONS");
    }

    @Test
    void aClientThatAsksForAnotherPathIsToldAll() {
        assertThat(AllRoutes.TABLE.paths())
                .startsWith("/put, /read, /range, /batchput, /delete, /v1/key, ")
                .contains(", /v1/cluster/members/ID/promote, ")
                .endsWith("/livez, /readyz and /metrics");
    }

    /** The right that each route needs. A route that is missing here fails this test. */
    @Test
    void everyRouteHasTheRightThatTheDocumentationSays() {
        Map<String, Permission> rights = new TreeMap<>();
        for (Endpoint endpoint : AllRoutes.TABLE.all()) {
            endpoint.methods().forEach(method -> rights.put(method + " " + endpoint.path(), endpoint.permission()));
        }
        assertThat(rights)
                .containsExactlyInAnyOrderEntriesOf(Map.ofEntries(
                        entry("GET /", Permission.NONE),
                        entry("GET /v1/watch", Permission.READ),
                        entry("HEAD /v1/watch", Permission.READ),
                        entry("HEAD /", Permission.NONE),
                        entry("GET /openapi.json", Permission.NONE),
                        entry("HEAD /openapi.json", Permission.NONE),
                        entry("GET /livez", Permission.NONE),
                        entry("HEAD /livez", Permission.NONE),
                        entry("GET /readyz", Permission.NONE),
                        entry("HEAD /readyz", Permission.NONE),
                        entry("GET /v1/whoami", Permission.ANY_USER),
                        entry("HEAD /v1/whoami", Permission.ANY_USER),
                        entry("GET /v1/resp", Permission.ANY_USER),
                        entry("HEAD /v1/resp", Permission.ANY_USER),
                        entry("GET /read", Permission.READ),
                        entry("HEAD /read", Permission.READ),
                        entry("GET /range", Permission.READ),
                        entry("HEAD /range", Permission.READ),
                        entry("GET /v1/key", Permission.READ),
                        entry("HEAD /v1/key", Permission.READ),
                        entry("PUT /v1/key", Permission.WRITE),
                        entry("DELETE /v1/key", Permission.WRITE),
                        entry("GET /v1/items", Permission.READ),
                        entry("HEAD /v1/items", Permission.READ),
                        entry("GET /v1/keys", Permission.READ),
                        entry("HEAD /v1/keys", Permission.READ),
                        entry("DELETE /v1/keys", Permission.WRITE),
                        entry("POST /v1/batch", Permission.READ),
                        entry("POST /v1/read", Permission.READ),
                        entry("GET /openapi/keys.json", Permission.NONE),
                        entry("HEAD /openapi/keys.json", Permission.NONE),
                        entry("POST /v1/increment", Permission.WRITE),
                        entry("PUT /put", Permission.WRITE),
                        entry("DELETE /delete", Permission.WRITE),
                        entry("POST /batchput", Permission.WRITE),
                        entry("GET /metrics", Permission.MONITOR),
                        entry("HEAD /metrics", Permission.MONITOR),
                        entry("GET /v1/cluster", Permission.MONITOR),
                        entry("HEAD /v1/cluster", Permission.MONITOR),
                        entry("GET /v1/cluster/digests", Permission.MONITOR),
                        entry("HEAD /v1/cluster/digests", Permission.MONITOR),
                        entry("GET /v1/admin/history", Permission.MONITOR),
                        entry("HEAD /v1/admin/history", Permission.MONITOR),
                        entry("GET /v1/admin/slow", Permission.MONITOR),
                        entry("HEAD /v1/admin/slow", Permission.MONITOR),
                        entry("GET /v1/admin/top", Permission.MONITOR),
                        entry("HEAD /v1/admin/top", Permission.MONITOR),
                        entry("GET /v1/admin/usage", Permission.MONITOR),
                        entry("HEAD /v1/admin/usage", Permission.MONITOR),
                        entry("GET /v1/admin/findings", Permission.MONITOR),
                        entry("HEAD /v1/admin/findings", Permission.MONITOR),
                        entry("GET /v1/admin/events", Permission.MONITOR),
                        entry("HEAD /v1/admin/events", Permission.MONITOR),
                        entry("POST /v1/admin/events/restores", Permission.WRITE),
                        entry("GET /v1/admin/damage", Permission.MONITOR),
                        entry("HEAD /v1/admin/damage", Permission.MONITOR),
                        entry("POST /v1/backup/holds", Permission.BACKUP),
                        entry("PUT /v1/backup/holds/{id}", Permission.BACKUP),
                        entry("DELETE /v1/backup/holds/{id}", Permission.BACKUP),
                        entry("GET /v1/backup/holds/{id}/{id}", Permission.BACKUP),
                        entry("HEAD /v1/backup/holds/{id}/{id}", Permission.BACKUP),
                        entry("GET /v1/backup/log", Permission.BACKUP),
                        entry("HEAD /v1/backup/log", Permission.BACKUP),
                        entry("GET /v1/backup/status", Permission.MONITOR),
                        entry("HEAD /v1/backup/status", Permission.MONITOR),
                        entry("PUT /v1/backup/status", Permission.BACKUP),
                        entry("DELETE /v1/backup/status", Permission.ADMIN),
                        entry("POST /v1/cluster/members", Permission.ADMIN),
                        entry("DELETE /v1/cluster/members", Permission.ADMIN),
                        entry("POST /v1/cluster/members/{id}/promote", Permission.ADMIN),
                        entry("POST /v1/cluster/transfer-leadership", Permission.ADMIN),
                        entry("POST /v1/cluster/compare", Permission.ADMIN),
                        entry("GET /v1/quotas", Permission.MONITOR),
                        entry("HEAD /v1/quotas", Permission.MONITOR),
                        entry("PUT /v1/quotas", Permission.ADMIN),
                        entry("DELETE /v1/quotas", Permission.ADMIN),
                        entry("GET /v1/shards", Permission.MONITOR),
                        entry("HEAD /v1/shards", Permission.MONITOR),
                        entry("POST /v1/shards/enable", Permission.ADMIN),
                        entry("POST /v1/shards/split", Permission.ADMIN),
                        entry("POST /v1/shards/merge", Permission.ADMIN),
                        entry("POST /v1/shards/move", Permission.ADMIN),
                        entry("POST /v1/shards/recover", Permission.ADMIN),
                        entry("POST /v1/shards/restore", Permission.ADMIN),
                        entry("POST /v1/shards/cancel", Permission.ADMIN),
                        entry("POST /v1/shards/balancer", Permission.ADMIN),
                        entry("PUT /v1/shards/drained", Permission.ADMIN),
                        entry("DELETE /v1/shards/drained", Permission.ADMIN),
                        entry("PUT /v1/shards/kept", Permission.ADMIN),
                        entry("DELETE /v1/shards/kept", Permission.ADMIN),
                        entry("POST /v1/admin/scrub", Permission.ADMIN),
                        entry("GET /v1/users", Permission.ADMIN),
                        entry("HEAD /v1/users", Permission.ADMIN),
                        entry("GET /v1/users/{id}", Permission.ADMIN),
                        entry("HEAD /v1/users/{id}", Permission.ADMIN),
                        entry("PUT /v1/users/{id}", Permission.ADMIN),
                        entry("DELETE /v1/users/{id}", Permission.ADMIN),
                        entry("POST /v1/users/{id}/secrets", Permission.ADMIN),
                        entry("DELETE /v1/users/{id}/secrets/{id}", Permission.ADMIN)));
    }
}
