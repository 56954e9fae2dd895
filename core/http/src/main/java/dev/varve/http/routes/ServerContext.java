package dev.varve.http.routes;

import dev.varve.http.metrics.MetricsPage;
import dev.varve.http.net.NetworkContext;
import dev.varve.http.net.PortContext;
import dev.varve.http.net.PortSecurity;
import dev.varve.protocol.ErrorCode;
import dev.varve.service.AccessControl;
import dev.varve.service.Caller;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.UserAdmin;
import dev.varve.service.watch.Watches;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The state that all HTTP connections share. Thread-safe. */
public final class ServerContext extends PortContext {

    private final Endpoints routes;
    private final OriginCheck origins;
    private final ReadPool readPool;
    private final NetworkContext network;
    private volatile HostCheck hostCheck = HostCheck.NONE;
    private volatile boolean warmingUp;
    private volatile @Nullable String browserPage;

    ServerContext(
            Endpoints routes,
            OriginCheck origins,
            SizeLimits limits,
            ReadPool readPool,
            NetworkContext network,
            PortSecurity security) {
        super(limits, security);
        this.routes = routes;
        this.origins = origins;
        this.readPool = readPool;
        this.network = network;
    }

    Endpoints routes() {
        return routes;
    }

    /** The location to which a browser that asks for {@code /} is redirected, or null. */
    @Nullable
    String browserPage() {
        return browserPage;
    }

    void setBrowserPage(String location) {
        browserPage = location;
    }

    /** Follows the changes of keys. The store must be open; see {@link #awaited}. */
    Watches watches() {
        return services().watches();
    }

    /** Shows and changes users. There must be a store: see {@link #awaited}. */
    UserAdmin users() {
        return services().users();
    }

    /** See {@link AccessControl#confirmAdministrator}. */
    void confirmAdministrator(Caller caller, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        Objects.requireNonNull(access(), "there is no store yet").confirmAdministrator(caller, deadlineNanos, callback);
    }

    /** Tells the audit log of a request that was refused because of its sender. */
    void refused(Request request, String address, ErrorCode code) {
        RequestHead head = request.head();
        boolean unknown = code == ErrorCode.UNAUTHENTICATED;
        if (awaited() == null && head != null && (unknown || code == ErrorCode.NOT_ALLOWED)) {
            Caller sender = request.sender();
            services()
                    .audit()
                    .refused(
                            unknown || sender == null ? null : sender.name(),
                            address,
                            head.method().toLowerCase(Locale.ROOT),
                            head.target(),
                            code.code());
        }
    }

    /** Renders the metrics. The store must be open; see {@link #awaited}. */
    MetricsPage metrics() {
        return services().metrics();
    }

    /** The leader, as returned by {@link ClusterAdmin#leader}; also null while the store is not open. */
    @Nullable
    String leader() {
        return awaited() == null ? admin().leader() : null;
    }

    /** The threads for work that may need the disk. */
    ReadPool readPool() {
        return readPool;
    }

    /**
     * The maximum length of a request line. It has room for three keys with every byte escaped: the bounds of a range,
     * and the key to continue after.
     */
    int requestLineBytesMax() {
        return 9 * limits().keyBytesMax() + (4 << 10);
    }

    /** The maximum size of the header section. Netty joins folded lines in quadratic time, so this must be small. */
    int headerBytesMax() {
        return 8 << 10;
    }

    OriginCheck origins() {
        return origins;
    }

    /** The check of {@code Host} headers. */
    HostCheck hostCheck() {
        return hostCheck;
    }

    /** Returns whether requests are served, but still slowly. */
    boolean warmingUp() {
        return warmingUp;
    }

    void setWarmingUp(boolean slow) {
        warmingUp = slow;
    }

    /** Sets the check as soon as the port is known. */
    void checkHosts(HostCheck check) {
        hostCheck = check;
    }

    /**
     * Returns whether the server is shutting down. Requests in progress are then still answered, and new ones are
     * refused.
     */
    boolean draining() {
        return network.draining();
    }
}
