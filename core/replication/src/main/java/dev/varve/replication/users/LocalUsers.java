package dev.varve.replication.users;

import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The users of a store without a cluster. Thread-safe. */
public final class LocalUsers implements ServedUsers {

    private final Users users;
    private final UserWriter writer;

    public LocalUsers(LocalSequencer sequencer) {
        this.users = sequencer.users();
        this.writer =
                new UserWriter(users, (command, callback) -> sequencer.submit(command, Durability.MAJORITY, callback));
    }

    @Override
    public Users known() {
        return users;
    }

    @Override
    public @Nullable String awaited() {
        return users.trouble();
    }

    @Override
    public void change(SettingChange change, Sender sender, long deadlineNanos, Consumer<UserOutcome> callback) {
        writer.change(change, sender, callback);
    }
}
