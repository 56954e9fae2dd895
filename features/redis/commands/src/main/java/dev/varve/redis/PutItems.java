package dev.varve.redis;

import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.WrongType;
import dev.varve.storage.StoreException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * Stores a part of a collection or of a long string. An item that the type refuses fails the whole command.
 *
 * @param replaces whether the key is replaced. Otherwise the items are added, and a missing key is created
 * @param expiry a time to live, a point in time, or {@link Expiry#KEEP}
 * @param items see {@link Items} and {@link StringItem}
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record PutItems(byte[] key, KeyType type, boolean replaces, Expiry expiry, List<List<byte[]>> items)
        implements Operation.OnKey, EncodedOperation {

    @Override
    public List<byte[]> keysWithValue() {
        return List.of();
    }

    @Override
    public Result apply(KeyView view) {
        KeyType found = replaces ? null : view.type(key);
        if (found != null && found != type) {
            throw WrongType.of(key, found, type);
        }
        if (type == KeyType.STRING) {
            writeString(view, found == null);
        } else {
            addMembers(view, found == null);
        }
        if (!expiry.equals(Expiry.KEEP)) {
            var _ = expiry.applyTo(view, key);
        }
        view.emit(KeyEvent.RESTORE, key);
        return Result.of(true);
    }

    private void addMembers(KeyView view, boolean isNew) {
        Rows present = isNew ? null : view.rows(key);
        Rows rows = present == null ? view.create(key, type) : present;
        try {
            Items.of(type).add(Items.writable(rows, view), items);
        } catch (CommandException e) {
            throw refused(StoreException.Kind.INVALID_ARGUMENT, e.reply().replaceFirst("^ERR ", ""));
        }
        rows.setFields(rows.fields()); // The key gets a new revision, also if it had all items.
    }

    /** The string grows only with its items, so an unfinished one is too short, and has no false zeros. */
    private void writeString(KeyView view, boolean isNew) {
        if (isNew) {
            var _ = view.createChunked(key);
        }
        for (List<byte[]> strings : items) {
            StringItem item = checked(strings, view.limits().stringBytesMax());
            view.write(key, (int) item.offset(), item.bytes());
        }
    }

    private StringItem checked(List<byte[]> strings, int lengthMax) {
        StringItem item;
        try {
            item = StringItem.of(strings);
        } catch (IllegalArgumentException e) {
            throw refused(StoreException.Kind.INVALID_ARGUMENT, String.valueOf(e.getMessage()));
        }
        if (item.stringLength() > lengthMax) {
            throw refused(
                    StoreException.Kind.TOO_LARGE,
                    "it would have " + item.stringLength() + " bytes, the limit is " + lengthMax
                            + " (--max-string-bytes)");
        }
        return item;
    }

    private StoreException refused(StoreException.Kind kind, String why) {
        return new StoreException(
                kind, "the " + type.text() + " \"" + CommandRights.shown(key) + "\" cannot take these items: " + why);
    }

    @Override
    public long sizeBytes() {
        long bytes = 0;
        for (List<byte[]> item : items) {
            for (byte[] string : item) {
                bytes += Integer.BYTES + string.length;
            }
        }
        return bytes;
    }

    @Override
    public byte[] encode() {
        int headBytes = 3 + Long.BYTES + 2 * Integer.BYTES + key.length;
        ByteBuffer out = ByteBuffer.allocate(Math.toIntExact(headBytes + Integer.BYTES * items.size() + sizeBytes()))
                .put(RedisNode.PUT_ITEMS)
                .put((byte) type.number())
                .put((byte) (replaces ? 1 : 0))
                .putLong(expiry.encode())
                .putInt(key.length)
                .put(key)
                .putInt(items.size());
        for (List<byte[]> item : items) {
            out.putInt(item.size());
            item.forEach(string -> out.putInt(string.length).put(string));
        }
        return out.array();
    }

    static PutItems decode(ByteBuffer in) {
        KeyType type = KeyType.of(in.get());
        if (type == null) {
            throw new IllegalArgumentException("forwarded items have an unknown type");
        }
        boolean replaces = in.get() != 0;
        Expiry expiry = Expiry.decode(in.getLong());
        byte[] key = string(in);
        List<List<byte[]>> items = new ArrayList<>();
        for (int left = in.getInt(); left > 0; left--) {
            List<byte[]> item = new ArrayList<>(2);
            for (int strings = in.getInt(); strings > 0; strings--) {
                item.add(string(in));
            }
            items.add(item);
        }
        return new PutItems(key, type, replaces, expiry, items);
    }

    private static byte[] string(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] string = new byte[length];
        in.get(string);
        return string;
    }
}
