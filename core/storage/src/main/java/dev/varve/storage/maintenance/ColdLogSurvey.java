package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.ColdLog;
import dev.varve.storage.compaction.CollectionPicker;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogSample;
import dev.varve.storage.log.Segment;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Samples the cold log of a quiet store, and reports it for collection at rest. It reads files, which the threads that
 * choose merges must not do under their lock. Used by one thread.
 */
final class ColdLogSurvey {

    /** Collection at rest leaves this much space for log, and half of the space beyond it. */
    private static final long KEPT_ROOM_BYTES = 256L << 20;

    /** An unchanged log is reported again at every n-th call, since the disk or the readers may have changed. */
    private static final int LOOKS = 10;

    private final Quiet quiet;
    private final Log log;
    private final VersionSet versions;
    private final VersionEditor editor;
    private final StateOptions options;
    private final Consumer<ColdLog> report;

    /** The last report; null if there was none. */
    private @Nullable ColdLog last;

    /** Number of calls until the next report. */
    private int looks;

    ColdLogSurvey(
            Quiet quiet,
            Log log,
            VersionSet versions,
            VersionEditor editor,
            StateOptions options,
            Consumer<ColdLog> report) {
        this.quiet = quiet;
        this.log = log;
        this.versions = versions;
        this.editor = editor;
        this.options = options;
        this.report = report;
    }

    /** To be called about once a second. */
    void look() {
        if (!quiet.lasts()
                || !versions.current().frozen().isEmpty()
                || log.failure() != null
                || log.segments().bytes() < CollectionPicker.REST_BEGIN_BYTES) {
            looks = 0;
            return;
        }
        try (VersionSet.Pin _ = versions.pin()) { // Keeps the segments open.
            List<Segment> cold =
                    editor.files().collectable().stream().filter(Segment::isLog).toList();
            Set<Long> ids = cold.stream().map(Segment::id).collect(Collectors.toSet());
            ColdLog known = last;
            if (known == null || !known.ids().equals(ids)) {
                LogSample sample = LogSample.of(
                        cold,
                        options.codec(),
                        options.inlineValueBytes(),
                        log.segments().compressedBytesMax());
                report(ids, sample.storedPart(), sample.isScattered());
            } else if (--looks <= 0) {
                report(ids, known.storedPart(), known.scattered());
            }
        }
    }

    private void report(Set<Long> ids, double storedPart, boolean scattered) {
        ColdLog now = new ColdLog(ids, storedPart, scattered, (log.space().room() - KEPT_ROOM_BYTES) / 2);
        last = now;
        looks = LOOKS;
        report.accept(now);
    }
}
