package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.Glob;
import dev.varve.redis.KeySearch;
import dev.varve.redis.RandomKey;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.KeysReader;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredCursor;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The commands that find keys. They show only keys that the user may read. */
final class ScanCommands {

    /** The memory of a key in a reply besides its bytes, which are held twice. */
    private static final int KEY_BYTES = 48;

    /** {@code SCAN} reserves so much for each key that it looks at, and ends early if the keys are longer. */
    private static final int SCANNED_KEY_BYTES = 256;

    private static final int SCAN_BYTES_MAX = 4 << 20;
    private static final int COUNT_MAX = 100_000;

    private static final int REPLY_BYTES = 256;
    private static final byte[] ALL = {};

    private ScanCommands() {}

    /** A command that goes through keys. {@link #name} and {@link #end} run on threads that may wait for the disk. */
    private abstract static class KeysReply extends PendingRead implements KeysReader {

        final Database database;
        private final byte[] prefix;
        private final long cursor;

        /** The memory that is reserved for the keys of the reply. */
        private long memoryBytes;

        private @Nullable ReadTerms terms;

        KeysReply(RespConnection connection, Request request, byte[] prefix, long cursor, long memoryBytes) {
            super(connection, request);
            this.database = connection.database();
            this.prefix = prefix;
            this.cursor = cursor;
            this.memoryBytes = Math.max(SMALL_BYTES_MAX, memoryBytes);
        }

        /** Receives the name of the next key; see {@link KeysReader#key}. */
        abstract boolean name(byte[] name, Supplier<KeyType> type);

        @Override
        public final boolean key(byte[] key, Supplier<KeyType> type) {
            return name(database.name(key), type);
        }

        @Override
        public List<KeyRange> ranges() {
            return database.ranges(prefix);
        }

        final void start() {
            start(connection().reads());
        }

        @Override
        final void begin(ReadTerms given) {
            terms = given;
            prepare(given, () -> readWith(memoryBytes));
        }

        /** Does what must precede the first read, and then goes on, on the thread of the request. */
        void prepare(ReadTerms given, Runnable then) {
            then.run();
        }

        /** Starts at the first key, once so much memory is reserved. */
        final void readWith(long bytes) {
            memoryBytes = bytes;
            if (bytes <= SMALL_BYTES_MAX) {
                read();
            } else {
                withMemory(bytes, this::read);
            }
        }

        private void read() {
            try {
                connection()
                        .server()
                        .keys()
                        .keys(connection().login().caller(), cursor, Objects.requireNonNull(terms), this);
            } catch (ServiceException e) {
                failed(e);
            }
        }

        final long memoryBytes() {
            return memoryBytes;
        }

        final Runnable replying(Consumer<RespWriter> reply) {
            return () -> reply(REPLY_BYTES, reply);
        }
    }

    private static long memoryOf(byte[] key) {
        return KEY_BYTES + 2L * key.length;
    }

    // ---- Commands ----

    /** Keys beyond the reserved memory are only counted. The command then starts again, with memory for all. */
    static void keys(RespConnection connection, Request request, Arguments arguments) {
        Glob pattern = new Glob(arguments.bytes(1));
        long bytesMax = connection.server().shareBytes();
        new KeysReply(connection, request, pattern.prefix(), 0, 0) {
            private final List<byte[]> found = new ArrayList<>();
            private long bytes;

            @Override
            boolean name(byte[] key, Supplier<KeyType> type) {
                if (pattern.matches(key)) {
                    bytes += memoryOf(key);
                    if (bytes <= memoryBytes()) {
                        found.add(key);
                    }
                }
                return bytes <= bytesMax;
            }

            @Override
            public Runnable end() {
                if (bytes > bytesMax) {
                    return replying(out -> out.error("ERR the matching keys need more memory than the limit of "
                            + bytesMax + " bytes (--memory). Use SCAN, which returns them in parts"));
                } else if (bytes <= memoryBytes()) {
                    return replying(out -> array(out, found));
                }
                long needed = Math.min(bytesMax, bytes + bytes / 8); // Keys may be added meanwhile.
                restart();
                return () -> readWith(needed);
            }

            @Override
            public void restart() {
                found.clear();
                bytes = 0;
            }

            @Override
            public boolean takesAll() {
                return true;
            }
        }.start();
    }

    private static void array(RespWriter out, List<byte[]> keys) {
        out.array(keys.size());
        keys.forEach(out::bulk);
    }

    /** {@code SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]}. */
    static void scan(RespConnection connection, Request request, Arguments arguments) {
        new Scan(connection, request, KeySearch.ofScan(arguments)).start();
    }

    private static final class Scan extends KeysReply {

        private final Caller caller;
        private final KeySearch search;
        private final List<byte[]> found = new ArrayList<>();
        private int left;
        private long bytes;
        private byte @Nullable [] last;
        private boolean more;

        Scan(RespConnection connection, Request request, KeySearch search) {
            super(
                    connection,
                    request,
                    search.prefix(),
                    search.cursor(),
                    Math.min(
                            Math.min(search.count(), COUNT_MAX) * SCANNED_KEY_BYTES,
                            Math.min(SCAN_BYTES_MAX, connection.server().shareBytes())));
            this.caller = connection.login().caller();
            this.search = search;
            restart();
        }

        @Override
        public void restart() {
            found.clear();
            left = (int) Math.min(search.count(), COUNT_MAX);
            bytes = 0;
            last = null;
        }

        @Override
        boolean name(byte[] key, Supplier<KeyType> type) {
            more = left == 0 || (!found.isEmpty() && bytes + memoryOf(key) > memoryBytes());
            if (more) {
                return false;
            }
            left--;
            last = key;
            if (search.matches(key, type)) {
                found.add(key);
                bytes += memoryOf(key);
            }
            return true;
        }

        @Override
        public boolean pause(byte[] key) {
            last = database.name(key);
            left -= StoredCursor.PAUSE_KEYS;
            more = left < 0;
            return !more;
        }

        @Override
        public Runnable end() {
            long next = connection()
                    .server()
                    .keys()
                    .cursor(caller, search.cursor(), more && last != null ? database.key(last) : null);
            return replying(out -> {
                out.array(2);
                out.bulk(Long.toUnsignedString(next));
                array(out, found);
            });
        }
    }

    static void randomkey(RespConnection connection, Request request, Arguments arguments) {
        new Draw(connection, request).start();
    }

    /** Draws a stretch of the database, and then one of its keys. */
    private static final class Draw extends KeysReply {

        private final RandomGenerator random;
        private RandomKey key;
        private KeyRange stretch = KeyRange.all();

        Draw(RespConnection connection, Request request) {
            super(connection, request, ALL, 0, 0);
            this.random = new SplittableRandom(connection.server().random().nextLong());
            this.key = new RandomKey(random);
        }

        @Override
        void prepare(ReadTerms given, Runnable then) {
            long waitNanos = (given.deadlineNanos() - connection().loop().now()) / 2;
            var spread =
                    connection().server().keys().spread(connection().login().caller(), super.ranges(), waitNanos);
            Executor suspended = suspend();
            var _ = spread.thenAccept(known -> suspended.execute(() -> {
                stretch = known.draw(random);
                then.run();
            }));
        }

        @Override
        public List<KeyRange> ranges() {
            return RandomKey.within(stretch, super.ranges());
        }

        @Override
        public void restart() {
            key = new RandomKey(random);
        }

        @Override
        boolean name(byte[] name, Supplier<KeyType> type) {
            return key.visit(name, type);
        }

        @Override
        public Runnable end() {
            byte[] found = key.chosen();
            if (found == null && !stretch.equals(KeyRange.all())) {
                stretch = KeyRange.all();
                return () -> readWith(0);
            }
            return replying(found == null ? RespWriter::nil : out -> out.bulk(found));
        }
    }

    static void dbsize(RespConnection connection, Request request, Arguments arguments) {
        new Size(connection, request).start(connection.reads());
    }

    private static final class Size extends PendingRead implements CountsReader {

        private final Database database;

        Size(RespConnection connection, Request request) {
            super(connection, request);
            this.database = connection.database();
        }

        @Override
        void begin(ReadTerms terms) {
            connection().server().keys().count(connection().login().caller(), terms, this);
        }

        @Override
        public List<List<KeyRange>> ranges() {
            return List.of(database.ranges(ALL));
        }

        @Override
        public boolean needsNew() {
            return true;
        }

        @Override
        public void counts(List<KeyCount> counts) {
            reply(REPLY_BYTES, out -> out.integer(counts.getFirst().keys()));
        }
    }
}
