package dev.varve.redis.script;

import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The scripts that a node knows by their names. It drops the least recently used ones. Thread-safe. */
final class ScriptCache {

    /** A script, with the size at which it is counted. */
    private record Entry(Script script, long bytes) {}

    private final long capacityBytes;
    private final Map<String, Entry> entries = new LinkedHashMap<>(16, 0.75f, true);
    private long usedBytes;

    ScriptCache(long capacityBytes) {
        this.capacityBytes = capacityBytes;
    }

    long capacityBytes() {
        return capacityBytes;
    }

    synchronized long usedBytes() {
        return usedBytes;
    }

    synchronized int size() {
        return entries.size();
    }

    synchronized @Nullable Script find(String name) {
        Entry entry = entries.get(name);
        return entry == null ? null : entry.script;
    }

    /** Adds a script. One that is larger than the cache is left out. */
    synchronized void put(Script script) {
        Entry former = entries.remove(script.name());
        usedBytes -= former == null ? 0 : former.bytes;
        if (former != null && !former.script.equals(script)) {
            former.script.dropCode();
        }
        Entry added = new Entry(script, script.sizeBytes());
        if (added.bytes <= capacityBytes) {
            entries.put(script.name(), added);
            usedBytes += added.bytes;
        }
        for (Iterator<Entry> oldest = entries.values().iterator(); usedBytes > capacityBytes; oldest.remove()) {
            drop(oldest.next());
        }
    }

    /** Counts a script again after it was compiled. One that was flushed or dropped meanwhile stays out. */
    synchronized void recount(Script script) {
        if (script.equals(find(script.name()))) {
            put(script);
        } else {
            script.dropCode();
        }
    }

    synchronized void remove(String name) {
        Entry removed = entries.remove(name);
        if (removed != null) {
            drop(removed);
        }
    }

    synchronized void clear() {
        entries.values().forEach(this::drop);
        entries.clear();
    }

    private void drop(Entry entry) {
        usedBytes -= entry.bytes;
        entry.script.dropCode();
    }
}
