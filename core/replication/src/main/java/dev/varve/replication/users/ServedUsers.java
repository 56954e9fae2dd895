package dev.varve.replication.users;

import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sequencer.users.Users;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The users of a served store, standalone or in a cluster. Thread-safe. */
public interface ServedUsers {

    /** Returns the users as far as this node has applied its log. */
    Users known();

    /** Returns why this node may lack some users, so that it must not trust {@link #known}; null if it has all. */
    @Nullable
    String awaited();

    /**
     * Changes a user, whichever node leads. Never blocks.
     *
     * @param deadlineNanos until when the change may wait for a leader, on the ticker
     * @param callback receives the outcome, once. This node and all that it reaches have applied the change then,
     *     except for those that take longer than two seconds. A change that some shard has not confirmed fails,
     *     although it {@linkplain UserOutcome#isSaved is saved}. Must not block
     */
    void change(SettingChange change, Sender sender, long deadlineNanos, Consumer<UserOutcome> callback);

    /**
     * Passes an outcome on once all shards have its change, or for a refusal the users of this node. Otherwise the
     * callback gets a failure that names the shards. Changes no user, and never blocks.
     */
    default void confirm(UserOutcome outcome, long deadlineNanos, Consumer<UserOutcome> callback) {
        callback.accept(outcome);
    }
}
