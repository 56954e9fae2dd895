package dev.varve.protocol;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Something that happened to a server or its cluster. {@value Routes#EVENTS} lists events in an {@link EventList}.
 *
 * <pre>{@code
 * {"time":"2026-12-30T03:12:07.250Z","kind":"election","action":"lost","node":"n2","user":null,"subject":"n1",
 *  "detail":"term 7","range":null,"count":1,"warning":true,
 *  "message":"n2 became the leader, because n1 fell silent."}
 * }</pre>
 *
 * <pre>
 * kind      action                                   subject              detail
 * election  first, again, handover, lost, none       the previous leader  the term
 *           transfer, transfer-failed                the previous leader  the reason
 * start     first, clean, unclean, stop                                   the version
 * member    add, promote, remove                     the member
 * user      as in the audit log, such as user-add    the changed user
 * backup    made, failed, recovered, drill,          the repository       the backup's name, or the error
 *           drill-failed, dropped
 * restore   store, keys                                                   the moment that was restored
 * delete    range, flushdb, flushall                 the database
 * shard     enable, split, merge, move, refill,      the (new) shard      the job
 *           cancel
 *           transfer, transfer-failed                the shard            the reason
 *           outage, outage-end                       the shards           how long it lasted
 *           recover, restore, balancer                                    the order
 *           drain, drain-stop, drained                                    the node
 * </pre>
 *
 * A newer server may have other kinds and actions, so show {@code message}.
 *
 * @param node the node on which it happened; for an election the new leader, or the node that knows none
 * @param user who did it; null if that is unknown, or hidden from the reader
 * @param subject null if the kind has none, or if it is hidden from the reader
 * @param range the keys that were deleted or restored. For a split or merge, {@code start} is the boundary, and the
 *     range has the keys that begin with it. Null for other events
 * @param count how many events this one stands for. A burst is merged into its first event
 * @param warning true if something failed
 * @param message the event in a sentence, without {@code user}, {@code range} and {@code count}. It may contain text of
 *     users
 */
public record Event(
        Instant time,
        String kind,
        String action,
        String node,
        @Nullable String user,
        @Nullable String subject,
        @Nullable String detail,
        @Nullable Range range,
        long count,
        boolean warning,
        String message) {

    /** The kinds that this version records. */
    public static final List<String> KINDS =
            List.of("election", "start", "member", "user", "backup", "restore", "delete", "shard");

    /**
     * The keys from {@code start} up to {@code end}, which is excluded: {@code {"start":{"key":"a/"},"end":{"key":
     * "a0"}}}. Each bound has the form of a {@link ShownKey}, and is null if the range is open on that side. Both are
     * {@code {"hidden":true}} unless the reader may read the whole range.
     */
    public record Range(@Nullable ShownKey start, @Nullable ShownKey end) {

        public static final Range HIDDEN = new Range(ShownKey.HIDDEN, ShownKey.HIDDEN);

        void write(JsonWriter json) {
            json.object("start", start, (key, fields) -> key.write("key", fields));
            json.object("end", end, (key, fields) -> key.write("key", fields));
        }

        static Range read(JsonFields json) {
            return new Range(
                    json.optionalObject("start", fields -> ShownKey.read("key", fields)),
                    json.optionalObject("end", fields -> ShownKey.read("key", fields)));
        }
    }

    void write(JsonWriter json) {
        json.time("time", time);
        json.text("kind", kind);
        json.text("action", action);
        json.text("node", node);
        json.text("user", user);
        json.text("subject", subject);
        json.text("detail", detail);
        json.object("range", range, Range::write);
        json.number("count", count);
        json.flag("warning", warning);
        json.text("message", message);
    }

    static Event read(JsonFields json) {
        return new Event(
                json.time("time"),
                json.text("kind"),
                json.text("action"),
                json.text("node"),
                json.optionalText("user"),
                json.optionalText("subject"),
                json.optionalText("detail"),
                json.optionalObject("range", Range::read),
                json.number("count"),
                json.flag("warning"),
                json.text("message"));
    }
}
