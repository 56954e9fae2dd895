package dev.varve.bench.everything;

/**
 * The result of a {@link Cell}, in memory or cold.
 *
 * @param size 0 if the row has only one
 * @param replyBytes of Varve's reply; 0 for a call or a tool
 * @param deviceReads the reads of the device during a cold trial, by all processes
 */
record Gap(
        String title,
        int size,
        boolean isCold,
        double nanos,
        double referenceNanos,
        long replyBytes,
        long referenceReplyBytes,
        double deviceReads) {

    /** Returns how many times as long as its reference the row takes. */
    double ratio() {
        return nanos / referenceNanos;
    }
}
