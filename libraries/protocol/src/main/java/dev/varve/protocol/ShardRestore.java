package dev.varve.protocol;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The recovery of a shard that has no usable replica: the main part of a {@link ShardRestoreAnswer}.
 *
 * @param from the node that gets the new replica; null if the shard is removed
 * @param epoch counts the recoveries of the shard, with this one
 * @param archiveOf the shard whose restored store is used, which may be an ancestor; null for an empty store
 * @param lastEntry the cluster time at which that archive ends. Later writes are lost
 * @param partial true if the archive lacks a part of the shard's range
 * @param mergedInto null unless the shard has been merged into this one. It is then removed instead
 * @param recovered false if the recovery was only checked
 */
public record ShardRestore(
        int shard,
        @Nullable String from,
        int epoch,
        @Nullable Integer archiveOf,
        @Nullable Instant lastEntry,
        boolean partial,
        @Nullable Integer mergedInto,
        boolean recovered) {

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    void write(JsonWriter json) {
        json.number("shard", shard);
        json.text("from", from);
        json.number("epoch", epoch);
        json.number("archiveOf", archiveOf);
        json.time("lastEntry", lastEntry);
        json.flag("partial", partial);
        json.number("mergedInto", mergedInto);
        json.flag("recovered", recovered);
    }

    /** Reads the answer of a server of any version. */
    public static ShardRestore parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new ShardRestore(
                (int) json.number("shard"),
                json.optionalText("from"),
                (int) json.number("epoch"),
                json.optionalInt("archiveOf"),
                json.optionalTime("lastEntry"),
                json.flag("partial"),
                json.optionalInt("mergedInto"),
                json.flag("recovered"));
    }
}
