package dev.varve.replication.users;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.UserRows;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserDecision;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sequencer.users.UserTable;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.StoreException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Decides changes of users on the node that leads, one after another: each is based on the outcome of the one before.
 * Thread-safe.
 */
public final class UserWriter {

    private final Users users;
    private final BiConsumer<Command, Consumer<Outcome>> sequencer;

    @GuardedBy("this")
    private final Deque<Change> waiting = new ArrayDeque<>();

    /** True while a change is in progress. */
    @GuardedBy("this")
    private boolean busy;

    /** @param sequencer decides commands on this node */
    public UserWriter(Users users, BiConsumer<Command, Consumer<Outcome>> sequencer) {
        this.users = users;
        this.sequencer = sequencer;
    }

    /**
     * Makes a change.
     *
     * @param sender the user who asks for it
     * @param callback receives the outcome, once
     */
    public void change(SettingChange change, Sender sender, Consumer<UserOutcome> callback) {
        synchronized (this) {
            waiting.add(new Change(change, sender, callback));
            if (busy) {
                return;
            }
            busy = true;
        }
        run();
    }

    /** Makes one change after another, until one is in progress that ends later. */
    private void run() {
        while (true) {
            Change next;
            synchronized (this) {
                next = waiting.poll();
                if (next == null) {
                    busy = false;
                    return;
                }
            }
            next.decide();
            if (!next.isOver()) {
                return;
            }
        }
    }

    private final class Change {

        private final SettingChange change;
        private final Sender sender;
        private final Consumer<UserOutcome> callback;
        private @Nullable UserDecision decision;

        /** The call of {@link #decide} and the outcome; the later one goes on to the next change. */
        private final AtomicInteger left = new AtomicInteger(2);

        Change(SettingChange change, Sender sender, Consumer<UserOutcome> callback) {
            this.change = change;
            this.sender = sender;
            this.callback = callback;
        }

        boolean isOver() {
            return left.decrementAndGet() == 0;
        }

        void decide() {
            UserTable table = users.table();
            String trouble = users.trouble(table);
            StoreException refusal = trouble == null
                    ? refusal(users.find(sender.user(), sender.secretId()))
                    : new StoreException(StoreException.Kind.BLOCKED, trouble + "; nothing was changed");
            UserDecision made = UserDecision.of(change, table, users.nowMicros());
            decision = made;
            if (refusal != null) {
                end(UserOutcome.failed(refusal));
            } else if (made.refusal() != null) {
                end(UserOutcome.refused(made.refusal(), made.message()));
            } else {
                Sender checked = new Sender(sender.user(), table.revision(), sender.secretId());
                Set<String> names = change instanceof SettingChange.Found
                        ? Set.copyOf(List.of(change.name(), User.ANONYMOUS))
                        : Set.of(change.name());
                sequencer.accept(Command.changeUsers(new UserRows(names, made::addTo), checked), this::ended);
            }
        }

        private @Nullable StoreException refusal(@Nullable User user) {
            boolean needsOnlyWrite = change instanceof SettingChange.OfEvents events
                    && users.reportedEvents().isCompletedBy(events.setting());
            return needsOnlyWrite && user != null && user.has(Right.Kind.WRITE)
                    ? null
                    : CommandRights.administration(user);
        }

        private void ended(Outcome outcome) {
            switch (outcome) {
                case Outcome.Committed done ->
                    end(Objects.requireNonNull(decision).madeAt(done.revision()));
                case Outcome.Failed failed -> end(UserOutcome.failed(failed.failure()));
                case Outcome.ConditionFailed _ ->
                    throw new IllegalStateException("a change of users has no conditions");
            }
        }

        private void end(UserOutcome outcome) {
            try {
                callback.accept(outcome);
            } finally {
                if (isOver()) {
                    run();
                }
            }
        }
    }
}
