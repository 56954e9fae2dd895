package dev.varve.server;

import dev.varve.server.http.Endpoints;

/** The routes of a server with all features. */
public final class AllRoutes {
    public static final Endpoints TABLE = Node.routes(VarveServer.features());

    private AllRoutes() {}
}
