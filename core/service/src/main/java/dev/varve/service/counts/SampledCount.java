package dev.varve.service.counts;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.KeySample;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Estimates a large number of keys from a {@link KeySample}, and keeps the estimate until its {@link Drift} is too
 * large. The sample skips nothing before it has {@link Tally#FEW_KEYS} keys.
 */
final class SampledCount implements Count, KeySample.Visitor {

    /** A gap is at most this part of the keys before it. The standard error is then at most 1 %. */
    static final int GAP_DIVISOR = 4096;

    private final Store store;
    private final List<KeyRange> ranges;

    /** An estimate up to this number is not kept, since an exact count replaces it. */
    private final long keysMin;

    private long keys;
    private long expires;
    private KeySpread.Builder spread = new KeySpread.Builder();

    /** Null if the keys have to be counted again. */
    private @Nullable Drift drift;

    /** Null while at least half of the keys have a deadline. Fewer ones could escape the sample. */
    private @Nullable DeadlineCount deadlines;

    /** Null between updates. */
    private @Nullable StoredKeys snapshot;

    private long nowMicros;
    private Iterator<KeyRange> parts = Collections.emptyIterator();
    private @Nullable KeySample sample;

    SampledCount(Store store, List<KeyRange> ranges, long keysMin) {
        this.keysMin = keysMin;
        this.store = store;
        this.ranges = ranges;
    }

    @Override
    public void changed(byte[] key) {
        if (drift != null) {
            drift.changed();
        }
        if (deadlines != null) {
            deadlines.changed();
        }
    }

    @Override
    public void deleted(KeyRange range) {
        changedAll();
    }

    @Override
    public void changedAll() {
        drift = null;
    }

    @Override
    public boolean wantsChanges() {
        return holds();
    }

    private boolean holds() {
        return drift != null
                && !drift.outdates(deadlines == null ? expires : keys, nowMicros)
                && keys - drift.keysAtMost(nowMicros) > keysMin;
    }

    @Override
    public void begin(StoredKeys now, long micros) {
        snapshot = now;
        nowMicros = micros;
        if (!holds()) {
            keys = 0;
            expires = 0;
            spread = new KeySpread.Builder();
            drift = new Drift(micros);
            deadlines = null;
            parts = ranges.iterator();
        } else if (deadlines != null && deadlines.isOutdated(micros)) {
            deadlines = new DeadlineCount(store, ranges, now, micros);
        }
    }

    @Override
    public boolean step() {
        if (sample != null && store.reader().read(sample, STEP_ENTRIES)) {
            return true;
        }
        sample = null;
        if (parts.hasNext()) {
            KeyRange range = parts.next();
            sample = store.state()
                    .sample(range.start() == null ? new byte[0] : range.start(), range.end(), nowMicros, this);
            return true;
        }
        if (deadlines == null && keys > keysMin && 2 * expires < keys) {
            deadlines = new DeadlineCount(store, ranges, requireNonNull(snapshot), nowMicros);
        }
        return deadlines != null && deadlines.step();
    }

    @Override
    public boolean wantsRows() {
        return false;
    }

    @Override
    public void key(byte[] key, long bytes, int weight) {
        keys += weight;
        spread.add(key, weight);
    }

    @Override
    public void deadline(long deadlineMicros, int weight) {
        expires += weight;
        if (drift != null) {
            drift.expiring(deadlineMicros, weight);
        }
    }

    @Override
    public KeySample.@Nullable Gap gap() {
        return keys <= Tally.FEW_KEYS ? null : KeySample.Gap.ofKeys(keys / GAP_DIVISOR);
    }

    @Override
    public KeyCount result() {
        return new KeyCount(keys, deadlines == null ? expires : Math.min(keys, deadlines.keys()));
    }

    @Override
    public KeySpread spread() {
        return spread.build();
    }

    @Override
    public void close() {
        snapshot = null;
        sample = null;
    }
}
