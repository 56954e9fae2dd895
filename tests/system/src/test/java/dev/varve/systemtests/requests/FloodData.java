package dev.varve.systemtests.requests;

import java.util.ArrayList;
import java.util.List;

/** What a key of the flood holds. Collections also get the small members that the rows of {@link Requests} name. */
enum FloodData {
    NOTHING,
    /** A string that is held whole. */
    STRING,
    /** A string that is longer than the value limit. */
    CHUNKS,
    HASH,
    LIST,
    SET,
    /** Its scores are places, so it also serves the commands for those. */
    SORTED_SET,
    /** Its first entry is pending in the group "1". */
    STREAM;

    /** Returns the commands that write these data to the keys of an input. Each repetition adds one value. */
    List<List<String>> commands(Input input) {
        String key = input.key().apply(0);
        List<List<String>> commands = new ArrayList<>();
        for (int i = 0; i < input.repeats() && this != NOTHING; i++) {
            String value = input.value();
            commands.add(
                    switch (this) {
                        case NOTHING, STRING -> List.of("MSET", input.key().apply(i), value);
                        case CHUNKS -> List.of("SET", key, value);
                        case HASH -> List.of("HSET", key, i == 0 ? "a" : "a" + i, value);
                        case LIST -> List.of("RPUSH", key, value);
                        case SET -> List.of("SADD", key, value);
                        case SORTED_SET -> List.of("GEOADD", key, "10", "10", value);
                        case STREAM -> List.of("XADD", key, "1-" + (i + 1), "field", value);
                    });
        }
        switch (this) {
            case CHUNKS ->
                commands.add(List.of("APPEND", key, "x".repeat(input.value().length() / 8)));
            case SORTED_SET -> commands.add(List.of("GEOADD", key, "10", "10", "a", "10.1", "10", "b"));
            case STREAM -> {
                commands.add(List.of("XGROUP", "CREATE", key, "1", "0"));
                commands.add(List.of("XCLAIM", key, "1", "1", "0", "1-1", "FORCE", "JUSTID"));
            }
            case NOTHING, STRING, HASH, LIST, SET -> {}
        }
        return commands;
    }
}
