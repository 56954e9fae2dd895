package dev.varve.client;

import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One request, whichever server it goes to.
 *
 * @param target the path and query
 * @param write whether the request changes the store, so that its outcome matters
 * @param name the name by which the server recognises a repetition, or null
 * @param headers further headers, such as conditions
 * @param patience the time limit for each pause in the response, or null for {@code requestTimeout}
 * @param content is streamed in place of the body, or null
 */
record Call(
        String method,
        String target,
        BodyPublisher body,
        boolean write,
        @Nullable String name,
        Map<String, String> headers,
        @Nullable Duration patience,
        Upload.@Nullable Content content) {

    /** A request that changes nothing. */
    static Call get(String target) {
        return new Call("GET", target, BodyPublishers.noBody(), false, null, Map.of(), null, null);
    }

    /** A {@code POST} that changes nothing. */
    static Call query(String target, byte[] body) {
        return new Call("POST", target, BodyPublishers.ofByteArray(body), false, null, Map.of(), null, null);
    }

    /** A request that changes something. */
    static Call change(String method, String target, byte @Nullable [] body) {
        BodyPublisher publisher = body == null ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body);
        return new Call(method, target, publisher, true, null, Map.of(), null, null);
    }

    /** A {@code PUT} whose body is streamed. */
    static Call upload(String target, Upload.Content content) {
        return new Call("PUT", target, BodyPublishers.noBody(), true, null, Map.of(), null, content);
    }

    Call named(@Nullable String given) {
        return new Call(method, target, body, write, given, headers, patience, content);
    }

    /** Adds a header, which is left out if its value is null. */
    Call with(String header, @Nullable String value) {
        if (value == null) {
            return this;
        }
        Map<String, String> all = new TreeMap<>(headers);
        all.put(header, value);
        return new Call(method, target, body, write, name, all, patience, content);
    }

    Call withPatience(Duration pause) {
        return new Call(method, target, body, write, name, headers, pause, content);
    }

    /** Returns whether the request has the same effect if it is sent twice. */
    boolean isRepeatable() {
        return !write || name != null;
    }

    /** Returns the request without its query, for messages. */
    @Override
    public String toString() {
        return method + ' ' + target.replaceFirst("\\?.*", "");
    }
}
