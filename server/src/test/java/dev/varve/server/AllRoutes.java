package dev.varve.server;

import dev.varve.server.http.Endpoints;
import java.nio.file.Path;

/** The routes of a server with all features. */
public final class AllRoutes {
    public static final Endpoints TABLE = Node.routes(
            VarveServer.features(ServerOptions.builder(Path.of("unused")).build()));

    private AllRoutes() {}
}
