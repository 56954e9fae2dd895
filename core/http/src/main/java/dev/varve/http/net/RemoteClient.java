package dev.varve.http.net;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AccessControl;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import io.netty.channel.Channel;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The client at the other end of a connection. Belongs to one event loop. */
public final class RemoteClient {

    /** So often a connection says that its client sends no secret. */
    private static final long NOTED_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final EventLoopContext loop;
    private final String address;
    private final int port;
    private final boolean sameMachine;
    private final Tenant tenant;
    private final Channel channel;

    /** The user against whose connections this one counts, or null. */
    private @Nullable Tenant counted;

    /** When the connection last said so. */
    private long notedNanos;

    public RemoteClient(EventLoopContext loop, Channel channel) {
        this.loop = loop;
        this.channel = channel;
        channel.closeFuture().addListener(closed -> uncount());
        this.tenant = loop.network().newTenant();
        this.notedNanos = loop.now() - NOTED_NANOS;
        InetAddress client = address(channel.remoteAddress());
        this.address = client == null ? "" : client.getHostAddress();
        this.port = channel.remoteAddress() instanceof InetSocketAddress internet ? internet.getPort() : 0;
        this.sameMachine =
                client != null && (client.isLoopbackAddress() || client.equals(address(channel.localAddress())));
    }

    private static @Nullable InetAddress address(@Nullable SocketAddress address) {
        return address instanceof InetSocketAddress internet ? internet.getAddress() : null;
    }

    /** The IP address; empty if it is unknown. */
    public String address() {
        return address;
    }

    /** The client's port; 0 if it is unknown. */
    public int port() {
        return port;
    }

    /** The tenant of the client while the server has no users. */
    public Tenant tenant() {
        return tenant;
    }

    /**
     * Returns whose share the client uses.
     *
     * @param last the last user of the connection; null if there was none
     * @param access null while there is no store
     */
    public Tenant tenant(@Nullable Caller last, @Nullable AccessControl access) {
        if (last != null) {
            return last.tenant();
        }
        return access == null || access.ignoresSecrets() ? tenant : Tenant.ANONYMOUS;
    }

    /**
     * Counts the connection for the user of a request, and returns that user.
     *
     * @throws ServiceException if the user cannot have more connections. This one then closes after its answer
     */
    public Caller admit(Caller caller) {
        Tenant user = caller.tenant();
        if (user.connection() != 0 || user.equals(counted) || !channel.isOpen()) {
            return caller;
        }
        uncount();
        ConnectionLimit limit = loop.network().connectionLimit();
        if (!limit.tryAdd(user)) {
            channel.pipeline().get(Connection.class).takeNoMore();
            throw new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "the limit of " + limit.max()
                            + " connections is reached. Use fewer connections, or start the server with a larger "
                            + limit.option());
        }
        counted = user;
        return caller;
    }

    private void uncount() {
        if (counted != null) {
            loop.network().connectionLimit().remove(counted);
            counted = null;
        }
    }

    /** True if the client runs on this machine. */
    public boolean sameMachine() {
        return sameMachine;
    }

    /** Records a request without a secret, so that an operator sees which clients still need one. */
    public void cameWithoutSecret(long now) {
        loop.metrics().cameWithoutSecret();
        if (now - notedNanos >= NOTED_NANOS) {
            notedNanos = now;
            loop.network().anonymousClients().note(address);
        }
    }
}
