package dev.varve.storage.engine;

import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StoreCopy;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.log.Log;
import dev.varve.storage.maintenance.Flusher;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.VersionEditor;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Set;

/** Copies the files of an open store. Reads, writes and merges go on meanwhile. Thread-safe. */
final class StateCopies {

    private final StoreDirectory directory;
    private final FileDeleter deleter;
    private final Log log;
    private final Applier applier;
    private final Upkeep upkeep;

    StateCopies(StoreDirectory directory, FileDeleter deleter, Log log, Applier applier, Upkeep upkeep) {
        this.directory = directory;
        this.deleter = deleter;
        this.log = log;
        this.applier = applier;
        this.upkeep = upkeep;
    }

    /** See {@link StateMachine#copyTo}. */
    long copyTo(Path target, long lagMicros) throws IOException {
        try (VersionEditor.Pinned pinned = pinFresh()) {
            new StoreCopy(directory.environment(), directory.path(), log.segments(), pinned.state())
                    .write(target, lagMicros);
            ReplayStart checkpoint = pinned.state().replayStart();
            return checkpoint == null ? 0 : checkpoint.revision();
        }
    }

    /** See {@link StateMachine#hold}. */
    HeldFiles hold(String name, boolean fresh) throws IOException {
        try (VersionEditor.Pinned pinned =
                fresh ? pinFresh() : upkeep.background().editor().pin()) {
            ManifestState held = upkeep.background().editor().shipped(pinned);
            log.seal(Set.copyOf(held.segments()));
            return HeldFiles.link(directory.environment(), deleter, directory.path(), name, held);
        }
    }

    /** Flushes, and links the checkpoint as the child of a split, which must be the last applied entry. */
    void linkChild(ManifestEdit.Split split, String member, ShardDirectories shards) throws IOException {
        try (VersionEditor.Pinned pinned = pinFresh()) {
            ManifestState parent = upkeep.background().editor().shipped(pinned);
            if (parent.madeCheckpoint().appliedIndex() != split.index()) {
                throw new IllegalStateException("the checkpoint at entry "
                        + parent.madeCheckpoint().appliedIndex() + " is not the split at entry " + split.index());
            }
            log.seal(Set.copyOf(parent.segments()));
            shards.link(
                    new StoreCopy(directory.environment(), directory.path(), log.segments(), parent),
                    split.mark(),
                    member);
        }
    }

    /** Uses a checkpoint whose files never change again. */
    @FunctionalInterface
    interface Linker {
        void link(StoreCopy checkpoint) throws IOException;
    }

    /** Flushes, and lets the files of the checkpoint be linked. */
    void share(Linker linker) throws IOException {
        try (VersionEditor.Pinned pinned = pinFresh()) {
            ManifestState shipped = upkeep.background().editor().shipped(pinned);
            log.seal(Set.copyOf(shipped.segments()));
            linker.link(new StoreCopy(directory.environment(), directory.path(), log.segments(), shipped));
        }
    }

    /**
     * Makes a checkpoint of everything that has been applied, and pins its files.
     *
     * <p>A flush within an entry writes the first half of the entry to a table. Its revision hides that half until the
     * other half follows. In a copy another write would get this revision, and show it. So this flushes between two
     * entries, while writes wait. An earlier flush, during which writes go on, keeps that pause short.
     */
    private VersionEditor.Pinned pinFresh() throws IOException {
        Flusher flusher = upkeep.background().flusher();
        applier.freeze();
        flusher.awaitFrozenSoFar();
        return applier.betweenEntries(() -> {
            applier.freeze();
            flusher.awaitFlushed();
            return whole(upkeep.background().editor().pin());
        });
    }

    /** A member has such a half after a restart, or from the leader's checkpoint, until Raft gives it the entry. */
    private static VersionEditor.Pinned whole(VersionEditor.Pinned pinned) throws IOException {
        if (!pinned.state().isWhole()) {
            pinned.close();
            throw new IOException(
                    "this node has only a part of a write; use another node, or wait until it has caught up");
        }
        return pinned;
    }
}
