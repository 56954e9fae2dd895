package dev.varve.server;

import dev.varve.http.Node;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.RedisFeature;
import dev.varve.storage.io.Environment;
import java.nio.file.Path;
import java.util.List;

/** Shows the server's table of routes to tests of other packages. */
public final class RouteTable {

    private RouteTable() {}

    /** Returns each method with its path, such as {@code GET /v1/key}. */
    public static List<String> entries() {
        ServerOptions options = ServerOptions.builder(Path.of("unused")).build();
        return Node.routes(VarveServer.features(options, new RedisFeature(options, Environment.system())))
                .all()
                .stream()
                .flatMap(endpoint -> endpoint.methods().stream().map(method -> method + " " + endpoint.path()))
                .toList();
    }
}
