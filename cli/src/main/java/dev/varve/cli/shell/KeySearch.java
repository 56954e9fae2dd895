package dev.varve.cli.shell;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.KeyEncoding;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import dev.varve.client.EntryJson;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Asks the server for keys that begin with what was typed. A person waits: it gives up soon, and says nothing. */
final class KeySearch implements AutoCloseable {

    private static final int KEYS_MAX = 50;
    private static final Duration PATIENCE = Duration.ofMillis(700);

    private final Map<String, String> environment;

    /** Has the secret that the environment had when it was made. Guarded by this, like the secret. */
    private VarveClient client;

    private String secret;

    /**
     * Makes ready to search, without a request.
     *
     * @param environment says where the server is; it may get another secret
     * @throws Usage if the environment is wrong
     */
    KeySearch(Map<String, String> environment) {
        this.environment = environment;
        this.secret = secret();
        this.client = connect();
    }

    private String secret() {
        return environment.getOrDefault("VARVE_SECRET", "");
    }

    private VarveClient connect() {
        ClientOptions options = ClientOptions.defaults().withRetryFor(Duration.ZERO);
        ConnectionOptions connection = new ConnectionOptions(environment);
        return connection.connectWithoutPrompt(connection.url(), options);
    }

    private synchronized VarveClient client() {
        if (!secret().equals(secret)) {
            secret = secret();
            client.close();
            client = connect();
        }
        return client;
    }

    /** Returns why no server answers; null if one does. */
    @Nullable
    String whyAway() {
        try {
            ask("", KeyEncoding.UTF8);
            return null;
        } catch (UnreachableException e) {
            return e.getMessage();
        } catch (VarveException answer) {
            return null; // The user may read no keys, for example.
        }
    }

    @Override
    public synchronized void close() {
        client.close();
    }

    /**
     * The first keys, and the last one: what these have in common, all keys between them have.
     *
     * @param typed the beginning of a key as text, also where keys are written in another encoding
     */
    List<String> find(String typed, KeyEncoding encoding) {
        FutureTask<List<String>> search = new FutureTask<>(() -> ask(typed, encoding));
        Thread.ofVirtual().name("varve-complete").start(search);
        try {
            return search.get(PATIENCE.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return List.of();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return List.of();
        } finally {
            search.cancel(true);
        }
    }

    private List<String> ask(String typed, KeyEncoding encoding) {
        // Half a byte or a third of a group has no bytes yet: what is whole of it is asked for.
        int whole = encoding == KeyEncoding.UTF8 ? 1 : encoding == KeyEncoding.HEX ? 2 : 4;
        String begin = typed.substring(0, typed.length() / whole * whole);
        byte[] prefix = begin.isEmpty() ? new byte[0] : encoding.decode(begin);
        List<String> found = new ArrayList<>();
        RangeQuery query = RangeQuery.prefix(prefix).withKeysOnly();
        if (add(query.withLimit(KEYS_MAX), encoding, found) == KEYS_MAX) {
            add(query.withReverse().withLimit(1), encoding, found);
        }
        return found;
    }

    /** Adds the keys that can be typed in this encoding, and returns how many there were. */
    private int add(RangeQuery query, KeyEncoding encoding, List<String> found) {
        int count = 0;
        try (RangeReader reader = client().entriesWithTypes(query)) {
            for (Listed entry = reader.nextListed(); entry != null; entry = reader.nextListed()) {
                String key = encoding == KeyEncoding.UTF8 ? text(entry.key()) : encoding.encode(entry.key());
                if (key != null) {
                    found.add(key);
                }
                count++;
            }
        }
        return count;
    }

    private static @Nullable String text(byte[] key) {
        String text = EntryJson.utf8(key);
        return text == null || text.codePoints().anyMatch(Character::isISOControl) ? null : text;
    }
}
