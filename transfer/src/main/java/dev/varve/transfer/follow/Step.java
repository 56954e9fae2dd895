package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Keys;
import java.util.List;

/**
 * A command as Varve gets it, in database 0. It takes effect completely or not at all.
 *
 * @param keys those among its words
 * @param datesFields whether it may give a field of a hash a deadline
 */
record Step(List<byte[]> words, List<byte[]> keys, boolean datesFields) {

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
