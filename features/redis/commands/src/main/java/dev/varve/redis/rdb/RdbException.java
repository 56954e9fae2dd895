package dev.varve.redis.rdb;

/** Bytes that are damaged, or that have a type or version which Varve cannot read. */
public final class RdbException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public RdbException(String reason) {
        super(reason, null, false, false);
    }

    /** Throws unless a condition holds. */
    static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new RdbException(otherwise);
        }
    }
}
