package dev.varve.sharding.protocol;

import dev.varve.storage.StoreException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What the target of a merge needs from its node. No method blocks. Each callback is called once, on any thread. */
public interface MergeHost {

    /**
     * Asks the replicas of the source in turn, until one of them has the page.
     *
     * @param reply also gets the action that releases the memory of a page
     */
    void fetch(PageRequest request, BiConsumer<PageReply, Runnable> reply);

    /**
     * Brings the level of the target and its row of users to at least these values.
     *
     * @param callback gets null once both are committed, or the failure
     */
    void reach(int level, long usersRevision, Consumer<@Nullable StoreException> callback);

    /** Counts a page against the rate for copies. Returns how long the next request must wait. */
    long pauseMillis(int pageBytes);
}
