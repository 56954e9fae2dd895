package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Keys;
import dev.varve.storage.StoreOptions;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A command as Varve gets it, in database 0. It takes effect completely or not at all.
 *
 * @param keys those among its words
 * @param datesFields whether it may give a field of a hash a deadline
 */
record Step(List<byte[]> words, List<byte[]> keys, boolean datesFields) {

    /** A script of any server with default options takes a value of this size. */
    static final int VALUE_BYTES_MAX = StoreOptions.defaults().maxValueBytes();

    /** Returns this step as a {@code SET} if it only stores one string that may be too long for a script; else null. */
    @Nullable
    List<byte[]> asUpload() {
        if (keys.size() != 1 || words.size() < 3 || words.get(2).length <= VALUE_BYTES_MAX) {
            return null;
        }
        return switch (Rewriter.upper(words.getFirst())) {
            case "SET" -> words;
            case "SETNX", "GETSET", "MSET" -> Rewriter.of("SET", words.get(1), words.get(2));
            default -> null;
        };
    }

    long sizeBytes() {
        long bytes = 0;
        for (byte[] word : words) {
            bytes += word.length;
        }
        return bytes;
    }

    /** Whether this is a trim of acknowledged entries to a length, which Redis may end early where a block ends. */
    boolean mayTrimMore() {
        String name = Rewriter.upper(words.getFirst());
        if (!name.equals("XADD") && !name.equals("XTRIM")) {
            return false;
        }
        List<String> options =
                words.stream().skip(2).limit(5).map(Rewriter::upper).toList();
        return options.contains("ACKED") && options.contains("MAXLEN");
    }

    /** Names the command and its key, and no value. */
    String describe() {
        return new String(words.getFirst(), ISO_8859_1) + (keys.isEmpty() ? "" : " of " + Keys.show(keys.getFirst()));
    }
}
