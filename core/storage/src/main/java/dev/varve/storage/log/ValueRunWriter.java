package dev.varve.storage.log;

import dev.varve.storage.format.FrameCursor;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Writes a run of value segments, and starts a new segment when one is full. Not thread-safe. */
public final class ValueRunWriter {

    private final ValueSegments values;
    private final int segmentBytes;
    private final boolean thorough;
    private final List<Segment> written = new ArrayList<>();
    private final List<ValueSegmentInfo> finished = new ArrayList<>();
    private @Nullable ValueSegmentWriter current;

    ValueRunWriter(ValueSegments values, int segmentBytes, boolean thorough) {
        this.values = values;
        this.segmentBytes = segmentBytes;
        this.thorough = thorough;
    }

    /** Adds the cursor's current frame. */
    public MovedValue add(FrameCursor frame) throws IOException {
        ValueSegmentWriter writer = current;
        if (writer != null && (writer.sizeBytes() >= segmentBytes || !writer.fits(frame.length()))) {
            finished.add(writer.finish());
            writer = null;
        }
        if (writer == null) {
            writer = values.create(thorough);
            written.add(writer.segment());
            current = writer;
        }
        return writer.add(frame);
    }

    /** Completes the last segment. All segments are then on the device, but their names are not yet durable. */
    public List<ValueSegmentInfo> finish() throws IOException {
        if (current != null) {
            finished.add(current.finish());
            current = null;
        }
        return List.copyOf(finished);
    }

    /** Removes the written segments. */
    public void abandon() {
        written.forEach(values::remove);
        written.clear();
    }
}
