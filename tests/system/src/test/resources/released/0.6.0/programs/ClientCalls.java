package dev.varve.examples;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.ClientOptions;
import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.EntryPage;
import dev.varve.client.KeyValue;
import dev.varve.client.Listed;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.OverloadedException;
import dev.varve.client.PositionLostException;
import dev.varve.client.PrefixCopy;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.UnreachableException;
import dev.varve.client.ValueSource;
import dev.varve.client.ValueStream;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Makes the calls of the client that the manual of version 0.6.0 shows, and prints their results. Never change it. */
final class ClientCalls {

    private static final byte[] PREFIX = bytes("calls/");
    private static final RangeQuery ALL = RangeQuery.prefix(PREFIX);

    private ClientCalls() {}

    /**
     * @param url a server that speaks TLS, and lets everyone write
     * @param authority the certificate that has signed that of the server
     * @param file a file that this program may create
     */
    static void run(String url, Path authority, Path file, PrintStream out) throws IOException, InterruptedException {
        ClientOptions options = ClientOptions.defaults()
                .withTlsCa(authority)
                .withSecret(null)
                .withRetryFor(Duration.ofSeconds(60));
        try (VarveClient client = VarveClient.connect(url, options)) {
            values(client, out);
            ranges(client, out);
            watches(client, out);
            largeValues(client, file, out);
            collections(client, out);
            client.deletePrefix(PREFIX);
            out.println("left: " + client.countWithTypes(ALL));
        }
        VarveClient closed = VarveClient.connect(url + "," + url);
        closed.close();
        out.println(failure(() -> closed.get(PREFIX)));
    }

    private static void values(VarveClient client, PrintStream out) {
        byte[] key = bytes("calls/a");
        client.put(key, bytes("1"));
        byte[] stored = client.get(key);
        CompletableFuture<Long> hits = client.async().increment(bytes("calls/hits"), 1);
        out.println("a: " + text(stored) + ", hits: " + hits.join() + ", none: " + client.get(bytes("calls/none")));

        Entry entry = client.getEntry(key);
        PutOptions unchanged = PutOptions.onlyIfRevision(entry.revision());
        client.put(key, bytes("2"), unchanged.withTtl(Duration.ofDays(1)));
        out.println(failure(() -> client.put(key, bytes("3"), unchanged)));
        Entry fresh = client.refresh(entry);
        out.println("refreshed: " + text(fresh.value()) + ", expires: " + (fresh.ttl() != null));

        WriteBatch batch = new WriteBatch()
                .ifValue(key, bytes("2"))
                .ifAbsent(bytes("calls/b"))
                .put(bytes("calls/b"), bytes("3"))
                .increment(bytes("calls/hits"), 1);
        out.println("batch: " + client.write(batch).counters() + ", " + client.increment(bytes("calls/hits"), 3));
    }

    private static void ranges(VarveClient client, PrintStream out) {
        EntryPage page = client.list(ALL.withLimit(2));
        out.println("page: " + page.entries().size() + " of " + client.count(ALL) + ", next: " + text(page.next()));
        try (RangeReader range = client.entries(ALL)) {
            for (KeyValue entry = range.next(); entry != null; entry = range.next()) {
                out.println(text(entry.key()) + "=" + text(entry.value()));
            }
            out.println("revisions: " + !range.revision().isEmpty() + ", " + !page.revision().isEmpty());
        }
        client.deleteRange(bytes("calls/b"), bytes("calls/z"));
        client.async()
                .forEach(ALL, entry -> out.println("stays: " + text(entry.key())))
                .join();
    }

    private static void watches(VarveClient client, PrintStream out) throws InterruptedException {
        try (Watch watch = client.watch(PREFIX, null)) {
            client.put(bytes("calls/w"), bytes("1"));
            out.println("watch: " + describe(watch.next()) + ", connected: " + watch.isConnected());
        }
        CompletableFuture<Changes> own = new CompletableFuture<>();
        client.async().watch(PREFIX, null, changes -> own.complete(changes));
        client.put(bytes("calls/w"), bytes("2"));
        out.println("action: " + describe(own.join()));

        CompletableFuture<Changes> followed = new CompletableFuture<>();
        Watch watch = client.async().watch(PREFIX, null).join();
        CompletableFuture<Void> following = client.async().follow(watch, changes -> followed.complete(changes));
        client.delete(bytes("calls/w"));
        out.println("follow: " + describe(followed.join()) + ", ended: " + following.isDone());

        try (PrefixCopy copy = client.copy(PREFIX)) {
            while (!copy.isConnected()) {
                Thread.sleep(1);
            }
            out.println("copy: " + copy.entries().size());
        }
        out.println(failure(() -> client.watch(PREFIX, "0000000000000001-1")));
    }

    private static void largeValues(VarveClient client, Path file, PrintStream out) throws IOException {
        byte[] key = bytes("calls/a");
        Files.writeString(file, "from a file");
        client.put(key, file);
        String revision = client.put(key, file, PutOptions.defaults());
        try (ValueStream value = client.open(key)) {
            out.println(text(value.readAllBytes()) + ": " + value.length() + ", " + revision.equals(value.revision()));
        }
        try (Watch watch = client.watchWithSizes(PREFIX, revision)) {
            ValueSource source = () -> new ByteArrayInputStream(bytes("streamed"));
            client.put(key, 8, source, PutOptions.defaults());
            out.println("sizes: " + describe(watch.next()) + ", " + watch.collections());
        }
    }

    private static void collections(VarveClient client, PrintStream out) {
        byte[] key = bytes("calls/list");
        try (Watch watch = client.watchWithTypes(PREFIX, null)) {
            client.write(new WriteBatch().put(new CollectionPart(key, "list", 0, List.of(List.of(bytes("x"))), null)));
            watch.next();
            out.println("types: " + describe(watch.collections().getFirst()));
        }
        out.println(failure(() -> client.get(key)));
        out.println(describe(client.collection(key)) + ", one of " + client.countWithTypes(ALL));
        try (RangeReader types = client.entriesWithTypes(ALL);
                RangeReader items = client.entriesWithItems(ALL)) {
            for (RangeReader range : List.of(types, items)) {
                for (Listed listed = range.nextListed(); listed != null; listed = range.nextListed()) {
                    out.println(describe(listed));
                }
            }
        }
    }

    private static String describe(Listed listed) {
        return text(listed.key())
                + switch (listed) {
                    case Entry entry -> "=" + text(entry.value());
                    case CollectionInfo info -> " is a " + info.type() + " of " + info.size() + ", ttl " + info.ttl();
                    case CollectionPart part -> " has " + text(part.items().getFirst().getFirst());
                };
    }

    private static String describe(Changes changes) {
        return switch (changes.changes().getFirst()) {
            case Change.Put(byte[] key, byte[] value) -> text(key) + "=" + text(value);
            case Change.Delete(byte[] key, boolean expired) -> text(key) + (expired ? " expired" : " deleted");
            case Change.DeleteRange(byte[] start, byte[] end) -> text(start) + " to " + text(end);
        };
    }

    private static String failure(Runnable call) {
        try {
            call.run();
            return "no failure";
        } catch (ConditionFailedException e) {
            return "condition failed";
        } catch (PositionLostException e) {
            return "position lost";
        } catch (RefusedException e) {
            return "refused: " + e.code();
        } catch (UnreachableException e) {
            return "unreachable";
        } catch (OutcomeUnknownException | OverloadedException e) {
            return "try again: " + e;
        } catch (VarveException e) {
            return "failed: " + e;
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }
}
