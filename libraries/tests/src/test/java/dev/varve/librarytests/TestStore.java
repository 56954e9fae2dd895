package dev.varve.librarytests;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import dev.varve.database.Database;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.ShardedCluster;
import dev.varve.server.VarveServer;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreOptions;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * A running store, with its database, and with writes that bypass the database.
 *
 * @param urls empty for an embedded store
 */
record TestStore(
        Database db, String urls, BiConsumer<byte[], byte[]> putter, Consumer<byte[]> prefixDeleter, Runnable closer)
        implements AutoCloseable {

    /** Outlasts the elections of a busy machine. */
    static final Duration PATIENCE = Duration.ofMinutes(2);

    static TestStore embedded(Path directory) {
        EmbeddedStore store = EmbeddedStore.open(directory, StoreOptions.defaults());
        return new TestStore(
                store.database().withTimeout(PATIENCE),
                "",
                store::put,
                prefix -> store.deleteRange(KeyRange.prefix(prefix)),
                store::close);
    }

    static TestStore server(Path directory) {
        VarveServer server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build());
        return remote(url(server.httpAddress()), server::close);
    }

    /** Takes over a cluster that runs. */
    static TestStore of(ShardedCluster cluster) {
        return remote(
                cluster.nodes().stream().map(cluster::http).map(TestStore::url).collect(Collectors.joining(",")),
                cluster::close);
    }

    private static TestStore remote(String urls, Runnable closer) {
        VarveClient client = VarveClient.connect(urls, ClientOptions.defaults().withRetryFor(PATIENCE));
        return new TestStore(client.database().withTimeout(PATIENCE), urls, client::put, client::deletePrefix, () -> {
            client.close();
            closer.run();
        });
    }

    static String url(InetSocketAddress address) {
        return "http://127.0.0.1:" + address.getPort();
    }

    void put(String key, String value) {
        putter.accept(key.getBytes(UTF_8), value.getBytes(UTF_8));
    }

    void deletePrefix(String prefix) {
        prefixDeleter.accept(prefix.getBytes(UTF_8));
    }

    @Override
    public void close() {
        closer.run();
    }
}
