package dev.varve.examples;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.storage.Cursor;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreOptions;
import java.io.PrintStream;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Stores messages by user and number. One update writes messages and the user's message count, on the condition that
 * the count is unchanged, so any number of threads may deliver. A descending range reads the newest messages. A
 * snapshot shows the state at one moment.
 *
 * <pre>
 *   message/USER/ and 8 bytes, the number, most significant first   the text
 *   count/USER                                                      8 bytes, the number of messages
 * </pre>
 *
 * <p>USER is URL-encoded, so that no user's prefix covers the keys of another user.
 */
public final class Inbox {

    private final EmbeddedStore store;

    Inbox(EmbeddedStore store) {
        this.store = store;
    }

    /** Runs the example on the store in the directory {@code args[0]}, which is created if needed. */
    public static void main(String[] args) {
        run(Path.of(args[0]), System.out);
    }

    static void run(Path directory, PrintStream out) {
        try (EmbeddedStore store = EmbeddedStore.open(directory, StoreOptions.defaults())) {
            Inbox inbox = new Inbox(store);
            for (int i = 1; i <= 5; i++) {
                inbox.deliver("ada", "message " + i + " to Ada");
            }
            inbox.deliver("alan", "a message to Alan");
            try (Snapshot before = store.snapshot()) {
                inbox.deliver("ada", "one more");
                out.println("before: " + count(before.get(countKey("ada"))) + ", now: " + inbox.count("ada"));
            }
            out.println("newest: " + inbox.newest("ada", 2));
            out.println("imported: " + inbox.deliver("grace", "one", "two", "three"));
        }
    }

    /** Stores messages, all or none. They are durable when this method returns. Returns the user's message count. */
    long deliver(String user, String... messages) {
        byte[] countKey = countKey(user);
        while (true) {
            Entry counted = store.getEntry(countKey);
            Update update = counted == null
                    ? new Update().ifAbsent(countKey)
                    : new Update().ifRevision(countKey, counted.revision());
            long count = count(counted == null ? null : counted.value());
            for (String message : messages) {
                update.put(messageKey(user, count++), bytes(message));
            }
            if (store.update(update.put(countKey, number(count))).applied()) {
                return count;
            }
            // Another thread was first, and has taken these numbers.
        }
    }

    List<String> newest(String user, int limit) {
        List<String> messages = new ArrayList<>();
        try (Cursor cursor = store.range(KeyRange.prefix(messagePrefix(user)), Order.DESCENDING)) {
            while (messages.size() < limit && cursor.next()) {
                messages.add(new String(cursor.value(), UTF_8));
            }
        }
        return messages;
    }

    long count(String user) {
        return count(store.get(countKey(user)));
    }

    private static long count(byte @Nullable [] value) {
        return value == null ? 0 : ByteBuffer.wrap(value).getLong();
    }

    private static byte[] countKey(String user) {
        return bytes("count/" + URLEncoder.encode(user, UTF_8));
    }

    private static byte[] messagePrefix(String user) {
        return bytes("message/" + URLEncoder.encode(user, UTF_8) + "/");
    }

    private static byte[] messageKey(String user, long number) {
        byte[] prefix = messagePrefix(user);
        return ByteBuffer.allocate(prefix.length + Long.BYTES)
                .put(prefix)
                .putLong(number)
                .array();
    }

    private static byte[] number(long number) {
        return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
