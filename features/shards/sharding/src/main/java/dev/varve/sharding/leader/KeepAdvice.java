package dev.varve.sharding.leader;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;

/** Words the remedy for a write that is too large to span shards: which prefix to keep in one shard. */
final class KeepAdvice {

    /** The remedy for keys that have no common prefix, or are not all known. */
    static final String GENERAL = "Give the keys a common prefix, and keep that in one shard with `varve shards keep`";

    /** A longer prefix is cut, which keeps the same keys together. */
    private static final int PREFIX_BYTES_MAX = 100;

    /** These prefixes need no quotes in a shell, and look like no option and no file of arguments. */
    private static final Pattern PLAIN = Pattern.compile("[\\w:/.][\\w:/.@=+-]*|@redis-db/[\\w:/.@=+-]*");

    /** These need quotes, as a hash tag does. Any other prefix is encoded. */
    private static final Pattern PRINTABLE = Pattern.compile("(?!-)[ -~&&[^'`]]+");

    /** {@code shards keep} refuses a prefix that ends within the name of a Redis database. */
    private static final Pattern OF_DATABASES = Pattern.compile("@redis-db/\\d*");

    private KeepAdvice() {}

    /** Returns the remedy for a command, whose attempt has these locks. */
    static String of(PendingCommand command, LockSet locks) {
        List<byte[]> keys = new ArrayList<>(command.userKeys());
        keys.addAll(locks.keys());
        keys.add(command.command().homeKey());
        for (KeyRange range : command.ranges()) {
            keys.add(Descriptor.start(range));
            keys.add(range.end() == null ? new byte[0] : range.end());
        }
        return of(keys);
    }

    /** Returns the remedy for one or more keys. */
    static String of(List<byte[]> keys) {
        byte[] first = keys.getFirst();
        int length = Math.min(first.length, PREFIX_BYTES_MAX);
        for (byte[] key : keys) {
            int mismatch = Arrays.mismatch(first, key);
            length = mismatch < 0 ? length : Math.min(length, mismatch);
        }
        byte[] prefix = Arrays.copyOf(first, length);
        String text = new String(prefix, ISO_8859_1);
        if (length == 0 || OF_DATABASES.matcher(text).matches()) {
            return GENERAL;
        }
        return "Keep the keys in one shard with `varve shards keep " + argument(prefix, text) + "`";
    }

    private static String argument(byte[] prefix, String text) {
        if (PLAIN.matcher(text).matches()) {
            return text;
        }
        return PRINTABLE.matcher(text).matches()
                ? "'" + text + "'"
                : "--key-encoding base64 " + Base64.getEncoder().encodeToString(prefix);
    }
}
