package dev.varve.http.traffic;

import dev.varve.http.metrics.Protocol;
import dev.varve.protocol.ShownKey;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Describes a request that was slow or was sampled. Only keys and the client's name may be text that the client sent.
 *
 * @param operation method and route, or the name of a Redis command
 * @param keys the keys as the store names them. For a range, its prefix or its start
 * @param bytes the size of the request
 * @param outcome {@code ok}, or the code of the error
 * @param allowed false if the request was refused because of its sender, or names a key outside the sender's rights
 */
public record RequestFacts(
        Protocol protocol,
        String operation,
        Access access,
        List<byte[]> keys,
        Client client,
        long bytes,
        long answerBytes,
        String outcome,
        boolean allowed) {

    /** What a request does with the store. */
    public enum Access {
        READS,
        WRITES,
        /** A Redis command that uses no keys, such as {@code PING}. Its load counts as a read. */
        NONE,
        /** No load: HTTP probes and administration, and the commands that only build a transaction. */
        UNCOUNTED
    }

    /**
     * The sender of a request.
     *
     * @param user null if it is unknown
     * @param name what a Redis client calls itself; empty if nothing
     */
    public record Client(@Nullable String user, String address, int port, String name) {}

    /**
     * Returns these facts with only the start of the first key, which is all that the slow log shows. They can then be
     * kept after the request has released its memory.
     */
    public RequestFacts forLog() {
        List<byte[]> first = keys.stream()
                .limit(1)
                .map(key -> Arrays.copyOf(key, Math.min(key.length, ShownKey.BYTES_MAX + 1))) // One more marks the cut.
                .toList();
        return new RequestFacts(protocol, operation, access, first, client, bytes, answerBytes, outcome, allowed);
    }

    /** Returns these facts for a request whose client has left before it had the answer. */
    public RequestFacts disconnected() {
        return new RequestFacts(protocol, operation, access, keys, client, bytes, answerBytes, "disconnected", allowed);
    }
}
