package dev.varve.transfer.redis;

import dev.varve.client.Keys;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Counts what an import from Redis, or an export to it, could not bring, and names some of the keys. */
public final class Omissions {

    private static final int NAMED_MAX = 5;

    /** Why a key is missing or incomplete. */
    public enum Reason {
        /** The key has the type of a module. */
        TYPE,
        /** The user may not read the key. */
        FORBIDDEN,
        /** The key got another type, or lost a group, or is a list or long string that changed between two pieces. */
        CHANGED,
        /** Redis does not tell when the fields of a hash expire. */
        FIELD_EXPIRY,
        /** The target cannot let the fields of a hash expire. */
        OLD_TARGET,
        /** The address of the target names one database, and the key is in another. */
        OTHER_DATABASE,
        /** A large stream has pending entries that were deleted from it. */
        PENDING
    }

    private final Map<Reason, Long> counts = new EnumMap<>(Reason.class);
    private final Map<Reason, List<String>> named = new EnumMap<>(Reason.class);
    private final Map<String, Long> types = new TreeMap<>();

    public void add(Reason reason, byte[] key) {
        if (counts.merge(reason, 1L, Long::sum) <= NAMED_MAX) {
            named.computeIfAbsent(reason, _ -> new ArrayList<>()).add(Keys.show(key));
        }
    }

    /** Counts a key of a type that Varve does not have. */
    public void addType(String type, byte[] key) {
        types.merge(type, 1L, Long::sum);
        add(Reason.TYPE, key);
    }

    public boolean isEmpty() {
        return counts.isEmpty();
    }

    public boolean has(Reason reason) {
        return counts.containsKey(reason);
    }

    /** Returns the end of a sentence: how many keys have this reason, and some of them. */
    public String keys(Reason reason) {
        return counts.get(reason)
                + (counts.getOrDefault(reason, 0L) == 1 ? " key" : " keys")
                + such(named.getOrDefault(reason, List.of()));
    }

    private static String such(List<String> examples) {
        return ", such as " + String.join(", ", examples) + ".";
    }

    /** Returns a sentence or two for each reason. */
    public List<String> findings() {
        List<String> findings = new ArrayList<>();
        named.forEach((reason, examples) -> {
            String such = such(examples);
            String keys = keys(reason);
            findings.add(
                    switch (reason) {
                        case TYPE ->
                            "Not imported, because Varve does not have their types: " + types() + such
                                    + " Keep a Redis for them, or let their programs use other types.";
                        case FORBIDDEN ->
                            "Left out, because this user may not read them: " + keys
                                    + " Select the user's own keys with --match.";
                        case CHANGED ->
                            "Missing or not exact, because they changed while they were read: " + keys
                                    + " Stop the writers, and import them again with --overwrite.";
                        case FIELD_EXPIRY ->
                            "Redis refused HPEXPIRETIME, so the fields of these hashes do not expire: " + keys
                                    + " Allow that command, and import them again with --overwrite.";
                        case OLD_TARGET ->
                            "This Redis is too old for fields that expire, so the fields of these hashes stay for ever: "
                                    + keys + " Export to Redis 7.4, Valkey 9 or later.";
                        case OTHER_DATABASE ->
                            "Left out, because they are not in database 0: " + keys
                                    + " To export all databases, remove the number from the address.";
                        case PENDING ->
                            "These large streams lack the pending entries that name deleted entries: " + keys
                                    + " No data is lost. XAUTOCLAIM removes such pending entries in Varve too.";
                    });
        });
        return findings;
    }

    /** Returns what an import of one database leaves out; null if no other database has keys. */
    public static @Nullable Loss ofOtherDatabases(RedisInfo info) {
        Map<Integer, Long> sizes = new TreeMap<>();
        info.databases().forEach(number -> sizes.put(number, info.keys(number)));
        return ofOtherDatabases(sizes, info.address().database());
    }

    /** @param sizes the number of keys in each database */
    static @Nullable Loss ofOtherDatabases(Map<Integer, Long> sizes, int imported) {
        List<String> others = sizes.entrySet().stream()
                .filter(size -> size.getKey() != imported && size.getValue() > 0)
                .map(size -> Wording.count(size.getValue(), "key") + " in database " + size.getKey())
                .toList();
        String message =
                "Redis also has " + String.join(", ", others) + ". Without --all-databases, they are left out.";
        return others.isEmpty() ? null : new Loss(Loss.Kind.DATABASES, message);
    }

    /** Returns the types of modules, each with its number of keys. */
    public String types() {
        List<String> each = new ArrayList<>();
        types.forEach((type, count) -> each.add(count + " " + type));
        return String.join(", ", each);
    }
}
