package dev.varve.redis;

import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** All commands that work on keys. */
public final class RedisCommands {

    private static final int NAME_BYTES_MAX = 32;

    private static final Map<String, RedisCommand> COMMANDS = new LinkedHashMap<>();

    static {
        add(HashCommands.family());
        add(FieldExpiryCommands.family());
        add(SetCommands.family());
        add(ListCommands.family());
        add(SortedSetCommands.family());
        add(SortedSetRanges.family());
        add(SortedSetCombinations.family());
        add(Sort.family());
        add(GeoCommands.family());
        add(GeneralCommands.family());
        add(KeyCommands.family());
        add(DumpCommands.family());
        add(KeySearch.family());
        add(ObjectCommands.family());
        add(Publishing.family());
        add(StringCommands.family());
        add(ConditionalStrings.family());
        add(StreamCommands.family());
        add(BitCommands.family());
        add(HyperLogLogCommands.family());
        add(CommonSubsequence.family());
    }

    private RedisCommands() {}

    static void add(Family family) {
        family.commands().forEach(command -> COMMANDS.put(command.name(), command));
    }

    public static List<RedisCommand> all() {
        return List.copyOf(COMMANDS.values());
    }

    /** Returns the command with this name, in capitals or not; null if there is none. */
    public static @Nullable RedisCommand find(byte[] name) {
        return name.length > NAME_BYTES_MAX
                ? null
                : COMMANDS.get(new String(name, StandardCharsets.ISO_8859_1).toLowerCase(Locale.ROOT));
    }
}
