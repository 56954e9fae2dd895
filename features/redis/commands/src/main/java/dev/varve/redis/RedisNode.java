package dev.varve.redis;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.NumberedRead;
import dev.varve.sequencer.sharing.ThreadShare;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * What commands need of the node on which they run. Every server has one, also without a port for Redis clients,
 * because every node may lead. Thread-safe.
 */
public final class RedisNode implements EncodedOperation.Decoder {

    /** The first byte of an encoded {@link RedisCall}. */
    static final byte CALL = 1;

    /** The first byte of encoded {@link PutItems} and {@link MergeItems}. */
    static final byte PUT_ITEMS = 3;

    private volatile Audience audience = Audience.NOBODY;
    private volatile Cursors cursors = Cursors.NONE;
    private volatile KeyStretches stretches = KeyStretches.NONE;
    private volatile @Nullable ThreadShare share;

    /** The part of the read pool for runs that may take long, or wait for another node's pool; null for all of it. */
    @Nullable
    ThreadShare share() {
        return share;
    }

    public void setShare(ThreadShare ofPool) {
        share = ofPool;
    }

    /** The subscribers of this node. */
    Audience audience() {
        return audience;
    }

    public void setAudience(Audience subscribers) {
        audience = subscribers;
    }

    Cursors cursors() {
        return cursors;
    }

    public void setCursors(Cursors ofNode) {
        cursors = ofNode;
    }

    KeyStretches stretches() {
        return stretches;
    }

    public void setStretches(KeyStretches ofNode) {
        stretches = ofNode;
    }

    @Override
    public EncodedOperation decode(byte[] bytes) {
        return decode(ByteBuffer.wrap(bytes));
    }

    @Override
    public EncodedOperation decode(ByteBuffer in) {
        try {
            byte tag = in.get();
            return switch (tag) {
                case CALL -> RedisCall.decode(in, this);
                case PUT_ITEMS -> MergeItems.decode(in);
                default -> throw new IllegalArgumentException("unknown kind of encoded operation: " + tag);
            };
        } catch (BufferUnderflowException | CommandException e) {
            throw new IllegalArgumentException("a forwarded Redis command is malformed", e);
        }
    }

    @Override
    public NumberedRead decodeRead(byte kind, long first, long second, byte[] key) {
        return switch (kind) {
            case Slice.KIND -> new Slice(key, first, second);
            case Inspect.KIND -> new Inspect(key, (int) first);
            default -> EncodedOperation.Decoder.super.decodeRead(kind, first, second, key);
        };
    }
}
