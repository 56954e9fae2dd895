package dev.varve.transfer.importer;

import java.util.Locale;

/**
 * Something that the source has and the target does not get. The command fails unless the user has allowed its kind.
 *
 * @param message names what is missing, in whole sentences
 */
public record Loss(Kind kind, String message) {

    /** The values of {@code --leave-out}. */
    public enum Kind {
        /** The columns of a CSV file besides key, value and deadline. */
        COLUMNS,
        /** The other databases of a Redis whose address names none. */
        DATABASES,
        /** Deadlines that a directory or zip file cannot keep, or that a slow target gets late. */
        DEADLINES,
        /** The keys that a quota of the target evicts. */
        EVICTED,
        /** Files of Redis that {@code --format} does not select. */
        FILES,
        /** The libraries of Redis functions. */
        FUNCTIONS,
        /** The leases of etcd. */
        LEASES,
        /** Symbolic links and special files. */
        LINKS,
        /** The writes that a followed Redis has lost in a restart, and that a new copy removes from the target. */
        LOST,
        /** The earlier values of a key that a file has several times. */
        REPEATS,
        /** The writes that a replica may have taken after a promotion, if import cannot ask or remember it. */
        REPLICAS,
        /** The effects on streams that Redis does not replicate exactly, such as those of a trim with {@code ACKED}. */
        TRIMMED,
        /** The writes that the source takes during an import or an interrupted export, or at the end of a move. */
        WRITES;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** Returns the message, and the option that allows the loss. */
    public String refusal() {
        return message + " To accept that, add --leave-out " + kind + ".";
    }
}
