package dev.varve.redisserver.waits;

import dev.varve.redisserver.waits.EventMemory.Charge;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.sequencer.users.Right;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.storage.format.ScopedChannel;
import org.jspecify.annotations.Nullable;

/** A message for subscribers, who share it. Nobody may modify the arrays. */
public final class Message {

    private final byte[] channel;
    private final byte[] payload;
    private final boolean sharded;
    private final int scope;

    /** The key that a notification names; null for other messages. */
    private final byte @Nullable [] key;

    private final boolean forAll;
    private final boolean basic;

    /** Null if the memory of the message is not charged. */
    private final @Nullable Charge charge;

    private Message(
            byte[] channel,
            byte[] payload,
            boolean sharded,
            int scope,
            byte @Nullable [] key,
            boolean forAll,
            boolean basic,
            @Nullable Charge charge) {
        this.channel = channel;
        this.payload = payload;
        this.sharded = sharded;
        this.scope = scope;
        this.key = key;
        this.forAll = forAll;
        this.basic = basic;
        this.charge = charge;
    }

    /** A message from a client. */
    static Message published(byte[] channel, byte[] payload, boolean sharded, int scope, @Nullable Charge charge) {
        return new Message(channel, payload, sharded, scope, null, false, false, charge);
    }

    /** A keyspace notification, for users who may read its key. */
    static Message notification(byte[] channel, byte[] payload, byte[] key, boolean basic) {
        return new Message(channel, payload, false, ScopedChannel.BY_NAME, key, false, basic, null);
    }

    /** A message from this node, for all valid users. */
    static Message announcement(byte[] channel, byte[] payload) {
        return new Message(channel, payload, false, ScopedChannel.BY_NAME, null, true, false, null);
    }

    public byte[] channel() {
        return channel;
    }

    public byte[] payload() {
        return payload;
    }

    public boolean isSharded() {
        return sharded;
    }

    /**
     * Keeps the memory of the message charged until {@link #release}. A subscriber that keeps the payload calls it
     * while it {@linkplain Subscriber#receive receives} the message.
     *
     * @return the size of the charge; 0 for a small message
     */
    public long retain() {
        if (charge == null) {
            return 0;
        }
        charge.retain();
        return charge.bytes();
    }

    /** Ends one {@link #retain}, on any thread. */
    public void release() {
        if (charge != null) {
            charge.release();
        }
    }

    /** Returns whether this is a notification that no setting has asked for. Only few patterns get it. */
    boolean isBasic() {
        return basic;
    }

    /** Returns whether a user may receive the message. */
    public boolean isFor(Caller caller) {
        if (forAll) {
            return caller.has(Permission.ANY_USER);
        }
        return key == null
                ? ChannelRights.receives(caller.user(), channel, payload, scope)
                : caller.user().may(Right.Kind.READ, key);
    }
}
