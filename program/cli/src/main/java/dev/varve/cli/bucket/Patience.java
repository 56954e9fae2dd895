package dev.varve.cli.bucket;

import java.time.Duration;

/**
 * How long requests to a bucket may take, and how they are retried.
 *
 * @param attempts how often a request is sent at most
 * @param firstDelay the longest wait before the first retry; it doubles with each further one
 * @param timeout how long to wait for a connection, and for an answer to begin or to continue
 */
record Patience(int attempts, Duration firstDelay, Duration timeout) {

    /** Outlasts a store that is away for 13 to 25 seconds. */
    static final Patience USUAL = new Patience(8, Duration.ofMillis(200), Duration.ofSeconds(60));

    private static final long UPLOAD_BYTES_PER_SECOND_MIN = 32 << 10;

    /** The longest wait before the last retry. */
    Duration lastDelay() {
        return firstDelay.multipliedBy(1L << (attempts - 2));
    }

    /** The time for one attempt to upload an object. Sockets have no timeout for writes. */
    Duration uploadTimeout(long sizeBytes) {
        return timeout.plusSeconds(sizeBytes / UPLOAD_BYTES_PER_SECOND_MIN);
    }
}
