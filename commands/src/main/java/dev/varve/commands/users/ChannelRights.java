package dev.varve.commands.users;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Decides who may use a channel. A channel needs the same right as a key of its name. Channels ignore database numbers,
 * so a right on that key in any Redis database is enough.
 */
public final class ChannelRights {

    private static final byte[] DATABASES = "@redis-db/".getBytes(StandardCharsets.US_ASCII);

    private ChannelRights() {}

    /** Returns whether a user may subscribe to a channel ({@code READ}) or publish to it ({@code WRITE}). */
    public static boolean may(User user, Right.Kind kind, byte[] channel) {
        if (user.may(kind, channel)) {
            return true;
        }
        return !user.disabled() && user.rights().stream().anyMatch(right -> allowsInDatabase(right, kind, channel));
    }

    private static boolean allowsInDatabase(Right right, Right.Kind kind, byte[] channel) {
        byte[] prefix = right.prefix();
        int end = DATABASES.length;
        if (prefix.length <= end || !Arrays.equals(prefix, 0, end, DATABASES, 0, end)) {
            return false;
        }
        while (end < prefix.length && prefix[end] >= '0' && prefix[end] <= '9') {
            end++;
        }
        return end > DATABASES.length
                && end < prefix.length
                && prefix[end] == '/'
                && new Right(right.kind(), Arrays.copyOfRange(prefix, end + 1, prefix.length)).allows(kind, channel);
    }
}
