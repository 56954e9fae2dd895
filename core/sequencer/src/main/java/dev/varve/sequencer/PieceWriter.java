package dev.varve.sequencer;

import dev.varve.sequencer.PriorState.Need;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Patch;
import dev.varve.sequencer.collections.Pieces;
import dev.varve.sequencer.collections.RowChanges;
import dev.varve.sequencer.collections.RowSource;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Writes the pieces of one slow run, one at a time, so that the writes of other keys pass between them. The run owns
 * the keys of the pieces, which keeps the {@link RowSweeper} away until it has ended. In a spanning write, the
 * pieces of a foreign key go to its shard, where the lock does the same. Not thread-safe.
 */
final class PieceWriter implements Pieces {

    /** The pause before a piece is proposed again that the log had no room for. */
    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final PendingCommand command;
    private final PriorState prior;
    private final RunBudget.Host host;
    private final StateReader state;
    private final List<Generation> generations = new ArrayList<>();

    PieceWriter(PendingCommand command, PriorState prior, RunBudget.Host host, StateReader state) {
        this.command = command;
        this.prior = prior;
        this.host = host;
        this.state = state;
    }

    /** Returns the generations that may have pieces in this shard. */
    List<Generation> generations() {
        return generations;
    }

    @Override
    public void begin(Generation generation) {
        requireOwnThread();
        if (foreignWith(generation) == null) {
            generations.add(generation);
        }
        if (prior.foreign != null && prior.spans()) {
            prior.foreign.beginPieces();
        }
    }

    /** Returns null unless a collection lies in another shard. */
    private @Nullable ForeignKeys foreignWith(Generation generation) {
        ForeignKeys foreign = prior.foreign;
        return foreign != null && foreign.spans() && !foreign.home().has(generation.key()) ? foreign : null;
    }

    @Override
    public Patch beginPatch(Generation base, boolean awaitsCommit) {
        requireOwnThread();
        if (awaitsCommit) {
            prior.requireCommitted(prior.key(base.key(), Need.VERSION));
        }
        Patch patch = new Patch(base, state.random().nextLong() | 1);
        generations.add(patch.generation());
        return patch;
    }

    /** The other commands of a pipeline would keep their keys as long. Its sender submits them singly instead. */
    private void requireOwnThread() {
        if (command.command.isPipeline()) {
            throw prior.abort(new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the pipeline would store more than " + state.batchBytesMax() + " bytes (--max-batch-bytes)"));
        }
        prior.needLargeShare();
    }

    @Override
    public void write(Generation generation, RowChanges piece) {
        WriteBatch batch = new WriteBatch();
        piece.addTo(CollectionChanges.of(batch));
        prior.admitValues(batch);
        prior.beforePiece(batch);
        ForeignKeys foreign = foreignWith(generation);
        if (foreign == null) {
            writeHere(batch);
        } else {
            foreign.writePiece(generation.key(), batch);
        }
        prior.wrotePiece();
    }

    private void writeHere(WriteBatch batch) {
        while (true) {
            prior.beforeDisk();
            StoreException failure = host.writePiece(command, batch);
            prior.afterWait();
            if (failure == null) {
                return;
            } else if (failure.kind() != StoreException.Kind.OVERLOADED || command.ifLate(state) != null) {
                throw prior.abort(failure);
            }
            LockSupport.parkNanos(RETRY_NANOS);
        }
    }

    @Override
    public RowSource committed(Generation generation) {
        ForeignKeys foreign = foreignWith(generation);
        return new StoredRows(foreign == null ? state.keys() : foreign.keys(), prior);
    }

    @Override
    public int pieceBytes() {
        return state.pieceBytes();
    }
}
