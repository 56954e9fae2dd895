package dev.varve.protocol;

import java.time.Instant;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The enabling of shards, a split, a merge or a move: the answer of the routes that begin one, and a part of
 * {@link ShardStatus}.
 *
 * @param number counts the jobs of the cluster
 * @param kind {@code enable}, {@code split}, {@code merge}, {@code move} or {@code refill}
 * @param step its current step; {@value #DONE} or {@value #CANCELLED} once it has ended
 * @param shard the shard that is split or moved, or that copies its partner in a merge; 0 while enabling
 * @param child the new shard; null in a move, and in a split that only pins an existing boundary
 * @param key the boundary that a split makes, or a merge removes; otherwise null
 * @param from the node that loses a replica, or null
 * @param to the node that gets one, or null
 * @param ended null while it runs
 * @param doneBytes how much of the replica or the partner was copied
 * @param totalBytes how much is to be copied; 0 while nothing is
 * @param note what it waits for, or why it was cancelled; otherwise null
 * @param rule the rule of the balancer that has begun it, such as {@code spread}; otherwise null
 * @param reason the figures that made that rule act, or null
 * @param partner the other shard of a merge; otherwise null
 */
public record ShardJob(
        long number,
        String kind,
        String step,
        int shard,
        @Nullable Integer child,
        @Nullable ShownKey key,
        @Nullable String from,
        @Nullable String to,
        Instant started,
        @Nullable Instant ended,
        long doneBytes,
        long totalBytes,
        @Nullable String note,
        @Nullable String rule,
        @Nullable String reason,
        @Nullable Integer partner) {

    public static final String DONE = "done";
    public static final String CANCELLED = "cancelled";

    /** Creates a job without a reason, which is no merge. */
    public ShardJob(
            long number,
            String kind,
            String step,
            int shard,
            @Nullable Integer child,
            @Nullable ShownKey key,
            @Nullable String from,
            @Nullable String to,
            Instant started,
            @Nullable Instant ended,
            long doneBytes,
            long totalBytes,
            @Nullable String note,
            @Nullable String rule) {
        this(
                number,
                kind,
                step,
                shard,
                child,
                key,
                from,
                to,
                started,
                ended,
                doneBytes,
                totalBytes,
                note,
                rule,
                null,
                null);
    }

    /** Creates a job that the balancer has not begun. */
    public ShardJob(
            long number,
            String kind,
            String step,
            int shard,
            @Nullable Integer child,
            @Nullable ShownKey key,
            @Nullable String from,
            @Nullable String to,
            Instant started,
            @Nullable Instant ended,
            long doneBytes,
            long totalBytes,
            @Nullable String note) {
        this(number, kind, step, shard, child, key, from, to, started, ended, doneBytes, totalBytes, note, null);
    }

    public boolean isRunning() {
        return !step.equals(DONE) && !step.equals(CANCELLED);
    }

    /** Returns whether this job changes a shard, or creates it. */
    public boolean concerns(int id) {
        return shard == id || (child != null && child == id) || (partner != null && partner == id);
    }

    /** Hides the key, unless the user may read it; see {@link ShownKey#shownIf}. */
    ShardJob shownIf(Predicate<byte[]> readable) {
        ShownKey shown = key == null ? null : key.shownIf(readable);
        return new ShardJob(
                number,
                kind,
                step,
                shard,
                child,
                shown,
                from,
                to,
                started,
                ended,
                doneBytes,
                totalBytes,
                note,
                rule,
                reason,
                partner);
    }

    void write(JsonWriter json) {
        json.number("number", number);
        json.text("kind", kind);
        json.text("step", step);
        json.number("shard", shard);
        json.number("child", child);
        json.object("at", key, (shown, fields) -> shown.write("key", fields));
        json.text("from", from);
        json.text("to", to);
        json.time("started", started);
        json.time("ended", ended);
        json.number("doneBytes", doneBytes);
        json.number("totalBytes", totalBytes);
        json.text("note", note);
        json.text("rule", rule);
        json.text("reason", reason);
        json.number("partner", partner);
    }

    static ShardJob read(JsonFields json) {
        return new ShardJob(
                json.number("number"),
                json.text("kind"),
                json.text("step"),
                (int) json.number("shard"),
                json.optionalInt("child"),
                json.optionalObject("at", fields -> ShownKey.read("key", fields)),
                json.optionalText("from"),
                json.optionalText("to"),
                json.time("started"),
                json.optionalTime("ended"),
                json.number("doneBytes"),
                json.number("totalBytes"),
                json.optionalText("note"),
                json.optionalText("rule"),
                json.optionalText("reason"),
                json.optionalInt("partner"));
    }

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    /** Reads the answer of a server of any version. */
    public static ShardJob parse(String text) {
        return read(JsonFields.parse(text));
    }
}
