package dev.varve.http.routes;

import dev.varve.http.net.RemoteClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AccessControl;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Finds out who sends the requests of one connection. It remembers the last {@code Authorization} and its user, so that
 * the next request with the same header takes one comparison. Belongs to one event loop.
 */
final class Authentication {

    private static final int HEADER_CHARACTERS_MAX = 1024;
    private static final String BASIC = "Basic ";
    private static final String BEARER = "Bearer ";

    /** Stands for a header that has no secret. It is none that is valid. */
    private static final String NO_SECRET = "";

    private final ServerContext server;
    private final RemoteClient client;
    private @Nullable String header;
    private @Nullable Caller caller;

    Authentication(ServerContext server, RemoteClient client) {
        this.server = server;
        this.client = client;
    }

    /** The client of the connection. */
    RemoteClient client() {
        return client;
    }

    /** Whose share the connection uses now. */
    Tenant tenant() {
        return client.tenant(caller, server.access());
    }

    /** Returns whether the secret of the last request has expired or was revoked. */
    boolean isRevoked() {
        try {
            if (caller != null) {
                var _ = caller.current();
            }
            return false;
        } catch (ServiceException e) {
            return e.kind() == ServiceException.Kind.UNAUTHENTICATED;
        }
    }

    /** The last user of the connection; null if there was none. */
    @Nullable
    Caller last() {
        return caller;
    }

    /**
     * The user of a request that needs one; null while there is no store.
     *
     * @param authorization the header; null if there is none. Several are joined by a line end
     * @throws ProblemException if the header is malformed
     * @throws ServiceException if its secret is not valid
     */
    @Nullable
    Caller caller(@Nullable String authorization, long nowNanos) {
        Caller found = find(authorization);
        if (found != null && found.isAnonymous()) {
            client.cameWithoutSecret(nowNanos);
        }
        return found;
    }

    private @Nullable Caller find(@Nullable String authorization) {
        Caller known = caller;
        if (known != null && known.isCurrent() && Objects.equals(authorization, header)) {
            return known;
        }
        AccessControl access = server.access();
        if (access == null) {
            return null;
        }
        caller = null;
        Caller found = access.caller(
                secret(authorization, access.ignoresSecrets()),
                client.address(),
                client.sameMachine(),
                client.tenant());
        header = authorization;
        caller = client.admit(found);
        return found;
    }

    /** The user of a request that anybody may send; null for whatever is wrong with the header. */
    @Nullable
    Caller callerIfValid(@Nullable String authorization) {
        try {
            return find(authorization);
        } catch (ProblemException | ServiceException e) {
            return null;
        }
    }

    private static @Nullable String secret(@Nullable String authorization, boolean ignored) {
        if (authorization == null) {
            return null;
        }
        if (authorization.length() > HEADER_CHARACTERS_MAX || authorization.indexOf('\n') >= 0) {
            if (ignored) {
                return NO_SECRET;
            }
            throw new ProblemException(
                    ErrorCode.MALFORMED_REQUEST,
                    "There is more than one Authorization header, or it has more than " + HEADER_CHARACTERS_MAX
                            + " characters.",
                    "Send one, with the secret of a user.");
        }
        if (authorization.regionMatches(true, 0, BEARER, 0, BEARER.length())) {
            return authorization.substring(BEARER.length()).strip();
        }
        if (!authorization.regionMatches(true, 0, BASIC, 0, BASIC.length())) {
            return NO_SECRET;
        }
        try {
            byte[] decoded = Base64.getDecoder()
                    .decode(authorization.substring(BASIC.length()).strip());
            String pair = new String(decoded, StandardCharsets.ISO_8859_1);
            int colon = pair.indexOf(':');
            return colon < 0 ? NO_SECRET : pair.substring(colon + 1);
        } catch (IllegalArgumentException e) {
            return NO_SECRET;
        }
    }
}
