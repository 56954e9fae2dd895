package dev.varve.service;

import dev.varve.commands.collections.HashRows;
import dev.varve.commands.collections.Head;
import dev.varve.commands.collections.KeyRows;
import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.Rows;
import dev.varve.redis.ItemReader;
import dev.varve.redis.Items;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import java.util.List;

/** A read of one page of a collection. It holds no snapshot while it waits for memory. */
public final class ItemsRead {

    /** The memory of a page. Short items take several times their size as objects. */
    public static final int PAGE_BYTES = 2 << 20;

    private final Reading reading;
    private final byte[] key;
    private final ItemsQuery query;
    private final ItemsReader reader;

    public ItemsRead(Reading reading, ItemsQuery query, ItemsReader reader) {
        this.reading = reading;
        this.key = query.key();
        this.query = query;
        this.reader = reader;
    }

    public void begin() {
        reading.whenTimeIsLogged(() -> readWith(PAGE_BYTES));
    }

    private void readWith(long memoryBytes) {
        reader.withMemory(
                memoryBytes, () -> reading.pool.run(reading.caller.tenant(), reading, () -> read(memoryBytes)));
    }

    /** Reads on a thread that may wait for the disk; returns the next step. */
    private Runnable read(long memoryBytes) {
        reading.mark();
        try (Snapshot snapshot = reading.snapshot()) {
            reading.caller.current().require(Permission.READ, key);
            reading.noteRead(key);
            StoredKeys keys = StoredKeys.of(snapshot);
            Stored stored = keys.key(key, -1, false);
            if (!reading.holds(key, stored == null)) {
                return afterPrepared(memoryBytes);
            } else if (stored == null) {
                return reader::absent;
            }
            Head head = Head.of(stored);
            if (head == null || head.isChunked()) {
                throw new ServiceException(
                        ServiceException.Kind.WRONG_TYPE, "the key holds a string, not a collection");
            }
            if (query.groups() && head.type() != KeyType.STREAM) {
                throw new ServiceException(
                        ServiceException.Kind.WRONG_TYPE,
                        "the key holds a " + head.type().text() + ", but only a stream has groups");
            }
            OverdueFields fields = new OverdueFields(reading, snapshot);
            Rows rows = HashRows.visible(KeyRows.reading(keys, key, head), reading.replica::times, fields::hasPassed);
            ItemReader members = query.groups()
                    ? ItemReader.groups(key, rows, query.descending(), query.limit())
                    : ItemReader.members(key, rows, query.descending(), query.limit());
            members.seek(query.position());
            long needed = PAGE_BYTES + 2L * members.longItemAhead(); // The row, and the strings that are cut from it.
            if (needed > memoryBytes) {
                return () -> readWith(needed);
            }
            List<List<byte[]>> items = members.next();
            ItemsReader.Page page = new ItemsReader.Page(
                    key,
                    head.type(),
                    Items.of(head.type()).size(rows),
                    new RevisionToken(reading.store.incarnation(), stored.revision()),
                    ValueRead.expiresInMillis(reading.replica, stored.deadlineMicros()),
                    items,
                    members.hasNext() ? members.position() : null);
            if (fields.mayHaveHidden() && !reading.holds(key, true)) {
                return afterPrepared(memoryBytes);
            }
            long revision = reading.isInShard() ? reading.revision(key, stored.revision()) : snapshot.revision();
            return () -> reader.items(page, revision, reading.lag());
        } catch (ReadView.Stop needsTime) {
            return () -> Reading.guarded(reading, () -> reading.whenPresentTimeIsLogged(() -> readWith(memoryBytes)));
        }
    }

    private Runnable afterPrepared(long memoryBytes) {
        return () -> Reading.guarded(reading, () -> reading.afterPrepared(key, () -> readWith(memoryBytes)));
    }
}
