package dev.varve.protocol;

import java.util.List;

/**
 * The answer of {@value Routes#SHARDS_RESTORE}. Its JSON has the members of the recovery, and {@code missing}.
 *
 * @param missing the parts of the shard's range that the restored store lacks
 */
public record ShardRestoreAnswer(ShardRestore restore, List<Event.Range> missing) {

    public ShardRestoreAnswer {
        missing = List.copyOf(missing);
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            restore.write(json);
            if (!missing.isEmpty()) {
                json.objects("missing", missing, Event.Range::write);
            }
        });
    }

    /** Reads the answer of a server of any version. */
    public static ShardRestoreAnswer parse(String text) {
        return new ShardRestoreAnswer(
                ShardRestore.parse(text), JsonFields.parse(text).objects("missing", Event.Range::read));
    }
}
