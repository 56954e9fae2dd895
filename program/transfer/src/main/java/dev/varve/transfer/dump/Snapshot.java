package dev.varve.transfer.dump;

import dev.varve.redis.StringItem;
import dev.varve.redis.rdb.LongString;
import dev.varve.redis.rdb.RdbFile;
import dev.varve.redis.rdb.ValueReader;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.CountedInput;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Cuts a snapshot into pieces of bounded size. The decoder pushes, and an import pulls, so a thread of its own decodes
 * a few pieces ahead. The input belongs to that thread until {@link #next} has returned null.
 */
final class Snapshot implements AutoCloseable {

    private static final int PIECE_BYTES = 256 << 10;

    /** The memory of the objects around a string. */
    private static final int OBJECT_BYTES = 48;

    private static final int BATCHES_AHEAD = 2;

    /** A key, or a part of one. */
    sealed interface Content {}

    record Text(byte[] value) implements Content {}

    record Members(String type, long part, List<List<byte[]>> items) implements Content {}

    record OfOtherType(String type) implements Content {}

    /** @param offset the bytes of the input up to its end */
    record Piece(RdbFile.Key key, Content content, long offset) {}

    /** The last batch has no pieces, and perhaps a failure. */
    private record Batch(List<Piece> pieces, @Nullable Throwable failure) {}

    private final BlockingQueue<Batch> batches = new ArrayBlockingQueue<>(BATCHES_AHEAD);
    private final Decoder decoder;
    private final Thread thread;
    private List<Piece> pieces = List.of();
    private int index;
    private boolean hasEnded;

    /** @param isWanted selects keys by their database and name */
    Snapshot(String name, CountedInput in, BiPredicate<Integer, byte[]> isWanted) {
        decoder = new Decoder(in, isWanted, batches);
        thread = Thread.ofPlatform().name("varve-rdb").daemon().start(() -> decoder.run(name));
    }

    /** Returns null behind the last piece, if the checksum is right. */
    @Nullable
    Piece next() {
        awaitPiece();
        return hasEnded ? null : pieces.get(index++);
    }

    /** Returns when the next piece or the end is read. Throws the failure that comes in its place. */
    void awaitPiece() {
        while (index == pieces.size() && !hasEnded) {
            Batch batch = take();
            pieces = batch.pieces;
            index = 0;
            hasEnded = pieces.isEmpty();
            if (batch.failure instanceof RuntimeException failure) {
                throw failure;
            } else if (batch.failure instanceof Error failure) {
                throw failure;
            }
        }
    }

    private Batch take() {
        try {
            return batches.take();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new TransferException("The import was interrupted.", e);
        }
    }

    /** The code of the libraries of functions that are read so far. */
    List<byte[]> libraries() {
        return decoder.libraries;
    }

    /** The database that the commands behind the snapshot use first. Known behind the last piece. */
    int selectedDatabase() {
        return decoder.selectedDatabase;
    }

    @Override
    public void close() {
        thread.interrupt();
    }

    private static final class Decoder implements RdbFile.Visitor {
        private final CountedInput in;
        private final BiPredicate<Integer, byte[]> isWanted;
        private final BlockingQueue<Batch> batches;
        private final List<byte[]> libraries = new CopyOnWriteArrayList<>();
        private int selectedDatabase;

        private List<Piece> batch = new ArrayList<>();
        private long batchBytes;

        // The collection that is being read.
        private List<List<byte[]>> items = new ArrayList<>();
        private long itemBytes;
        private long part;

        Decoder(CountedInput in, BiPredicate<Integer, byte[]> isWanted, BlockingQueue<Batch> batches) {
            this.in = in;
            this.isWanted = isWanted;
            this.batches = batches;
        }

        void run(String name) {
            Throwable failure = null;
            try {
                DumpFile.readSnapshot(name, in, this);
            } catch (RuntimeException | Error e) {
                failure = e;
            }
            try {
                passOn();
                put(new Batch(List.of(), failure));
            } catch (CancellationException e) {
                // Nobody reads any more.
            }
        }

        @Override
        public void string(RdbFile.Key key, byte[] value) {
            add(key, new Text(value), value.length);
        }

        @Override
        public void longString(RdbFile.Key key, LongString value) {
            part = 0;
            value.read(StringItem.BYTES, (bytes, offset) -> {
                List<List<byte[]>> needed = new StringItem(offset, bytes, value.length()).asPart();
                if (!needed.isEmpty()) {
                    add(key, new Members(StringItem.TYPE, part++, needed), bytes.length);
                }
            });
        }

        @Override
        public void ofOtherType(RdbFile.Key key, String type) {
            add(key, new OfOtherType(type), 0);
        }

        @Override
        public void collection(RdbFile.Key key, ValueReader value) {
            part = 0;
            value.read(item -> {
                items.add(item);
                for (byte[] string : item) {
                    itemBytes += OBJECT_BYTES + string.length;
                }
                if (itemBytes >= PIECE_BYTES) {
                    endPart(key, value);
                }
            });
            if (!items.isEmpty()) {
                endPart(key, value);
            }
        }

        private void endPart(RdbFile.Key key, ValueReader value) {
            add(key, new Members(value.type().text(), part++, items), itemBytes);
            items = new ArrayList<>();
            itemBytes = 0;
        }

        @Override
        public void library(byte[] code) {
            libraries.add(code);
        }

        @Override
        public void property(String name, String value) {
            if (name.equals("repl-stream-db") && value.matches("[0-9]{1,9}")) {
                selectedDatabase = Integer.parseInt(value);
            }
        }

        private void add(RdbFile.Key key, Content content, long bytes) {
            if (isWanted.test(key.database(), key.name())) {
                batch.add(new Piece(key, content, in.count()));
                batchBytes += 4 * OBJECT_BYTES + key.name().length + bytes;
                if (batchBytes >= PIECE_BYTES) {
                    passOn();
                }
            }
        }

        private void passOn() {
            if (!batch.isEmpty()) {
                put(new Batch(batch, null));
                batch = new ArrayList<>();
                batchBytes = 0;
            }
        }

        private void put(Batch next) {
            try {
                batches.put(next);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CancellationException();
            }
        }
    }
}
