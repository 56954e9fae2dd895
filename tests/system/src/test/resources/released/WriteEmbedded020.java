import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.embedded.UpdateResult;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.io.BufferedReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Writes the store of a program that embeds version 0.2.0. The program is a child process. It prints the lines of the
 * lists as it writes, and is killed under load. It uses a plain {@link Store} first, then an {@link EmbeddedStore}.
 *
 * <p>Besides those of {@link StoreArchive}, the archive has these lists:
 *
 * <pre>
 * deadlines  key in hexadecimal, and its deadline in microseconds since 1970. The keys that begin with "plain/" got
 *            theirs from a WriteBatch. They have no deadline row, and never end, even if the deadline has passed
 * overdue    key in hexadecimal, whose deadline was some seconds behind the kill
 * requests   name of an update that added 1 to a counter, the counter, the revision, and the new value
 * </pre>
 */
final class WriteEmbedded020 {

    static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(1 << 20).withMemtableBytes(256 << 10);
    private static final int WRITERS = 4;
    private static final int STEPS = 120;

    private WriteEmbedded020() {}

    /** @param main this class, or that of a later version */
    static void write(Path archive, Class<?> main) throws Exception {
        write(archive, main, Files.createTempDirectory("varve-released"), new StoreArchive());
    }

    /** Continues the store in the folder {@code embedded} of a directory, which has what the lists say. */
    static void write(Path archive, Class<?> main, Path directory, StoreArchive lists) throws Exception {
        Process program = new ProcessBuilder(
                        ProcessHandle.current().info().command().orElseThrow(),
                        "--enable-native-access=ALL-UNNAMED",
                        "-cp",
                        System.getProperty("java.class.path"),
                        main.getName(),
                        directory.resolve("embedded").toString())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        try (BufferedReader lines = program.inputReader(UTF_8)) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                List<String> words = List.of(line.split(" "));
                switch (words.getFirst()) {
                    case "kill" -> program.toHandle().destroyForcibly(); // Its last lines stay readable.
                    case "keys" -> lists.keys.put(words.get(1), words.subList(2, words.size()));
                    case "deadlines", "overdue", "requests" ->
                        lists.add(words.getFirst(), line.substring(line.indexOf(' ') + 1));
                    default -> System.err.println(line);
                }
            }
        }
        if (program.waitFor() != 128 + 9) {
            throw new IllegalStateException("the program has ended by itself");
        }
        lists.pack(archive, directory);
    }

    /** The program that is killed. */
    public static void main(String[] arguments) throws InterruptedException {
        Thread.setDefaultUncaughtExceptionHandler((_, failure) -> {
            failure.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        try (Store store = Store.open(Path.of(arguments[0]), OPTIONS)) {
            plainDeadlines(store, "plain/store/");
        }
        EmbeddedStore store = EmbeddedStore.open(Path.of(arguments[0]), OPTIONS);
        load(store, "flushed/", STEPS, () -> {});
        store.deleteRange(KeyRange.prefix(bytes("flushed/until/3")));
        store.flush();
        plainDeadlines(store, "plain/embedded/");
        for (int i = 1; i < WRITERS; i++) {
            String prefix = "writer" + i + "/";
            Thread.ofPlatform().start(() -> load(store, prefix, Integer.MAX_VALUE, () -> {}));
        }
        load(store, "writer0/", Integer.MAX_VALUE, () -> {
            for (int i = 0; i < 3; i++) {
                store.put(bytes("overdue/" + i), bytes("ends"), Duration.ofSeconds(5));
                print("overdue", hex("overdue/" + i));
                print("keys", hex("overdue/" + i), "none");
            }
            print("kill");
        });
    }

    /** Writes keys whose deadline is long past, just past, near and far, with a short and a long value. */
    private static void plainDeadlines(Store store, String prefix) {
        long now = System.currentTimeMillis() * 1000;
        for (long deadline : new long[] {1, now - 1, now + 2_000_000, now * 2}) {
            for (int length : new int[] {10, 3000}) {
                String key = prefix + deadline + "/" + length;
                byte[] value = StoreArchive.value(length, length);
                store.write(new WriteBatch().put(bytes(key), value, deadline), Durability.MAJORITY);
                print("keys", hex(key), StoreArchive.text(value));
                print("deadlines", hex(key), deadline);
            }
        }
    }

    /** Makes so many steps. The action runs after {@link #STEPS} of them. */
    private static void load(EmbeddedStore store, String prefix, int count, Runnable action) {
        String counter = prefix + "counter";
        for (int i = 0; i < count; i++) {
            if (i == STEPS) {
                action.run();
            }
            String key = prefix + (i % 4 == 1 ? "until/" + i : "%02d".formatted(i * 7 % 30));
            byte[] value = StoreArchive.value(i, i % 25 == 1 ? 4000 : i % 200);
            String name = prefix + i;
            switch (i % 4) {
                case 0 ->
                    change(store, counter, bytes(Integer.toString(i / 4 + 1)), () -> {
                        UpdateResult result = store.update(new Update().increment(bytes(counter), 1).once(bytes(name)));
                        print("requests", name, counter, result.revision(), result.counters().getFirst());
                    });
                case 1 -> {
                    if (key.startsWith("flushed/until/3")) { // Deleted later, by a range. Their deadline rows stay.
                        store.put(bytes(key), value, Duration.ofDays(36_500));
                    } else {
                        change(store, key, value, () -> {
                            store.put(bytes(key), value, Duration.ofDays(36_500));
                            print("deadlines", hex(key), store.find(bytes(key)).deadlineMicros());
                        });
                    }
                }
                default -> {
                    if (i % 7 == 0) {
                        change(store, key, null, () -> store.delete(bytes(key)));
                    } else {
                        change(store, key, value, () -> store.put(bytes(key), value));
                    }
                }
            }
        }
    }

    /** Lists both the old and the new value of a key until the write has returned. */
    static void change(Store store, String key, byte[] value, Runnable write) {
        print("keys", hex(key), text(store.get(bytes(key))), text(value));
        write.run();
        print("keys", hex(key), text(value));
    }

    /** Prints a line by one system call, so that the kill cannot tear it. */
    private static void print(Object... words) {
        byte[] line = bytes(String.join(" ", List.of(words).stream().map(Object::toString).toList()) + "\n");
        System.out.write(line, 0, line.length);
        System.out.flush();
    }

    private static String text(byte[] value) {
        return value == null ? "none" : StoreArchive.text(value);
    }

    private static String hex(String key) {
        return StoreArchive.hex(bytes(key));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
