package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Change;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Entry;
import dev.varve.client.EntryPage;
import dev.varve.client.PrefixCopy;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.embedded.UpdateResult;
import dev.varve.storage.Changes;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * A program for version 0.2.0, which uses what that version added. Never change its code: if it no longer compiles, the
 * classes are wrong.
 */
final class SecondReleasedProgram {

    private SecondReleasedProgram() {}

    /** Uses a store in this process; returns what it found. */
    static List<String> embedded(Path directory) {
        List<String> found = new ArrayList<>();
        StoreOptions options = StoreOptions.defaults().withLogRetentionBytes(1 << 20);
        try (EmbeddedStore store = EmbeddedStore.open(directory, options)) {
            long first = store.put(bytes("session"), bytes("ann"), Duration.ofDays(1));
            found.add("deadline " + (store.find(bytes("session")).deadlineMicros() > 0));
            found.add("hits " + store.increment(bytes("hits"), 5));
            Update once = new Update()
                    .ifRevision(bytes("session"), first)
                    .delete(bytes("session"))
                    .increment(bytes("hits"), 1)
                    .once(bytes("logout"));
            UpdateResult made = store.update(once);
            found.add("hits " + made.counters() + ", repeated " + made.equals(store.update(once)));
            Update refused = new Update()
                    .ifExists(bytes("hits"))
                    .ifValue(bytes("hits"), bytes("0"))
                    .delete(bytes("hits"));
            found.add("condition "
                    + store.updateAsync(refused, Durability.MAJORITY).join().failedCondition());
            try (Changes changes = store.changes(first)) {
                changes.next();
                if (changes.changes().getFirst() instanceof dev.varve.storage.Change.Put(byte[] key, byte[] value)) {
                    found.add(text(key) + "=" + text(value));
                }
            }
            store.put(bytes("text"), bytes("a"));
            try {
                store.increment(bytes("text"), 1);
            } catch (StoreException e) {
                found.add(e.kind().name());
            }
        }
        return found;
    }

    /** Uses a server; returns what it found. */
    static List<String> remote(String url) {
        List<String> found = new ArrayList<>();
        try (VarveClient client = VarveClient.connect(url)) {
            PutOptions lease = PutOptions.onlyIfAbsent().withTtl(Duration.ofDays(1));
            String first = client.put(bytes("second/a"), bytes("1"), lease);
            Entry entry = Objects.requireNonNull(client.getEntry(bytes("second/a")));
            found.add("ttl " + (entry.ttl() != null) + ", revision " + first.equals(entry.revision()));
            try {
                client.put(bytes("second/a"), bytes("2"), lease);
            } catch (ConditionFailedException e) {
                found.add("exists");
            }
            found.add(
                    "hits " + client.async().increment(bytes("second/hits"), 5).join());
            WriteBatch batch = new WriteBatch()
                    .ifRevision(bytes("second/a"), first)
                    .put(bytes("second/b"), bytes("2"))
                    .increment(bytes("second/hits"), 1);
            found.add("hits " + client.write(batch).counters());
            RangeQuery all = RangeQuery.prefix(bytes("second/"));
            EntryPage page = client.list(all.withReverse().withLimit(2));
            found.add(client.count(all) + " keys, next " + text(Objects.requireNonNull(page.next())));
            try (PrefixCopy copy = client.copy(bytes("second/"))) {
                found.add("copied " + copy.entries().size());
            }
            try (Watch watch = client.watch(bytes("second/"), first)) {
                if (Objects.requireNonNull(watch.next()).changes().getFirst()
                        instanceof Change.Put(byte[] key, byte[] value)) {
                    found.add(text(key) + "=" + text(value));
                }
            }
            client.deletePrefix(bytes("second/"));
            found.add(client.count(all) + " keys");
        }
        return found;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String text(byte[] bytes) {
        return new String(bytes, UTF_8);
    }
}
