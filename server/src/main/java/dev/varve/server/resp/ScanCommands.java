package dev.varve.server.resp;

import dev.varve.commands.Consistency;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Glob;
import dev.varve.service.Caller;
import dev.varve.service.KeysReader;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The commands that find keys. They show only keys that the user may read. */
final class ScanCommands {

    /** The memory of a key in a reply besides its bytes, which are held twice. */
    private static final int KEY_BYTES = 48;

    /** {@code SCAN} reserves so much for each key that it looks at, and ends early if the keys are longer. */
    private static final int SCANNED_KEY_BYTES = 256;

    private static final int SCAN_BYTES_MAX = 4 << 20;
    private static final int COUNT_DEFAULT = 10;
    private static final int COUNT_MAX = 100_000;

    /** {@code DBSIZE} counts exactly if there are at most so many entries, or the user may not read all keys. */
    private static final int COUNTED_MAX = 100_000;

    /** {@code RANDOMKEY} chooses among so many keys. */
    private static final int CHOICE = 10_000;

    private static final byte[] ALL = {};

    private ScanCommands() {}

    /** A command that goes through keys. {@link #key} and {@link #end} run on threads that may wait for the disk. */
    private abstract static class KeysReply extends PendingRead implements KeysReader {

        private static final int REPLY_BYTES = 256;

        private final byte[] prefix;
        private final long cursor;

        /** The memory that is reserved for the keys of the reply. */
        private long memoryBytes;

        private @Nullable ReadTerms terms;

        KeysReply(RespConnection connection, Request request, byte[] prefix, long cursor, long memoryBytes) {
            super(connection, request);
            this.prefix = prefix;
            this.cursor = cursor;
            this.memoryBytes = Math.max(SMALL_BYTES_MAX, memoryBytes);
        }

        final void start() {
            start(connection().session().readsOwnCopy() ? Consistency.STALE : Consistency.LINEARIZABLE);
        }

        @Override
        final void begin(ReadTerms given) {
            terms = given;
            readWith(memoryBytes);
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
                        .keys(connection().login().caller(), prefix, cursor, Objects.requireNonNull(terms), this);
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
            public boolean key(byte[] key) {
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
                found.clear();
                bytes = 0;
                return () -> readWith(needed);
            }
        }.start();
    }

    private static void array(RespWriter out, List<byte[]> keys) {
        out.array(keys.size());
        keys.forEach(out::bulk);
    }

    /** {@code SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]}. */
    static void scan(RespConnection connection, Request request, Arguments arguments) {
        long cursor = cursor(arguments);
        Glob pattern = null;
        long count = COUNT_DEFAULT;
        boolean strings = true;
        for (int i = 2; i < arguments.size(); i += 2) {
            if (i + 1 == arguments.size()) {
                throw CommandException.syntax();
            } else if (arguments.is(i, "MATCH")) {
                pattern = new Glob(arguments.bytes(i + 1));
            } else if (arguments.is(i, "COUNT")) {
                count = arguments.number(i + 1);
            } else if (arguments.is(i, "TYPE")) {
                strings = arguments.is(i + 1, "STRING");
            } else {
                throw CommandException.syntax();
            }
        }
        if (count < 1) {
            throw CommandException.syntax();
        }
        new Scan(connection, request, cursor, pattern, strings, (int) Math.min(count, COUNT_MAX)).start();
    }

    private static long cursor(Arguments arguments) {
        String text = arguments.text(1);
        try {
            return Long.parseUnsignedLong(text);
        } catch (NumberFormatException e) {
            throw new CommandException("ERR invalid cursor");
        }
    }

    private static final class Scan extends KeysReply {

        private final Caller caller;
        private final long cursor;
        private final @Nullable Glob pattern;
        private final boolean strings;
        private final List<byte[]> found = new ArrayList<>();
        private int left;
        private long bytes;
        private byte @Nullable [] last;
        private boolean more;

        /** @param count how many keys are looked at, whether they match or not */
        Scan(
                RespConnection connection,
                Request request,
                long cursor,
                @Nullable Glob pattern,
                boolean strings,
                int count) {
            super(
                    connection,
                    request,
                    pattern == null ? ALL : pattern.prefix(),
                    cursor,
                    Math.min(
                            (long) count * SCANNED_KEY_BYTES,
                            Math.min(SCAN_BYTES_MAX, connection.server().shareBytes())));
            this.caller = connection.login().caller();
            this.cursor = cursor;
            this.pattern = pattern;
            this.strings = strings;
            this.left = count;
        }

        @Override
        public boolean key(byte[] key) {
            more = left == 0 || (!found.isEmpty() && bytes + memoryOf(key) > memoryBytes());
            if (more) {
                return false;
            }
            left--;
            last = key;
            if (strings && (pattern == null || pattern.matches(key))) {
                found.add(key);
                bytes += memoryOf(key);
            }
            return true;
        }

        @Override
        public Runnable end() {
            long next = connection().server().keys().cursor(caller, cursor, more ? last : null);
            return replying(out -> {
                out.array(2);
                out.bulk(Long.toUnsignedString(next));
                array(out, found);
            });
        }
    }

    /** Chooses one of the first keys, each with the same probability. */
    static void randomkey(RespConnection connection, Request request, Arguments arguments) {
        RandomGenerator random =
                new SplittableRandom(connection.server().random().nextLong());
        new KeysReply(connection, request, ALL, 0, 0) {
            private byte @Nullable [] chosen;
            private int seen;

            @Override
            public boolean key(byte[] key) {
                if (random.nextInt(++seen) == 0) {
                    chosen = key;
                }
                return seen < CHOICE;
            }

            @Override
            public Runnable end() {
                byte[] found = chosen;
                return replying(found == null ? RespWriter::nil : out -> out.bulk(found));
            }
        }.start();
    }

    static void dbsize(RespConnection connection, Request request, Arguments arguments) {
        Caller caller = connection.login().caller();
        new KeysReply(connection, request, ALL, 0, 0) {
            private long count;
            private long estimate;

            @Override
            public boolean key(byte[] key) {
                if (count++ == COUNTED_MAX) {
                    estimate = connection.server().keys().keysAtMost(caller);
                }
                return estimate == 0;
            }

            @Override
            public Runnable end() {
                return replying(out -> out.integer(Math.max(estimate, count)));
            }
        }.start();
    }
}
