package dev.varve.cli;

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

    /** Does {@link #requireSafe} and {@link #warnOf}, for a prefix that grants, limits, deletes or replaces keys. */
    public static byte[] checked(byte[] prefix, Console console) {
        return warnOf(requireSafe(prefix), console);
    }
}
