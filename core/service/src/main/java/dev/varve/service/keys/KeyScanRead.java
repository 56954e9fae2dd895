package dev.varve.service.keys;

import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.service.Caller;
import dev.varve.service.KeysReader;
import dev.varve.service.ReadPool;
import dev.varve.service.Reading;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Passes the keys of one moment to a reader. It gives its thread to other reads after some milliseconds, and ends at
 * its deadline.
 */
public final class KeyScanRead implements ReadPool.Step {

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final Reading reading;
    private final KeysReader reader;
    private final ReadableKeys keys;
    private final Runnable release;
    private final Supplier<Runnable> atEnd;

    /**
     * Creates a read of some ranges.
     *
     * @param stored returns the keys at that moment, and may wait for the disk
     * @param release runs when the read has ended, or has failed
     * @param atEnd returns the next step if the reader has taken all keys
     */
    public KeyScanRead(
            Reading reading,
            KeysReader reader,
            List<KeyRange> ranges,
            Supplier<StoredKeys> stored,
            Runnable release,
            Supplier<Runnable> atEnd) {
        this.reading = reading;
        this.reader = reader;
        this.keys = new ReadableKeys(ranges, range -> stored.get().keys(range, Order.ASCENDING, false));
        this.release = release;
        this.atEnd = atEnd;
    }

    /** Returns the parts of some ranges that a caller may read, and that follow a key unless that is null. */
    public static List<KeyRange> readable(Caller caller, List<KeyRange> within, byte @Nullable [] after) {
        KeyRange left = after == null ? KeyRange.all() : KeyRange.all().after(after);
        List<KeyRange> readable = new ArrayList<>();
        for (KeyRange range : within) {
            readable.addAll(ReadableRanges.of(caller.user(), ReadableRanges.intersection(range, left)));
        }
        return readable;
    }

    @Override
    public @Nullable Runnable run() {
        boolean goesOn = false;
        try {
            long begin = reading.nanos();
            reading.terms.requireTime(begin);
            while (keys.next()) {
                byte[] key = keys.key();
                if (!(keys.isPause() ? reader.pause(key) : reader.key(key, keys::type))) {
                    return reader.end();
                }
                if (reading.nanos() - begin > TURN_NANOS) {
                    goesOn = true;
                    return null;
                }
            }
            return atEnd.get();
        } finally {
            if (!goesOn) {
                keys.close();
                release.run();
            }
        }
    }
}
