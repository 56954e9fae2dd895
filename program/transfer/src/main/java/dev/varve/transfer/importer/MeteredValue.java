package dev.varve.transfer.importer;

import dev.varve.client.ValueSource;
import dev.varve.transfer.Meter;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;

/** The value of a long item, for an upload. It moves the progress bar, and a repeated upload counts only once. */
final class MeteredValue implements ValueSource {

    private final Item item;
    private final Meter progress;

    /** Guarded by this. */
    private long shownSteps;

    MeteredValue(Item item, Meter progress) {
        this.item = item;
        this.progress = progress;
    }

    @Override
    public InputStream open() throws IOException {
        return new FilterInputStream(item.value().open()) {
            private long position;

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int count = super.read(bytes, offset, length);
                position += Math.max(0, count);
                reached(item.steps() * position / item.valueBytes());
                return count;
            }
        };
    }

    private synchronized void reached(long steps) {
        if (steps > shownSteps) {
            progress.step(steps - shownSteps);
            shownSteps = steps;
        }
    }
}
