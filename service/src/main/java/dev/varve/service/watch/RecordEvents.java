package dev.varve.service.watch;

import dev.varve.storage.Change;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Collects the changes of certain keys in a record of the log, and all its deleted ranges. Not thread-safe. */
final class RecordEvents implements WriteVisitor {

    private final Predicate<byte[]> keys;
    private @Nullable List<Event> events;

    RecordEvents(Predicate<byte[]> keys) {
        this.keys = keys;
    }

    /** Returns the changes since the last call. */
    List<Event> take() {
        List<Event> taken = events == null ? List.of() : events;
        events = null;
        return taken;
    }

    private void add(Event event) {
        events = events == null ? new ArrayList<>(1) : events;
        events.add(event);
    }

    @Override
    public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
        if (keys.test(key)) {
            add(isHead ? new Event.Head(key, value.get()) : new Event.Plain(new Change.Put(key, value.get())));
        }
    }

    @Override
    public void delete(byte[] key, boolean expired) {
        if (keys.test(key)) {
            add(new Event.Plain(expired ? new Change.Expire(key) : new Change.Delete(key)));
        }
    }

    @Override
    public void deleteRange(KeyRange range) {
        add(new Event.Plain(new Change.DeleteRange(range)));
    }

    @Override
    public void message(byte[] channel, boolean sharded, Supplier<byte[]> message) {}
}
