package dev.varve.redisserver.resp;

import dev.varve.http.net.RemoteClient;
import dev.varve.redis.Arguments;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AccessControl;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The user of a connection. A user whose rights have changed is found again before the next command. Used only on the
 * connection's event loop.
 */
final class Login {

    private final RespServer server;
    private final RemoteClient client;
    private @Nullable String secret;
    private @Nullable Caller caller;

    Login(RespServer server, RemoteClient client) {
        this.server = server;
        this.client = client;
    }

    /** The client of the connection. */
    RemoteClient client() {
        return client;
    }

    /** The name of the user who has logged in last; null if nobody has. */
    @Nullable
    String name() {
        return caller == null || caller.isAnonymous() ? null : caller.name();
    }

    /** The last user of the connection, who may be anonymous; null if there was none. */
    @Nullable
    Caller last() {
        return caller;
    }

    /**
     * Logs in with a secret. The former user stays if the secret is not valid.
     *
     * @throws ServiceException if the secret is not valid, or the node does not know all users yet
     */
    void login(String newSecret) {
        // No valid secret is so long. A server without users takes any, and keeps it in case that it gets some.
        String kept = newSecret.substring(0, Math.min(newSecret.length(), Arguments.KEPT_BYTES_MAX));
        caller = client.admit(access().caller(kept, client.address(), client.sameMachine(), client.tenant()));
        secret = kept;
    }

    /** Whose share the connection uses now. */
    Tenant tenant() {
        return client.tenant(caller, server.access());
    }

    /** Forgets the secret. */
    void logout() {
        secret = null;
        caller = null;
    }

    /**
     * Returns the user with the present rights.
     *
     * @throws ServiceException if the secret is not valid any more, or the node does not know all users yet
     */
    Caller caller() {
        Caller known = caller;
        if (known == null || !known.isCurrent()) {
            known = client.admit(access().caller(secret, client.address(), client.sameMachine(), client.tenant()));
            caller = known;
        }
        return known;
    }

    /** Returns whether the client has no rights at all, so that it has to log in first. */
    boolean isStranger() {
        if (server.access() == null) {
            return false;
        }
        try {
            Caller present = caller();
            return present.isAnonymous() && !present.has(Permission.ANY_USER);
        } catch (ServiceException e) {
            return true;
        }
    }

    /** Returns whether the client has logged in. */
    boolean hasSecret() {
        return secret != null;
    }

    private AccessControl access() {
        return Objects.requireNonNull(server.access(), "there is no store yet");
    }
}
