package dev.varve.redis;

import dev.varve.redis.types.ElementList;
import dev.varve.redis.types.End;
import dev.varve.redis.types.Hash;
import dev.varve.redis.types.NamedCollection;
import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.WrongType;
import dev.varve.storage.StoreException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Adds lost items to a collection that clients use, and creates it if it is missing. Members that exist stay as they
 * are. Elements are put before those of a list. {@link StreamMerge} has the rules for streams.
 *
 * <p>A merge travels to the leader as {@link PutItems} that begin with an empty item.
 *
 * @param isFirst whether a field of a hash that has another value fails the whole command
 * @param expiry for a key that the merge creates; see {@link PutItems}
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record MergeItems(byte[] key, KeyType type, boolean isFirst, Expiry expiry, List<List<byte[]>> items)
        implements Operation.OnKey, EncodedOperation {

    /** The offset of the byte that is 0 or 1 in {@link PutItems}. */
    private static final int MODE_OFFSET = 2;

    private static final byte FIRST = 2;
    private static final byte LATER = 3;

    @Override
    public List<byte[]> keysWithValue() {
        return List.of();
    }

    @Override
    public Result apply(KeyView view) {
        KeyType found = view.type(key);
        if (found != null && found != type) {
            throw WrongType.of(key, found, type);
        }
        if (items.isEmpty()) {
            return Result.of(true);
        }
        Rows present = found == null ? null : view.rows(key);
        Rows rows = Items.writable(present == null ? view.create(key, type) : present, view);
        try {
            switch (type) {
                case STREAM -> new StreamMerge(view, rows).add(items);
                case LIST -> prepend(rows);
                default -> items.forEach(item -> addMember(rows, item));
            }
        } catch (CommandException e) {
            throw refusal(e.reply().replaceFirst("^ERR ", ""));
        }
        if (present == null && !expiry.equals(Expiry.KEEP)) {
            var _ = expiry.applyTo(view, key);
        }
        view.emit(KeyEvent.RESTORE, key);
        return Result.of(true);
    }

    private void prepend(Rows rows) {
        ElementList list = new ElementList(rows);
        for (List<byte[]> item : items.reversed()) {
            CollectionItems.LIST.check(rows, item);
            list.push(End.FIRST, item.getFirst());
        }
    }

    private void addMember(Rows rows, List<byte[]> item) {
        CollectionItems form = (CollectionItems) Items.of(type);
        form.check(rows, item);
        if (!NamedCollection.of(rows).contains(item.getFirst())) {
            form.add(rows, List.of(item));
        } else if (isFirst
                && type == KeyType.HASH
                && !Arrays.equals(new Hash(rows).get(item.getFirst()), item.get(1))) {
            throw FailureReason.FIELD_DIFFERS.addTo(refusal("the field \"" + CommandRights.shown(item.getFirst())
                    + "\" has another value. Store the items under another key"));
        }
    }

    private StoreException refusal(String cause) {
        return new StoreException(
                StoreException.Kind.INVALID_ARGUMENT,
                "the " + type.text() + " \"" + CommandRights.shown(key) + "\" cannot take these items: " + cause);
    }

    @Override
    public long sizeBytes() {
        return asPut(items).sizeBytes();
    }

    private PutItems asPut(List<List<byte[]>> all) {
        return new PutItems(key, type, false, expiry, all);
    }

    @Override
    public byte[] encode() {
        List<List<byte[]>> guarded = new ArrayList<>(1 + items.size());
        guarded.add(List.of());
        guarded.addAll(items);
        byte[] bytes = asPut(guarded).encode();
        bytes[MODE_OFFSET] = isFirst ? FIRST : LATER;
        return bytes;
    }

    /** Reads a put or a merge, whose tag has been read. */
    static EncodedOperation decode(ByteBuffer in) {
        PutItems put = PutItems.decode(in);
        byte mode = in.get(MODE_OFFSET);
        if ((mode != FIRST && mode != LATER) || put.items().isEmpty()) {
            return put;
        }
        List<List<byte[]>> items = put.items().subList(1, put.items().size());
        return new MergeItems(put.key(), put.type(), mode == FIRST, put.expiry(), items);
    }
}
