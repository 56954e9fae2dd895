package dev.varve.server.http;

import java.util.List;

/** Shows the server's table of routes to tests of other packages. */
public final class RouteTable {

    private RouteTable() {}

    /** Returns each method with its path, such as {@code GET /v1/key}. */
    public static List<String> entries() {
        return Endpoints.all().stream()
                .flatMap(endpoint -> endpoint.methods().stream().map(method -> method + " " + endpoint.path()))
                .toList();
    }
}
