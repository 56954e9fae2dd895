package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.TableMerger;
import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.ScrubFile;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.ValueSegments;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.versions.Damages;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.LogValueReader;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.RevisionGaps;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.util.function.Function;

/**
 * The background work of an open store: flushes, merges, collection, scrubbing and repair. Each part owns its threads.
 * All of them edit the manifest through one {@link VersionEditor}. Thread-safe.
 */
public final class Background implements AutoCloseable {

    /**
     * The scrub caches nothing. So each pass reads the files themselves, and does not displace blocks that reads need.
     */
    private static final long SCRUB_CACHE_BYTES = 0;

    private final Manifest manifest;
    private final MetadataBudget.Share metadata;
    private final VersionEditor editor;
    private final Collector collector;
    private final Compactor compactor;
    private final Scrubber scrubber;
    private final Repairer repairer;
    private final Flusher flusher;
    private final Log log;
    private final FileSums sums = new FileSums();

    /**
     * Creates all parts; {@link #start} starts them.
     *
     * @param tables creates the reader of a table that the manifest lists
     * @param valueSegments creates the value segments for moved values
     * @param quiet tells when cold log may be rewritten
     * @param idle called about once a second: see {@link Flusher}
     */
    public Background(
            StoreDirectory directory,
            FileDeleter deleter,
            StateOptions options,
            LogOwner owner,
            Log log,
            VersionSet versions,
            Function<TableInfo, TableReader> tables,
            LogValueReader values,
            ValueSegments valueSegments,
            ReadHorizon readers,
            RevisionGaps gaps,
            SharedWork work,
            Damages damages,
            Quiet quiet,
            Runnable idle,
            Repairer.Flush flush,
            StateListener listener) {
        Environment environment = directory.environment();
        this.log = log;
        this.manifest = directory.manifest();
        this.metadata = work.metadata().add(manifest::state);
        StoreId storeId = manifest.state().storeId();
        TableMerger merger = new TableMerger(
                environment.files(),
                deleter,
                directory.path(),
                storeId,
                manifest::nextFileId,
                () -> manifest.state().clusterLevel(),
                log.segments(),
                valueSegments,
                options.inlineValueBytes(),
                options.codec());
        this.editor =
                new VersionEditor(directory, deleter, log, versions, tables, merger, damages, owner == LogOwner.GROUP);
        this.collector = new Collector(
                environment.ticker(),
                log,
                editor,
                manifest::state,
                readers,
                gaps,
                options.segmentBytes(),
                damages,
                quiet);
        CompactionPicker picker = new CompactionPicker(options.memtableBytes());
        CompactionRunner runner = new CompactionRunner(
                environment.ticker(), versions, editor, merger, collector, picker, readers, work, listener);
        this.compactor = new Compactor(
                environment.ticker(), manifest, versions, editor, collector, picker, runner, readers, damages, work);
        BlockCache apart = new BlockCache(SCRUB_CACHE_BYTES, Long.MAX_VALUE);
        Function<TableInfo, TableReader> fresh =
                info -> new TableReader(environment.files(), directory.path(), storeId, info, log.segments(), apart);
        this.scrubber = new Scrubber(
                environment.ticker(),
                manifest,
                editor,
                versions,
                log.segments(),
                fresh,
                work,
                damages,
                new ScrubFile(directory));
        this.repairer = new Repairer(
                versions,
                editor,
                compactor,
                collector,
                merger,
                readers,
                values,
                fresh,
                damages,
                options.memtableBytes(),
                flush);
        ColdLogSurvey survey = new ColdLogSurvey(quiet, log, versions, editor, options, compactor::surveyed);
        this.flusher = new Flusher(
                environment.ticker(),
                log,
                manifest,
                versions,
                editor,
                merger,
                readers,
                () -> {
                    metadata.count();
                    compactor.repeatWake();
                    compactor.wakeForCursors();
                    versions.deletedStretches().giveWay();
                    idle.run();
                    survey.look();
                },
                compactor::flushed,
                listener,
                work.flushes);
    }

    /** Starts all threads. If that fails, some may run until this object is closed. */
    public void start() {
        compactor.start();
        scrubber.start();
        flusher.start();
    }

    public VersionEditor editor() {
        return editor;
    }

    Collector collector() {
        return collector;
    }

    public Compactor compactor() {
        return compactor;
    }

    public Scrubber scrubber() {
        return scrubber;
    }

    public Repairer repairer() {
        return repairer;
    }

    public Flusher flusher() {
        return flusher;
    }

    FileSums.Sums sums(Levels tables) {
        return sums.of(manifest.state(), tables, log.oldestEntrySegment(), collector::deadBytes);
    }

    long logBytes() {
        return log.segments().logBytes();
    }

    /** Stops all threads, and waits for them. */
    @Override
    public void close() {
        repairer.close();
        scrubber.close();
        compactor.close();
        flusher.close();
        editor.deleteUnused();
        metadata.close();
    }
}
