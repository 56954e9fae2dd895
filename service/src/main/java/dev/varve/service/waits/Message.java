package dev.varve.service.waits;

import dev.varve.commands.users.ChannelRights;
import dev.varve.commands.users.Right;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import org.jspecify.annotations.Nullable;

/** A message for subscribers, who share it. Nobody may modify the arrays. */
public final class Message {

    private final byte[] channel;
    private final byte[] payload;
    private final boolean sharded;

    /** The key that a notification names; null for other messages. */
    private final byte @Nullable [] key;

    private final boolean forAll;

    private Message(byte[] channel, byte[] payload, boolean sharded, byte @Nullable [] key, boolean forAll) {
        this.channel = channel;
        this.payload = payload;
        this.sharded = sharded;
        this.key = key;
        this.forAll = forAll;
    }

    /** A message from a client. An older leader takes messages on Sentinel's channels, which are for nobody. */
    static Message published(byte[] channel, byte[] payload, boolean sharded) {
        return new Message(channel, payload, sharded, null, false);
    }

    /** A keyspace notification, for users who may read its key. */
    static Message notification(byte[] channel, byte[] payload, byte[] key) {
        return new Message(channel, payload, false, key, false);
    }

    /** A message from this node, for all valid users. */
    static Message announcement(byte[] channel, byte[] payload) {
        return new Message(channel, payload, false, null, true);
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

    boolean isNotification() {
        return key != null;
    }

    /** Returns whether a user may receive the message. */
    public boolean isFor(Caller caller) {
        if (forAll) {
            return caller.has(Permission.ANY_USER);
        }
        return key == null
                ? ChannelRights.may(caller.user(), Right.Kind.READ, channel, payload)
                : caller.user().may(Right.Kind.READ, key);
    }
}
