package dev.varve.redis;

import dev.varve.redis.types.NamedCollection;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.List;
import java.util.function.ToLongFunction;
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
    static void remove(Call call, ReplyWriter out, KeyType type, KeyEvent event) {
        NamedCollection members = of(call, 1, type);
        List<byte[]> names = new ArrayList<>(call.size() - 2);
        for (int i = 2; i < call.size(); i++) {
            names.add(call.bytes(i));
        }
        int removed = members == null ? 0 : members.removeAll(names);
        out.integer(call.emitIfAny(event, removed));
    }

    /**
     * Replaces the key that an argument names by a result, and replies with its size. An empty result deletes it.
     *
     * @param fill adds the result to an empty collection, and returns its size. It may read the former rows of the key
     */
    static void store(Call call, ReplyWriter out, int index, KeyType type, KeyEvent event, ToLongFunction<Rows> fill) {
        boolean existed = call.view().hasEvents() && call.view().find(call.key(index)) != null;
        long size = fill.applyAsLong(call.view().create(call.key(index), type));
        if (size > 0 || existed) {
            call.emit(size > 0 ? event : KeyEvent.DEL, index);
        }
        out.integer(size);
    }

    /** Replaces the first key by the result of a combination. */
    static void store(Call call, ReplyWriter out, KeyType type, SetAlgebra algebra, SetAlgebra.Kind kind) {
        boolean isSet = type == KeyType.SET;
        KeyEvent event = switch (kind) {
            case UNION -> isSet ? KeyEvent.SUNIONSTORE : KeyEvent.ZUNIONSTORE;
            case INTERSECTION -> isSet ? KeyEvent.SINTERSTORE : KeyEvent.ZINTERSTORE;
            case DIFFERENCE -> isSet ? KeyEvent.SDIFFSTORE : KeyEvent.ZDIFFSTORE;
        };
        store(call, out, 1, type, event, rows -> {
            NamedCollection members = NamedCollection.of(rows);
            algebra.store(kind, members);
            return members.size();
        });
    }
}
