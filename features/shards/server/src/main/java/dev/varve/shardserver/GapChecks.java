package dev.varve.shardserver;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.Finding;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;

/** Finds the ranges of keys that have no shard, whatever the cause. */
final class GapChecks {

    static final String ID = "shard-gap";

    private GapChecks() {}

    static List<Finding> check(ShardStatus status) {
        return status.gaps().stream()
                .map(gap -> new Finding(
                        ID,
                        ERROR,
                        null,
                        "No shard has " + gap.describe(GapChecks::key) + ", so requests for them fail.",
                        remedy(gap)))
                .toList();
    }

    private static String remedy(ShardStatus.Gap gap) {
        return gap.retired() != null
                ? "The retired shard " + gap.retired() + " had these keys, so keep its files. Run"
                        + " 'varve shards recover --all', which gives these keys a new shard."
                : "No retired shard has these keys. Restore a backup into a new cluster with 'varve restore'; see"
                        + " docs/manual/backup.md#restore-shards. Or run 'varve shards recover --all', which"
                        + " explains how to give the range up.";
    }

    private static String key(ShownKey key) {
        byte[] bytes = key.bytes();
        if (key.isHidden()) {
            return "(hidden)";
        }
        String text = new String(bytes, UTF_8);
        String cut = key.isCut() ? "..." : "";
        return Arrays.equals(text.getBytes(UTF_8), bytes)
                ? "'" + text + cut + "'"
                : "0x" + HexFormat.of().formatHex(bytes) + cut;
    }
}
