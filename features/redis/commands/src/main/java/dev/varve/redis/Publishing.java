package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.sequencer.users.User;

/** The commands that publish. A message is part of a write, so transactions and scripts can publish as well. */
public final class Publishing {

    /** The time to match a channel with patterns grows with its length. */
    public static final int CHANNEL_BYTES_MAX = 4 << 10;

    /** The first argument of each of these commands is its channel. */
    static final String CATEGORY = "pubsub";

    private Publishing() {}

    static Family family() {
        return new Family(CATEGORY)
                .write("publish", 3, Keys.NONE, (call, out) -> publish(call, false, out), Flag.FAST, Flag.DENY_OOM)
                .write("spublish", 3, Keys.NONE, (call, out) -> publish(call, true, out), Flag.FAST, Flag.DENY_OOM);
    }

    private static void publish(Call call, boolean sharded, ReplyWriter out) {
        byte[] channel = channel(call, 1);
        if (ChannelRights.isOfSentinel(channel)) {
            throw new CommandException("NOPERM only the server publishes on '" + call.shown(1)
                    + "', because clients of Sentinel act on that channel. Use another name");
        }
        byte[] message = call.bytes(2);
        int scope =
                call.view().publish(channel, message, sharded, call.database().number());
        Publication sent = new Publication(channel, message, sharded, scope);
        Audience audience = call.node().audience();
        Origin origin = call.origin();
        long elsewhere = origin == null ? 0 : audience.receiversAt(origin, sent, call.view());
        out.integer(elsewhere + audience.receivers(sent, call.view()::spend));
    }

    /** Returns the message that a user's command is going to publish. */
    static Publication expected(RedisCommand command, Arguments arguments, User user) {
        byte[] channel = arguments.bytes(1);
        int scope = ChannelRights.scope(user, channel, arguments.database().number());
        return new Publication(channel, arguments.bytes(2), command.name().equals("spublish"), scope);
    }

    /**
     * Returns an argument that is a channel or a pattern.
     *
     * @throws CommandException if it is too long
     */
    public static byte[] channel(Arguments arguments, int index) {
        byte[] name = arguments.bytes(index);
        if (name.length > CHANNEL_BYTES_MAX) {
            throw new CommandException("ERR the channel or pattern has " + name.length + " bytes, the limit is "
                    + CHANNEL_BYTES_MAX + ". Use a shorter name");
        }
        return name;
    }
}
