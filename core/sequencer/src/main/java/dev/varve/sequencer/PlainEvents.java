package dev.varve.sequencer;

import dev.varve.sequencer.PriorState.Need;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.HashSet;
import java.util.Set;

/** The keyspace events of plain puts and deletes. Only the event {@code new} makes them read their keys. */
final class PlainEvents {

    private PlainEvents() {}

    /** Returns whether the setting changes how these changes are written. */
    static boolean concern(EventSetting setting, WriteBatch changes) {
        for (int i = 0; setting.listsEvents() && i < changes.size(); i++) {
            Mutation mutation = changes.mutations().get(i);
            if (mutation instanceof Mutation.Delete
                    || (mutation instanceof Mutation.OfValue
                            && (setting.encoded(KeyEvent.SET) != null || setting.encoded(KeyEvent.NEW) != null))
                    || (setting.encoded(KeyEvent.EXPIRE) != null && CollectionChanges.isIndexed(changes, i))) {
                return true;
            }
        }
        return false;
    }

    /** Returns a copy of the plain changes of a command, with their events. */
    static WriteBatch copy(Command command, EventSetting setting, PriorState prior) {
        WriteBatch changes = command.changes();
        WriteBatch copy = new WriteBatch();
        Set<HeldKey> written = concern(setting, changes) ? new HashSet<>() : null;
        for (int i = 0; i < changes.size(); i++) {
            if (command.beginsStep(i)) {
                CollectionChanges.of(copy).endStep(i);
            }
            Mutation mutation = changes.mutations().get(i);
            boolean isIndexed = CollectionChanges.isIndexed(changes, i);
            if (mutation instanceof Mutation.PutUntil put && isIndexed) {
                CollectionChanges.of(copy).putIndexed(put.key(), put.value(), put.deadlineMicros());
            } else {
                copy.add(mutation);
            }
            if (written != null && mutation instanceof Mutation.OfKey change) {
                CollectionChanges events = CollectionChanges.of(copy);
                boolean puts = change instanceof Mutation.OfValue;
                prior.spend(1, change.key().length);
                if (puts
                        && setting.encoded(KeyEvent.NEW) != null
                        && written.add(new HeldKey(change.key()))
                        && isAbsent(change.key(), prior)) {
                    add(events, setting, KeyEvent.NEW, change.key());
                }
                add(events, setting, puts ? KeyEvent.SET : KeyEvent.DEL, change.key());
                if (isIndexed) {
                    add(events, setting, KeyEvent.EXPIRE, change.key());
                }
            }
        }
        if (written != null) {
            CollectionChanges.of(copy).markListingEvents();
            prior.checkEvents(CollectionChanges.eventBytes(copy));
        }
        return copy;
    }

    private static boolean isAbsent(byte[] key, PriorState prior) {
        try {
            return !prior.key(key, Need.VERSION).exists;
        } catch (StoreException e) {
            return false; // A client must be able to replace a key that cannot be read.
        }
    }

    private static void add(CollectionChanges events, EventSetting setting, KeyEvent event, byte[] key) {
        byte[] encoded = setting.encoded(event);
        if (encoded != null) {
            events.emit(key, encoded);
        }
    }
}
