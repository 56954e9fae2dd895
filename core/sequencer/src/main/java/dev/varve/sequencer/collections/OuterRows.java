package dev.varve.sequencer.collections;

import dev.varve.storage.Stored;
import org.jspecify.annotations.Nullable;

/**
 * The rows of one collection that lie outside its head, with the changes of one command. Keys are those of the rows of
 * its generation.
 *
 * <p>The changes stay in memory until the command has too many for one write. From then on they leave it as
 * {@link Pieces}: those of a new collection as they are, and those of a stored one as a {@link Patch}.
 */
final class OuterRows {

    private final Generation generation;
    private final ReadCosts costs;

    /** The rows that earlier writes and the pieces have left; null while a new collection has no piece. */
    private @Nullable RowSource below;

    /** The changes that are in no piece yet. */
    private RowChanges changes = new RowChanges();

    /** Those of the {@link #changes} that follow the last {@link #endStep}; null before the first one. */
    private @Nullable RowChanges step;

    /** The deleted ranges of the base while the changes go to a patch. Readers would see them, so no piece has them. */
    private @Nullable RowChanges trims;

    private @Nullable Patch patch;
    private boolean isInPieces;
    private boolean isChanged;
    private RowSource source;

    /** Learns of each change, once the command has asked for a rank. */
    @Nullable
    RowCounter counter;

    /**
     * @param patchNumber the generation of the patch that the head names, or 0
     * @param below null if the command has created the collection
     */
    OuterRows(Generation generation, long patchNumber, @Nullable RowSource below, ReadCosts costs) {
        this.generation = generation;
        this.patch = patchNumber == 0 ? null : new Patch(generation, patchNumber);
        this.below = below;
        this.costs = costs;
        this.source = layers();
    }

    private RowSource layers() {
        RowSource rows = below == null ? RowSource.EMPTY : below;
        rows = changes.over(trims == null ? rows : trims.over(rows, costs), costs);
        return patch == null ? rows : patch.over(rows, costs);
    }

    Generation generation() {
        return generation;
    }

    // ---- Reading ----

    @Nullable
    Stored row(byte[] suffix, boolean withValue) {
        return source.row(generation.rowKey(suffix), withValue);
    }

    void scan(byte[] from, byte[] to, boolean descending, RowSource.Visitor visitor) {
        source.scan(from, to, descending, visitor);
    }

    /** Returns the new value of a row, unless it is in a piece or an earlier step, or belongs to a patch; or null. */
    byte @Nullable [] draft(byte[] suffix) {
        return unlogged().value(generation.rowKey(suffix));
    }

    RowSource source() {
        return source;
    }

    /** Returns the stored counts with the command's changes. Returns null if there are none, or rows lie elsewhere. */
    @Nullable
    Buckets counts(CountRequest request, KeyRows.Owner owner) {
        if (below == null || isInPieces || (patch != null && (isChanged || !patch.isEmpty(below)))) {
            return null;
        }
        Buckets stored = owner.counts(request);
        return stored == null ? null : changes.count(stored, generation, below, costs);
    }

    // ---- Changing ----

    /** @param existed whether the row exists until now */
    void put(byte[] suffix, byte[] value, boolean existed) {
        set(generation.rowKey(suffix), value, existed);
        if (counter != null && !existed) {
            counter.add(suffix, 1);
        }
    }

    /** Deletes a row that exists. */
    void delete(byte[] suffix) {
        set(generation.rowKey(suffix), null, true);
        if (counter != null) {
            counter.add(suffix, -1);
        }
    }

    private void set(byte[] rowKey, byte @Nullable [] value, boolean existed) {
        Patch over = unfoldedPatch();
        if (over != null && isInPieces) {
            over.set(changes, rowKey, value);
            return;
        }
        set(changes, rowKey, value, existed, over);
        if (step != null) {
            set(step, rowKey, value, existed, over);
        }
    }

    private static void set(
            RowChanges changes, byte[] rowKey, byte @Nullable [] value, boolean existed, @Nullable Patch over) {
        if (value == null) {
            changes.delete(rowKey);
        } else {
            changes.put(rowKey, value, existed || over != null); // The patch may hide a row of the base.
        }
        if (over != null) {
            changes.delete(over.place(rowKey));
        }
    }

    void deleteRange(byte[] from, byte[] to) {
        if (counter != null) {
            counter.forget(generation.bound(from), generation.bound(to));
        }
        if (step != null) {
            step.deleteRange(from, to);
        }
        if (below == null) {
            changes.discard(from, to);
            return;
        }
        Patch over = unfoldedPatch();
        (trims == null ? changes : trims).deleteRange(from, to);
        if (over != null) {
            changes.deleteRange(over.place(from), over.place(to));
            if (step != null) {
                step.deleteRange(over.place(from), over.place(to));
            }
        }
    }

    /** Returns the patch. The first change drops one that was folded, so that later reads need not look into it. */
    private @Nullable Patch unfoldedPatch() {
        if (patch != null && !isChanged && below != null && patch.isEmpty(below)) {
            patch = null;
            source = layers();
        }
        isChanged = true;
        return patch;
    }

    /** Writes the changes so far. Scans in progress go on with the former objects, which have the same rows. */
    void writePieces(Pieces pieces) {
        RowChanges written = changes;
        if (below == null) {
            pieces.begin(generation);
            below = pieces.committed(generation);
        } else if (!isInPieces) {
            written = beginPatch(pieces);
        }
        isInPieces = true;
        written.split(pieces.pieceBytes(), piece -> pieces.write(generation, piece));
        changes = new RowChanges();
        source = layers();
    }

    /** Returns the changes so far as rows of a new patch. A head names only one, so the former one is folded first. */
    private RowChanges beginPatch(Pieces pieces) {
        Patch former = patch;
        Patch next = pieces.beginPatch(generation, former != null);
        while (former != null) {
            RowChanges fold = former.nextFold(pieces.committed(generation), pieces.pieceBytes(), costs);
            if (fold.isEmpty()) {
                break;
            }
            pieces.write(generation, fold);
        }
        RowChanges rows = new RowChanges();
        changes.forEachRow(generation.start(), generation.end(), (rowKey, value) -> next.set(rows, rowKey, value));
        trims = changes.ranges(generation.start(), generation.end());
        patch = next;
        return rows;
    }

    // ---- For the write of the command ----

    boolean isInPieces() {
        return isInPieces;
    }

    /** Returns the generation of the patch that the head must name, or 0. */
    long patchNumber() {
        return patch == null ? 0 : patch.generation().number();
    }

    /** Returns the size of the changes that could leave the write as pieces. */
    long pendingBytes() {
        return changes.sizeBytes();
    }

    /** Returns the number of changes that are in no piece. */
    int pendingRows() {
        return changes.count();
    }

    /** Returns the size of what {@link #finish} returns. */
    long sizeBytes() {
        return unlogged().sizeBytes() + (trims == null ? 0 : trims.sizeBytes());
    }

    /** Returns the changes that are in no piece, and in no earlier step. Only {@link #endStep} may follow. */
    RowChanges finish() {
        if (trims != null) {
            changes.addDeletes(trims);
        }
        return unlogged();
    }

    /** Returns the changes of all steps that are in no piece. */
    RowChanges allChanges() {
        return changes;
    }

    /** Notes that the write has the changes so far. A command with steps has no pieces. */
    void endStep() {
        if (step == null || !step.isEmpty()) {
            step = new RowChanges();
        }
    }

    private RowChanges unlogged() {
        return step == null ? changes : step;
    }
}
