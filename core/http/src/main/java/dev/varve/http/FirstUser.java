package dev.varve.http;

import dev.varve.http.net.EventLoops;
import dev.varve.http.options.ServerOptions;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.UserAdmin;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates the first user of a new cluster, who administers it, and takes all rights from {@code anonymous} by the same
 * write. Tries again until there is a user, since the write needs a leader, and once an answer of all members. All
 * nodes may try it at once: the leader creates one user only.
 *
 * <p>A node tries only while it is ready. Before that, it cannot know whether its cluster has users, as after the loss
 * of its disk, and {@code /readyz} says what it waits for.
 */
final class FirstUser {

    private static final Logger logger = LoggerFactory.getLogger(FirstUser.class);
    private static final long ATTEMPT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long PAUSE_MILLIS = 200;

    /** Failures are normal for this long, because joining nodes and elections delay the write. */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(15);

    private final ServerOptions.FirstAdministrator user;
    private final ServedStore served;
    private final UserAdmin users;
    private final EventLoops loops;
    private final Ticker ticker;

    /** Since when the node has been ready. */
    private volatile long begin;

    /** The trouble that was logged last. */
    private volatile String trouble = "";

    FirstUser(
            ServerOptions.FirstAdministrator user,
            ServedStore served,
            UserAdmin users,
            EventLoops loops,
            Ticker ticker) {
        this.user = user;
        this.served = served;
        this.users = users;
        this.loops = loops;
        this.ticker = ticker;
        this.begin = ticker.nanos();
    }

    /** Creates the user in the background. Does not block. */
    void create() {
        if (served.unready() == null && served.users().awaited() == null) {
            users.found(user.name(), user.secret(), ticker.nanos() + ATTEMPT_NANOS, this::ended);
        } else {
            begin = ticker.nanos();
            loops.later(this::create, PAUSE_MILLIS);
        }
    }

    private void ended(@Nullable ServiceException failure) {
        if (failure == null) {
            logger.info("The user '{}' administers the cluster. From now on requests need a secret", user.name());
        } else if (failure.kind() == ServiceException.Kind.USER_CHANGED) {
            logger.info("There are users already, so the first administrator '{}' is not created", user.name());
        } else {
            String now = String.valueOf(failure.getMessage());
            if (!now.equals(trouble) && ticker.nanos() - begin > QUIET_NANOS) {
                logger.warn(
                        "Cannot create the first administrator '{}' yet. Until then, only the admin secret is accepted: {}",
                        user.name(),
                        now);
                trouble = now;
            }
            loops.later(this::create, PAUSE_MILLIS);
        }
    }
}
