package dev.varve.redis;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.Rows;
import dev.varve.redis.types.NamedCollection;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** What the commands of several types do in the same way. */
final class Members {

    private Members() {}

    /** Returns the hash, set or sorted set that an argument names, or null if the key does not exist. */
    static @Nullable NamedCollection of(Call call, int index, KeyType type) {
        Rows rows = call.rows(index, type);
        return rows == null ? null : NamedCollection.of(rows);
    }

    /** Carries out {@code HLEN}, {@code SCARD} or {@code ZCARD}. */
    static void size(Call call, ReplyWriter out, KeyType type) {
        NamedCollection members = of(call, 1, type);
        out.integer(members == null ? 0 : members.size());
    }

    /** Carries out {@code HEXISTS} or {@code SISMEMBER}. */
    static void contains(Call call, ReplyWriter out, KeyType type) {
        NamedCollection members = of(call, 1, type);
        out.integer(members != null && members.contains(call.bytes(2)) ? 1 : 0);
    }

    /** Carries out {@code HDEL}, {@code SREM} or {@code ZREM}. */
    static void remove(Call call, ReplyWriter out, KeyType type) {
        NamedCollection members = of(call, 1, type);
        int removed = 0;
        for (int i = 2; members != null && i < call.size(); i++) {
            removed += members.remove(call.bytes(i)) ? 1 : 0;
        }
        out.integer(removed);
    }

    /** Replaces the key that an argument names by a result, and replies with its size. An empty result deletes it. */
    static <T> void store(
            Call call, ReplyWriter out, int index, KeyType type, List<T> result, BiConsumer<Rows, T> add) {
        byte[] key = call.key(index);
        if (!result.isEmpty()) {
            Rows rows = call.view().create(key, type);
            result.forEach(member -> add.accept(rows, member));
        } else if (call.view().type(key) != null) {
            call.view().delete(key);
        }
        out.integer(result.size());
    }
}
