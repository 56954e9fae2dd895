package dev.varve.backup.restore;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.SavedStore;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.ClockFile;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/** The keys in the copy that a recovery has saved of a replica. All entries of its log count, committed or not. */
record SavedReplica(Environment environment, Path copy, Path scratch) {

    /**
     * Keys that the copy has completely.
     *
     * @param shard their last owner
     * @param index the entry after which they are read
     */
    record Share(int shard, KeyRange range, long index) {}

    /**
     * Returns the shares in the order of their keys. The replica's own one may be empty. The keys of a child are read
     * as of its split, since a later trim deletes them. Other foreign keys are outdated, or are an unfinished intake.
     */
    List<Share> shares(ProgressListener progress) throws IOException {
        List<Share> shares = new ArrayList<>();
        try (SavedStore store = open()) {
            StateMachine state = store.state();
            do {
                Pause.checkInterrupt();
                if (state.pendingSplit() != null && !own(state).isRetired()) {
                    Descriptor.Child child = own(state).children().getLast();
                    shares.add(new Share(child.id(), child.range(), state.appliedIndex()));
                    progress.note(older(child.id(), "split"));
                }
            } while (store.applyNext());
            Descriptor own = own(state);
            Merge merge = own.mergedInto();
            if (merge != null) {
                progress.note(older(merge.merged(), "merge"));
            }
            shares.add(new Share(own.id(), own.storedRange(), state.appliedIndex()));
        }
        shares.sort(Comparator.comparing(share -> Descriptor.start(share.range), Arrays::compareUnsigned));
        return shares;
    }

    private static String older(int shard, String job) {
        return "The copy has keys of shard " + shard + " as they were at its " + job + ". A copy of shard " + shard
                + " itself can have later writes.";
    }

    private static Descriptor own(StateMachine state) throws IOException {
        return Objects.requireNonNullElse(Descriptor.storedIn(state, state.shard()), Descriptor.UNSHARDED);
    }

    private SavedStore open() throws IOException {
        try {
            return SavedStore.open(environment, copy, scratch, ReplayedStore.SIZES);
        } catch (IOException e) {
            throw new BackupException("The copy in " + copy + " cannot be read: " + IoErrors.describe(e) + ".", e);
        }
    }

    /** Opens the state that has a share. */
    PastState read(Share share) throws IOException {
        SavedStore store = open();
        try {
            while (store.state().appliedIndex() < share.index && store.applyNext()) {
                Pause.checkInterrupt();
            }
            return new Applied(store, store.state().log().state(), environment, lagMicros());
        } catch (IOException | RuntimeException | Error e) {
            try (store) {
                throw e;
            }
        }
    }

    /** Returns the lag of the node's cluster time behind the wall clock, if the copy is still in its data directory. */
    private long lagMicros() throws IOException {
        Path shards = copy.toAbsolutePath().normalize().getParent();
        Path data = shards != null && shards.endsWith(FileName.SHARDS) ? shards.getParent() : null;
        return data == null ? 0 : ClockFile.read(environment.files(), data);
    }

    /** @param end that of the log, which is the moment of all shares */
    private record Applied(SavedStore store, LogState end, Environment environment, long lagMicros)
            implements PastState {

        @Override
        public StateMachine state() {
            return store.state();
        }

        @Override
        public RestoredMoment moment() {
            Instant time = Times.ofMicros(end.timeMicros());
            long incarnation = state().manifestState().identity().incarnation();
            long revision = end.nextRevision() - 1;
            return new RestoredMoment(new BackupName(time, incarnation, revision), time, end.lastIndex(), revision);
        }

        @Override
        public long momentMicros() {
            return end.timeMicros();
        }

        @Override
        public long nowMicros() {
            return Math.max(end.timeMicros(), environment.wallMicros() - lagMicros);
        }

        @Override
        public void close() throws IOException {
            store.close();
        }
    }
}
