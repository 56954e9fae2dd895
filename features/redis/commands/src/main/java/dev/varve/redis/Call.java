package dev.varve.redis;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import org.jspecify.annotations.Nullable;

/** One call of a command: its arguments, its database, and the view of the keys. */
public final class Call extends Arguments {

    private final KeyView view;
    private final RedisNode node;
    private final @Nullable Origin origin;

    /** Creates a call outside a server. */
    public Call(Arguments arguments, Database database, KeyView view) {
        this(arguments, database, view, new RedisNode(), null);
    }

    public Call(Arguments arguments, Database database, KeyView view, RedisNode node, @Nullable Origin origin) {
        super(arguments, database);
        this.view = view;
        this.node = node;
        this.origin = origin;
    }

    public KeyView view() {
        return view;
    }

    /** The node that runs the command. For a write, this is the leader. */
    public RedisNode node() {
        return node;
    }

    /** The client's node, if its subscribers count for {@code PUBLISH}; otherwise null. */
    @Nullable
    Origin origin() {
        return origin;
    }

    /**
     * Returns the collection that an argument names, or null if the key does not exist.
     *
     * @throws CommandException if the key has another type
     */
    public @Nullable Rows rows(int index, KeyType type) {
        byte[] key = key(index);
        KeyType found = view.type(key);
        if (found != null && found != type) {
            throw CommandException.wrongType();
        }
        return found == null ? null : visible(key);
    }

    /** Adds a keyspace event of the key that an argument names; see {@link KeyView#emit}. */
    void emit(KeyEvent event, int index) {
        view.emit(event, key(index));
    }

    /** Adds an event of the first key if so many members have changed, and that is not 0. Returns the number. */
    long emitIfAny(KeyEvent event, long changed) {
        if (changed > 0) {
            emit(event, 1);
        }
        return changed;
    }

    /** Returns a collection without overdue fields. Returns null if a hash has no others. */
    @Nullable
    Rows visible(byte[] key) {
        Rows rows = view.rows(key);
        if (rows == null || !HashRows.hasDeadlines(rows.type(), rows.fields())) {
            return rows;
        }
        HashRows hash = HashRows.of(key, rows, view);
        return hash.isEmpty() ? null : hash;
    }

    /** Returns the collection that an argument names, and creates it if the key does not exist. */
    public Rows rowsOrNew(int index, KeyType type) {
        Rows rows = rows(index, type);
        return rows == null ? view.create(key(index), type) : rows;
    }
}
