package dev.varve.service.feeds;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import java.util.function.Supplier;

/** Shows only the changes and messages of a range of keys to another visitor. Not thread-safe. */
public final class ClippedVisitor implements WriteVisitor {

    private final KeyRange keys;
    private WriteVisitor visitor = WriteVisitor.NONE;
    private boolean shown;

    public ClippedVisitor(KeyRange keys) {
        this.keys = keys;
    }

    /** Sets the visitor for the next record, and returns this object. */
    public WriteVisitor showingTo(WriteVisitor next) {
        visitor = next;
        shown = false;
        return this;
    }

    /** Returns whether that visitor has been shown anything. */
    public boolean hasShown() {
        return shown;
    }

    private WriteVisitor show() {
        shown = true;
        return visitor;
    }

    @Override
    public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
        if (keys.contains(key)) {
            show().put(key, isHead, value);
        }
    }

    @Override
    public void delete(byte[] key, boolean expired) {
        if (keys.contains(key)) {
            show().delete(key, expired);
        }
    }

    @Override
    public void listedDelete(byte[] key, boolean expired) {
        if (keys.contains(key)) {
            show().listedDelete(key, expired);
        }
    }

    @Override
    public void event(byte[] key, Supplier<byte[]> event) {
        if (keys.contains(key)) {
            show().event(key, event);
        }
    }

    @Override
    public void deleteRange(KeyRange range) {
        KeyRange common = Descriptor.intersection(range, keys);
        if (!common.isEmpty()) {
            show().deleteRange(common);
        }
    }

    @Override
    public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {
        if (keys.contains(channel)) {
            show().message(channel, sharded, scope, message);
        }
    }
}
