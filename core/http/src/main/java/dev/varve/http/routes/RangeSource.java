package dev.varve.http.routes;

import dev.varve.service.ReadPool;
import dev.varve.service.keys.Download;
import dev.varve.service.keys.RangeEntries;
import dev.varve.storage.StoredCursor;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Produces the entries of one or more ranges, and reads them while the client receives them. */
final class RangeSource implements BodySource {

    /** How many steps without output a piece may take, so that other reads have their turn. */
    private static final int IDLE_STEPS_MAX = 10_000;

    /** The start of a further query counts as this many steps. */
    private static final int SEEK_STEPS = 50;

    private final RangeEntries entries;
    private final RangeForm form;
    private boolean begun;
    private boolean isAtEnd;
    private boolean ended;
    private int idleSteps;

    /** The size of the long value that is being written or comes next; otherwise 0. */
    private long longValueBytes;

    /** Whether that value comes next. */
    private boolean longValueWaits;

    /** Whether a chunked string was added, and needs memory before the form reads it. */
    private boolean chunksWait;

    RangeSource(RangeEntries entries, RangeForm form) {
        this.entries = entries;
        this.form = form;
    }

    @Override
    public boolean fill(ByteBuffer out) {
        if (!begun) {
            if (!entries.begin()) {
                return false;
            }
            begun = true;
            form.begin();
            if (isLongValueAhead()) {
                return false;
            }
        }
        chunksWait = false;
        if (longValueWaits) {
            longValueWaits = false;
            add(out);
        }
        while (!chunksWait && form.drain(out)) {
            if (ended) {
                return true;
            }
            if (idleSteps >= IDLE_STEPS_MAX) {
                idleSteps = 0;
                return false;
            }
            if (isLongValueAhead()) {
                return false;
            }
            add(out);
        }
        return false;
    }

    /** Returns whether the next value is so long that it needs memory before it is read. */
    private boolean isLongValueAhead() {
        longValueBytes = entries.longValueAhead();
        longValueWaits = longValueBytes > 0;
        return longValueWaits;
    }

    private void add(ByteBuffer out) {
        RangeEntries.Step step = isAtEnd ? RangeEntries.Step.END : entries.step();
        switch (step) {
            case STRING -> {
                form.entry(entries, step, out);
                if (entries.readsChunks()) {
                    chunksWait = true;
                    longValueBytes = Download.MEMORY_BYTES;
                }
            }
            case COLLECTION, PART, FOLDER -> form.entry(entries, step, out);
            case NOTHING -> idleSteps++;
            case PAUSE -> idleSteps += StoredCursor.PAUSE_KEYS;
            case END -> end();
        }
    }

    private void end() {
        isAtEnd = true;
        if (!form.end(entries)) {
            idleSteps += StoredCursor.PAUSE_KEYS;
        } else if (entries.nextQuery()) {
            isAtEnd = false;
            idleSteps += SEEK_STEPS;
            form.begin();
        } else {
            ended = true;
        }
    }

    @Override
    public long memoryBytes() {
        return longValueBytes;
    }

    @Override
    public boolean awaitsMemory() {
        return longValueWaits || chunksWait;
    }

    @Override
    public @Nullable ReadPool pool() {
        return entries.pool();
    }

    @Override
    public long revision() {
        return entries.revision();
    }

    @Override
    public void close() {
        entries.close();
    }
}
