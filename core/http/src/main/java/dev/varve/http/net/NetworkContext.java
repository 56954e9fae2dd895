package dev.varve.http.net;

import dev.varve.http.metrics.Gauge;
import dev.varve.http.options.Timeouts;
import dev.varve.http.traffic.Traffic;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.memory.Purpose;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/** The state that the connections of all ports share. Thread-safe. */
public final class NetworkContext {

    /** It has room for the buffers of some dozens of long pipelines. */
    private static final long INPUT_BYTES_MIN = 8 << 20;

    private final Timeouts timeouts;
    private final RequestMemory memory;
    private final SocketMemory unsent;
    private final SocketMemory input;
    private final ConnectionLimit connectionLimit;
    private final LongSupplier ticker;
    private final AnonymousClients anonymousClients;
    private final Traffic traffic;
    private final AtomicInteger connections = new AtomicInteger();

    /** Begins at the time of the start, so that the numbers of different nodes hardly meet at their leader. */
    private final AtomicLong lastTenant;

    private volatile boolean draining;
    private volatile Consistency reads = Consistency.LINEARIZABLE;

    /**
     * Creates the context of one server.
     *
     * @param connectionsMax the maximum number of open connections
     * @param ticker returns the time in nanoseconds, from an arbitrary origin
     * @param wallClock the clock for times that people read
     */
    public NetworkContext(
            Timeouts timeouts,
            RequestMemory memory,
            int connectionsMax,
            boolean hasTls,
            LongSupplier ticker,
            InstantSource wallClock) {
        this.timeouts = timeouts;
        this.memory = memory;
        this.unsent = new SocketMemory(
                new FairBudget(memory.capacityBytes(), 0),
                SocketMemory::isDirectMemoryScarce,
                memory::isBlockedBy,
                "Closed {} connections that read too slowly, because unsent answers and messages have filled their {}"
                        + " bytes, or the memory for requests (--memory)");
        this.input = new SocketMemory(
                new FairBudget(Math.max(INPUT_BYTES_MIN, memory.capacityBytes() / 4), 0)
                        .chargeTo(memory.allocator(), Purpose.OBJECT),
                () -> false,
                _ -> false,
                "Closed {} connections in the middle of a request or transaction, because such input has filled its {}"
                        + " bytes (--memory)");
        this.connectionLimit = new ConnectionLimit(connectionsMax, hasTls, memory.allocator());
        this.ticker = ticker;
        this.lastTenant = new AtomicLong((wallClock.millis() << 20) ^ (ticker.getAsLong() & 0xFFFFF));
        this.anonymousClients = new AnonymousClients(wallClock);
        this.traffic = new Traffic(ticker, wallClock);
    }

    /** The consistency of a read that names none. */
    public Consistency reads() {
        return reads;
    }

    public void setReads(Consistency consistency) {
        reads = consistency;
    }

    Timeouts timeouts() {
        return timeouts;
    }

    /** The memory for requests and large answers. */
    public RequestMemory memory() {
        return memory;
    }

    SocketMemory unsent() {
        return unsent;
    }

    SocketMemory input() {
        return input;
    }

    /** Returns whether there is memory for more output to a tenant's clients. */
    public boolean hasRoomForOutput(Tenant tenant) {
        return unsent.hasRoom(tenant);
    }

    /** The limit of connections. */
    public ConnectionLimit connectionLimit() {
        return connectionLimit;
    }

    LongSupplier ticker() {
        return ticker;
    }

    /** The time in nanoseconds from an arbitrary origin. Only differences are meaningful. */
    public long now() {
        return ticker.getAsLong();
    }

    /** The clients that send no secret. */
    public AnonymousClients anonymousClients() {
        return anonymousClients;
    }

    /** The slow requests and the load. */
    public Traffic traffic() {
        return traffic;
    }

    /** The number of open connections. */
    public int connections() {
        return connections.get();
    }

    /** The metrics of connections and of their memory. */
    public List<Gauge> gauges() {
        return List.of(
                new Gauge("varve_connections", "Connections that are open.", this::connections),
                new Gauge(
                        "varve_request_memory_bytes", "Memory held by requests and large answers.", memory::usedBytes),
                new Gauge(
                        "varve_request_memory_limit_bytes",
                        "Bound of the memory held by requests and large answers.",
                        memory::capacityBytes),
                new Gauge(
                        "varve_unfinished_input_bytes",
                        "Memory of requests that have partly arrived, small open transactions and TLS handshakes.",
                        input::usedBytes),
                new Gauge(
                        "varve_unfinished_input_limit_bytes",
                        "Memory of unfinished input at which new requests wait in their sockets.",
                        input::capacityBytes),
                new Gauge(
                        "varve_unsent_bytes",
                        "Memory of answers and messages that clients have not read yet.",
                        unsent::usedBytes),
                new Gauge(
                        "varve_unsent_limit_bytes",
                        "Memory of unread answers and messages at which slow clients are closed.",
                        unsent::capacityBytes),
                new Gauge(
                        "varve_requests_waiting_for_memory",
                        "Requests that wait for memory, either unread in their sockets or before they read a large"
                                + " value.",
                        memory::waiting));
    }

    /** Returns the tenant for a new connection. */
    Tenant newTenant() {
        return Tenant.connection(lastTenant.incrementAndGet());
    }

    int opened() {
        connectionLimit.charge(1);
        return connections.incrementAndGet();
    }

    void closed() {
        connectionLimit.charge(-1);
        connections.decrementAndGet();
    }

    /**
     * Returns whether the server is shutting down. Requests in progress are then still answered, and new ones are
     * refused.
     */
    public boolean draining() {
        return draining;
    }

    void startDraining() {
        draining = true;
    }
}
