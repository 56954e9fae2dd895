package dev.varve.http.metrics;

/** What each event loop counts for {@code INFO}, over both protocols. */
public enum Tally {
    /** Bytes of requests, without those that TLS adds. */
    RECEIVED_BYTES,
    /** Bytes of answers and messages, without those that TLS adds. */
    SENT_BYTES,
    /** Reads from sockets. */
    SOCKET_READS,
    /** Connections beyond the limit. */
    REJECTED_CONNECTIONS,
    /** Keys that reads have found. */
    HITS,
    /** Keys that reads have not found. */
    MISSES
}
