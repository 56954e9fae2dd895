package dev.varve.cli.shell;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Failure;
import dev.varve.cli.FolderReader;
import dev.varve.cli.KeyEncoding;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import dev.varve.client.EntryJson;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.UnreachableException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/** Asks the server for keys that begin with what was typed. A person waits: it gives up soon, and says nothing. */
final class KeySearch implements AutoCloseable {

    private static final int KEYS_MAX = 50;
    private static final int PAGES_MAX = 10;
    private static final Duration PATIENCE = Duration.ofMillis(700);

    private final Map<String, String> environment;
    private final Duration patience;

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
        this(environment, PATIENCE);
    }

    /** @param patience how long a search may take */
    KeySearch(Map<String, String> environment, Duration patience) {
        this.environment = environment;
        this.patience = patience;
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
        } catch (VarveException | Failure | JacksonException answer) {
            return null; // The user may read no keys, for example.
        }
    }

    @Override
    public synchronized void close() {
        client.close();
    }

    /**
     * A key, or the start that several keys have in common.
     *
     * @param folder true if the user will go on typing
     */
    record Proposal(String text, boolean folder) {}

    /**
     * The first keys and folders, and the last one: what these have in common, all between them have.
     *
     * @param typed the beginning of a key as text, also where keys are written in another encoding
     */
    List<Proposal> find(String typed, KeyEncoding encoding) {
        FutureTask<List<Proposal>> search = new FutureTask<>(() -> ask(typed, encoding));
        Thread.ofVirtual().name("varve-complete").start(search);
        try {
            return search.get(patience.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException e) {
            return List.of();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            return List.of();
        } finally {
            search.cancel(true);
        }
    }

    private List<Proposal> ask(String typed, KeyEncoding encoding) {
        // Half a byte or a third of a group has no bytes yet: what is whole of it is asked for.
        int whole = encoding == KeyEncoding.UTF8 ? 1 : encoding == KeyEncoding.HEX ? 2 : 4;
        String begin = typed.substring(0, typed.length() / whole * whole);
        byte[] prefix = begin.isEmpty() ? new byte[0] : encoding.decode(begin);
        if (encoding == KeyEncoding.UTF8) {
            return askByFolders(prefix);
        }
        List<Proposal> found = new ArrayList<>();
        RangeQuery query = RangeQuery.prefix(prefix).withKeysOnly();
        if (add(query.withLimit(KEYS_MAX), encoding, found) == KEYS_MAX) {
            add(query.withReverse().withLimit(1), encoding, found);
        }
        return found;
    }

    /** Adds the keys of a range in hex or base64, and returns how many there were. */
    private int add(RangeQuery query, KeyEncoding encoding, List<Proposal> found) {
        int count = 0;
        try (RangeReader reader = client().entriesWithTypes(query)) {
            for (Listed entry = reader.nextListed(); entry != null; entry = reader.nextListed()) {
                found.add(new Proposal(Objects.requireNonNull(encoding.encode(entry.key())), false));
                count++;
            }
        }
        return count;
    }

    /**
     * A slash ends a folder, and so does a colon, as is usual with Redis. The server takes only one separator, so a
     * page can be full of one folder with a colon. The next page then starts after that folder.
     */
    private List<Proposal> askByFolders(byte[] prefix) {
        RequestTarget level = FolderReader.target(prefix, new byte[] {'/'}).with(QueryParameters.READABLE_ONLY, "true");
        Set<Proposal> found = new LinkedHashSet<>();
        byte[] after = null;
        for (int pages = 0; pages < PAGES_MAX && found.size() < KEYS_MAX; pages++) {
            List<FolderReader.Child> page = read(level.with(QueryParameters.AFTER, after), KEYS_MAX);
            page.forEach(child -> add(child, prefix.length, found));
            if (page.size() < KEYS_MAX) {
                return List.copyOf(found);
            }
            after = page.getLast().name();
            int end = afterColon(after, prefix.length);
            if (end > 0) { // No text has the byte 0xFF.
                after = Arrays.copyOf(after, end + 1);
                after[end] = (byte) 0xFF;
            }
        }
        read(level.with(QueryParameters.REVERSE, "true"), 1).forEach(child -> add(child, prefix.length, found));
        return List.copyOf(found);
    }

    private List<FolderReader.Child> read(RequestTarget target, int limit) {
        List<FolderReader.Child> page = new ArrayList<>();
        try (FolderReader reader =
                new FolderReader(client(), target.with(QueryParameters.LIMIT, Integer.toString(limit)))) {
            for (FolderReader.Child child = reader.next(); child != null; child = reader.next()) {
                page.add(child);
            }
        }
        return page;
    }

    private static void add(FolderReader.Child child, int typedBytes, Set<Proposal> found) {
        int end = afterColon(child.name(), typedBytes);
        String text = text(end > 0 ? Arrays.copyOf(child.name(), end) : child.name());
        if (text != null) {
            found.add(new Proposal(text, end > 0 || child.folder()));
        }
    }

    /** Returns the position after the first colon from this position on, or 0 if there is none. */
    private static int afterColon(byte[] key, int from) {
        for (int i = from; i < key.length; i++) {
            if (key[i] == ':') {
                return i + 1;
            }
        }
        return 0;
    }

    private static @Nullable String text(byte[] key) {
        String text = EntryJson.utf8(key);
        return text == null || text.codePoints().anyMatch(Printable::isControl) ? null : text;
    }
}
