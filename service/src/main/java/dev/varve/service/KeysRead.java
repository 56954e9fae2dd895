package dev.varve.service;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Passes keys to a reader. It gives its thread to other reads after some milliseconds, and ends at its deadline. */
final class KeysRead implements ReadPool.Step {

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final ReadableKeys keys;
    private final ReadTerms terms;
    private final KeysReader reader;
    private final LongSupplier ticker;

    KeysRead(ReadableKeys keys, ReadTerms terms, KeysReader reader, LongSupplier ticker) {
        this.keys = keys;
        this.terms = terms;
        this.reader = reader;
        this.ticker = ticker;
    }

    @Override
    public @Nullable Runnable run() {
        boolean goesOn = false;
        try {
            long begin = ticker.getAsLong();
            terms.requireTime(begin);
            while (keys.next() && reader.key(keys.key(), keys::type)) {
                if (ticker.getAsLong() - begin > TURN_NANOS) {
                    goesOn = true;
                    return null;
                }
            }
            return reader.end();
        } finally {
            if (!goesOn) {
                keys.close();
            }
        }
    }
}
