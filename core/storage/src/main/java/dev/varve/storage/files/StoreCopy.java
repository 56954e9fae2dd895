package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogCopy;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Copies a store, as its manifest describes it at one moment, into a store of its own. Tables, value segments, and
 * segments before the checkpoint never change. So the copy has hard links to them, or copies if it is on another file
 * system. The segment that contains the checkpoint is copied up to the checkpoint. The manifest is new and has a new
 * incarnation, since the two stores diverge from here on.
 *
 * <p>The copy appears as an {@link AtomicDirectory}.
 */
public final class StoreCopy {

    private final Environment environment;
    private final FileSystem files;
    private final Path source;
    private final SegmentSet segments;
    private final ManifestState state;
    private final ReplayStart checkpoint;

    /**
     * @param source the directory of the store
     * @param segments its log
     * @param state the state to copy; its files must stay until the copy is complete
     */
    public StoreCopy(Environment environment, Path source, SegmentSet segments, ManifestState state) {
        this.environment = environment;
        this.files = environment.files();
        this.source = source;
        this.segments = segments;
        this.state = state;
        ReplayStart made = state.replayStart();
        if (made == null) {
            throw new IllegalArgumentException("an open store must have a checkpoint");
        }
        this.checkpoint = made;
    }

    /**
     * Writes the copy.
     *
     * @param target a directory that is empty or does not exist
     * @param lagMicros what the copy's {@link ClockFile} says
     * @throws UnusableDirectoryException if the target is anything else
     */
    public void write(Path target, long lagMicros) throws IOException {
        new AtomicDirectory(files).write(target, directory -> {
            if (lagMicros > 0) {
                ClockFile.write(files, directory, lagMicros);
            }
            fill(directory);
        });
    }

    /**
     * Writes the child of a split, which is the last entry of the checkpoint. The child keeps the incarnation and the
     * name of the member. Its log continues at the next index, and it has not voted in the term of that entry.
     *
     * <p>The state must be a {@linkplain ManifestState#shipped shipped} one whose segments are sealed. So the child
     * shares only files that never change, and nothing is copied.
     */
    void writeChild(Path target, SplitMark mark, String member) throws IOException {
        new AtomicDirectory(files)
                .write(
                        target,
                        directory -> fillChild(directory, mark, state.identity().incarnation(), member));
    }

    /** Writes the files of {@link #writeChild} into an empty directory. */
    void fillChild(Path directory, SplitMark mark, long incarnation, String member) throws IOException {
        Set<Integer> origins = new HashSet<>(Set.of(state.identity().origin()));
        for (FileName name : HeldFiles.names(state)) {
            link(name, directory);
            origins.add(FileName.origin(name.id()));
        }
        int origin;
        do {
            origin = environment.random().nextInt();
        } while (origins.contains(origin));
        long logSegment = FileName.id(origin, 2);
        LogCopy.writeEmpty(files, directory, state.storeId(), logSegment);
        VoteFile.create(files, directory, state.storeId(), checkpoint.appliedTerm(), null)
                .close();
        files.syncDirectory(directory);
        ManifestEdit.Identity identity =
                new ManifestEdit.Identity(incarnation, origin, environment.wallMicros(), member);
        Manifest.create(files, directory, state.child(mark, identity, logSegment))
                .close();
    }

    private void fill(Path directory) throws IOException {
        int origin = environment.random().nextInt();
        long successor = FileName.id(origin, 2);
        for (TableInfo table : state.tables()) {
            link(new FileName(FileKind.TABLE, table.id()), directory);
        }
        for (ValueSegmentInfo values : state.values()) {
            link(new FileName(FileKind.VALUES, values.id()), directory);
        }
        List<Long> ids = new ArrayList<>();
        Segment last = segments.find(checkpoint.segmentId());
        for (long id : state.segments()) {
            Segment segment = segments.find(id);
            if (last != null && segment != null && segment.number() < last.number()) {
                link(segment.name(), directory);
                ids.add(id);
            }
        }
        if (last == null) {
            throw new CorruptionException(
                    new FileName(FileKind.LOG, checkpoint.segmentId()).toString(), 0, "the file is missing");
        }
        LogState end = new LogState(
                checkpoint.appliedIndex(),
                checkpoint.appliedTerm(),
                checkpoint.revision() + 1,
                checkpoint.timeMicros());
        LogCopy.writeEnd(files, directory, state.storeId(), last, checkpoint.offset(), end, successor);
        ids.add(last.id());
        ids.add(successor);
        String node = state.identity().nodeId();
        VoteFile.create(files, directory, state.storeId(), Math.max(1, checkpoint.appliedTerm()), node)
                .close();
        files.syncDirectory(directory);
        Manifest.create(files, directory, copied(origin, ids, successor)).close();
    }

    private ManifestState copied(int origin, List<Long> segmentIds, long last) {
        ManifestEdit.Identity identity = new ManifestEdit.Identity(
                environment.random().nextLong() >>> 1,
                origin,
                environment.wallMicros(),
                state.identity().nodeId());
        ReplayStart moved = new ReplayStart(
                checkpoint.appliedIndex(),
                checkpoint.appliedTerm(),
                checkpoint.revision(),
                checkpoint.timeMicros(),
                last,
                FileHeader.BYTES,
                checkpoint.configuration(),
                checkpoint.configurationIndex());
        return state.copied(identity, segmentIds, moved, new ManifestEdit.Closed(last, FileHeader.BYTES));
    }

    private void link(FileName name, Path directory) throws IOException {
        Path file = source.resolve(name.toString());
        Path copy = directory.resolve(name.toString());
        if (files.link(file, copy)) {
            return;
        }
        try (StoreFile from = files.openForRead(file);
                StoreFile to = files.create(copy)) {
            LogCopy.copy(from, to, from.size(), name);
            to.sync();
        }
    }
}
