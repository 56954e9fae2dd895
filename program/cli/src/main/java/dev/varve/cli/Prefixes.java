package dev.varve.cli;

import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.protocol.Problem;

/** Checks the prefixes of a command line before any request. */
public final class Prefixes {

    private Prefixes() {}

    /**
     * Refuses a prefix that would change more keys than it seems to.
     *
     * @throws Usage if it ends within the number of a Redis database
     */
    public static byte[] requireSafe(byte[] prefix) {
        Problem refusal = PrefixMistakes.refusal(prefix);
        if (refusal != null) {
            throw new Usage(refusal.detail() + " " + refusal.remedy());
        }
        return prefix;
    }

    /** Warns of a prefix that probably covers no key. */
    public static byte[] warnOf(byte[] prefix, Console console) {
        String hint = PrefixMistakes.hint(prefix);
        if (hint != null) {
            console.say("Warning: " + hint);
        }
        return prefix;
    }

    /** Refuses a prefix that has got a {@linkplain #warnOf warning}, and covers no key. */
    public static void requireMeant(byte[] prefix, VarveClient client) {
        if (PrefixMistakes.hint(prefix) == null) {
            return;
        }
        try (RangeReader reader =
                client.entriesWithTypes(RangeQuery.prefix(prefix).withKeysOnly().withLimit(1))) {
            if (reader.nextListed() == null) {
                throw new Failure("No key has this prefix, so nothing was done.");
            }
        }
    }

    /** Does {@link #requireSafe} and {@link #warnOf}, for a prefix that grants, limits, deletes or replaces keys. */
    public static byte[] checked(byte[] prefix, Console console) {
        return warnOf(requireSafe(prefix), console);
    }
}
