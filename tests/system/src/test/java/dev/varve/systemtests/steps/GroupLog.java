package dev.varve.systemtests.steps;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The recorded log of one group.
 *
 * @param before the last index before the procedure; for a child, that of its split
 * @param entries all that a leader had at the end, by their indexes
 */
record GroupLog(long before, NavigableMap<Long, LogEntry> entries) {

    /** The first and the last kind of the catalogue's rows: {@code docs/formats/catalogue.md}. */
    private static final int SETTINGS = 12;

    private static final int JOB = 15;

    /** An entry with several of these has the name of the first. */
    private static final List<String> NAMES =
            List.of("split", "prepare", "finish", "decide", "forget", "intake", "job", "rows", "trim");

    /**
     * A place at which the log of a survivor may end.
     *
     * @param name that of an entry of the procedure, such as {@code job 2} for the second step of a job
     * @param last the index before the next such entry. Only the writes of clients lie in between
     */
    record Cut(String name, long index, long last) {}

    List<Cut> cuts() {
        List<Cut> cuts = new ArrayList<>(List.of(new Cut("before", before, before)));
        Map<String, Integer> counts = new HashMap<>();
        Cut open = new Cut("writes", before, before);
        for (LogEntry entry : entries.tailMap(before, false).values()) {
            String name = nameOf(entry);
            if (name != null && open.last > before) {
                cuts.add(open);
            }
            open = name == null
                    ? new Cut(open.name, open.index, entry.index())
                    : new Cut(name + " " + counts.merge(name, 1, Integer::sum), entry.index(), entry.index());
        }
        if (open.last > before) {
            cuts.add(open);
        }
        return cuts;
    }

    private static @Nullable String nameOf(LogEntry entry) {
        List<String> found = frames(entry, GroupLog::nameOfFrame);
        return entry.type() == RecordType.CONFIGURATION
                ? "members"
                : NAMES.stream().filter(found::contains).findFirst().orElse(null);
    }

    private static @Nullable String nameOfFrame(FrameCursor frame) {
        boolean puts = frame.kind() == FrameKind.PUT;
        if (frame.kind() == FrameKind.SPLIT || frame.kind() == FrameKind.RANGE_DELETE) {
            return frame.kind() == FrameKind.SPLIT ? "split" : frame.keyspace() == Frames.USER ? "trim" : null;
        }
        int kind = frame.keyspace() == Frames.SYSTEM && frame.keyLength() > 0 ? frame.key()[0] : 0;
        return switch (kind) {
            case PreparedRow.KIND -> puts ? "prepare" : "finish";
            case DecisionRow.KIND -> puts ? "decide" : "forget";
            case Intake.KIND -> "intake";
            case JOB -> "job";
            default -> kind >= SETTINGS && kind < JOB ? "rows" : null;
        };
    }

    /** Returns the shard that an entry up to an index splits off, or null. */
    @Nullable
    Integer childUpTo(long index) {
        return upTo(index)
                .flatMap(entry -> frames(
                        entry,
                        frame -> frame.kind() == FrameKind.SPLIT
                                ? SplitMark.decode(frame.value()).child()
                                : null)
                        .stream())
                .findFirst()
                .orElse(null);
    }

    /**
     * Returns the keys that clients have written during the procedure, up to an index. A merge's copy does not count.
     */
    List<String> keysUpTo(long index) {
        return upTo(index)
                .flatMap(entry -> frames(
                        entry,
                        frame -> frame.kind() == FrameKind.PUT && frame.keyspace() == Frames.USER && !frame.hasOrigin()
                                ? new String(frame.key(), UTF_8)
                                : null)
                        .stream())
                .toList();
    }

    private Stream<LogEntry> upTo(long index) {
        return entries.subMap(before, false, Math.max(before, index), true).values().stream();
    }

    private interface FrameReader<T> {
        @Nullable
        T read(FrameCursor frame) throws IOException;
    }

    private static <T> List<T> frames(LogEntry entry, FrameReader<T> reader) {
        List<T> found = new ArrayList<>();
        try {
            for (FrameCursor frame = FrameCursor.trusted(entry.payload());
                    entry.type() == RecordType.WRITES && frame.next(); ) {
                Optional.ofNullable(reader.read(frame)).ifPresent(found::add);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return found;
    }
}
