package dev.varve.transfer.importer;

import dev.varve.transfer.Expires;
import dev.varve.transfer.Wording;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Gives the items of a file their deadlines, and counts the keys that have expired. For one thread. */
public final class FileDeadlines {

    /** When the present key was begun. So all its parts have expired, or none. */
    private Instant now = Expires.now();

    private long expired;

    /** Returns the item with its deadline, if it has one. */
    public Item apply(Item item, @Nullable Instant deadline) {
        if (deadline == null) {
            return item;
        }
        boolean beginsKey = item.part() == null || item.part().part() == 0;
        now = beginsKey ? Expires.now() : now;
        Item dated = item.endingAt(deadline, now);
        expired += beginsKey && dated.hasExpired() ? 1 : 0;
        return dated;
    }

    public List<String> findings() {
        return expired == 0
                ? List.of()
                : List.of("Left out " + Wording.count(expired, "key that has", "keys that have") + " expired.");
    }
}
