package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A read of one page of a collection. */
public final class ItemsRead extends StagedRead {

    /** The memory of a page. Short items take several times their size as objects. */
    public static final int PAGE_BYTES = 2 << 20;

    private final byte[] key;
    private final CollectionTypes types;
    private final ItemsQuery query;
    private final ItemsReader reader;

    // The result of the last attempt.
    private ItemsReader.@Nullable Page page;
    private long revision;

    public ItemsRead(Reading reading, CollectionTypes types, ItemsQuery query, ItemsReader reader) {
        super(reading);
        this.key = query.key();
        this.types = types;
        this.query = query;
        this.reader = reader;
    }

    /** A page needs its memory, and a snapshot that shows what has expired. */
    @Override
    void attemptInCache() {
        requireMemory(PAGE_BYTES);
        throw new ReadStop(ReadStop.Need.TIME);
    }

    @Override
    void attemptOnDisk(@Nullable Snapshot snapshot) {
        reading.caller.current().require(Permission.READ, key);
        reading.noteRead(key);
        StoredKeys keys = keys(snapshot);
        keys.reportMisses(this);
        Stored stored = keys.key(key, -1, false);
        reading.requireSettled(key, stored == null);
        if (stored == null) {
            return;
        }
        Head head = Head.of(stored);
        if (head == null || head.isChunked()) {
            throw new ServiceException(ServiceException.Kind.WRONG_TYPE, "the key holds a string, not a collection");
        }
        if (query.groups() && head.type() != KeyType.STREAM) {
            throw new ServiceException(
                    ServiceException.Kind.WRONG_TYPE,
                    "the key holds a " + head.type().text() + ", but only a stream has groups");
        }
        OverdueFields fields = new OverdueFields(reading, requireNonNull(snapshot));
        Rows rows = HashRows.visible(KeyRows.reading(keys, key, head), reading.replica::times, fields::hasPassed);
        CollectionTypes.PageReader members = types.pages(key, rows, query.groups(), query.descending(), query.limit());
        members.seek(query.position());
        requireMemory(PAGE_BYTES + 2L * members.longItemAhead()); // The row, and the strings that are cut from it.
        List<List<byte[]>> items = members.next();
        ItemsReader.Page found = new ItemsReader.Page(
                key,
                head.type(),
                members.size(),
                new RevisionToken(reading.store.incarnation(), stored.revision()),
                reading.expiresInMillis(stored.deadlineMicros()),
                items,
                members.hasNext() ? members.position() : null);
        if (fields.mayHaveHidden()) {
            reading.requireSettled(key, true);
        }
        page = found;
        revision = reading.revision(key, stored.revision());
    }

    @Override
    void answer() {
        if (page == null) {
            reader.absent();
        } else {
            reader.items(page, revision, reading.lag());
        }
    }
}
