package dev.varve.storage.engine;

import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.versions.Applier;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Halts the store of a member at a split, until its child is linked. So all replicas of the child begin with the same
 * state.
 *
 * <p>The manifest names the split before any checkpoint can contain it. After a crash the checkpoint is therefore
 * before the split, and the entry is applied again. Or it is at the split, and the store opens halted. Or it is behind
 * the split, and then the child was linked, or an installed checkpoint has skipped the split. Thread-safe.
 */
final class SplitHalt {

    private final StoreDirectory directory;
    private final Manifest manifest;
    private final Applier applier;
    private final StateCopies copies;

    private volatile ManifestEdit.@Nullable Split pending;

    SplitHalt(StoreDirectory directory, Applier applier, StateCopies copies) {
        this.directory = directory;
        this.manifest = directory.manifest();
        this.applier = applier;
        this.copies = copies;
        ManifestState found = manifest.state();
        ManifestEdit.Split last = found.split();
        // A part of the next entry shows that this store, or the one that sent the checkpoint, had passed the split.
        if (last != null && last.index() == found.madeCheckpoint().appliedIndex() && found.isWhole()) {
            pending = last;
        }
    }

    /** Called before the current frame of a cursor, which marks a split, is applied. */
    void applying(FrameCursor frame) throws IOException {
        ManifestEdit.Split split = new ManifestEdit.Split(applier.lastIndex() + 1, SplitMark.decode(frame.value()));
        if (!split.equals(manifest.state().split())) {
            manifest.append(List.of(split));
        }
        pending = split;
    }

    /** See {@link StateMachine#pendingSplit}. */
    @Nullable
    SplitMark pending() {
        ManifestEdit.Split split = pending;
        return split == null ? null : split.mark();
    }

    /** See {@link StateMachine#skipSplit}. */
    void skip() {
        pending = null;
    }

    /** Throws if an entry must not be applied yet. */
    void requirePassed(long index) {
        ManifestEdit.Split split = pending;
        if (split != null && index > split.index()) {
            throw new IllegalStateException("entry " + index + " cannot be applied before shard "
                    + split.mark().child() + " is linked");
        }
    }

    /** See {@link StateMachine#linkChild}. */
    synchronized boolean link(ShardDirectories shards) throws IOException {
        ManifestEdit.Split split = pending;
        if (split == null) {
            throw new IllegalStateException("no split waits for its link");
        }
        int child = split.mark().child();
        String self = NewEpoch.memberIn(applier.applied().term(), directory); // It may have been recovered since.
        if (!shards.wasLinked(child) && isMemberOfChild(self, split.mark())) {
            copies.linkChild(split, self, shards);
        }
        boolean has = shards.has(child);
        pending = null;
        return has;
    }

    /** A member that has joined after the split applies it too, but the child does not know that member. */
    private boolean isMemberOfChild(String self, SplitMark mark) throws IOException {
        RaftConfiguration members = mark.members();
        if (members == null) {
            members = RaftConfiguration.fromFrame(
                    ByteBuffer.wrap(applier.applied().configuration()));
        }
        return Stream.of(members.voters(), members.oldVoters(), members.learners(), members.oldLearners())
                .anyMatch(names -> names.contains(self));
    }
}
