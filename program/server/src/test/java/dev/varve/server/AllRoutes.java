package dev.varve.server;

import dev.varve.http.Node;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.routes.Endpoints;
import dev.varve.redisserver.RedisFeature;
import dev.varve.storage.io.Environment;
import java.nio.file.Path;

/** The routes of a server with all features. */
public final class AllRoutes {
    private static final ServerOptions OPTIONS =
            ServerOptions.builder(Path.of("unused")).build();

    public static final Endpoints TABLE =
            Node.routes(VarveServer.features(OPTIONS, new RedisFeature(OPTIONS, Environment.system())));

    private AllRoutes() {}
}
