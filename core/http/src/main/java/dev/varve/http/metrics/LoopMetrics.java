package dev.varve.http.metrics;

import dev.varve.protocol.ErrorCode;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;

/** The request metrics of one event loop. Thread safety: only the event loop writes them; any thread may read them. */
public final class LoopMetrics {

    private final Map<OperationKind, OperationMetrics> operations = new EnumMap<>(OperationKind.class);
    private final ProtocolMetrics http = new ProtocolMetrics();
    private final ProtocolMetrics redis = new ProtocolMetrics();

    private final AtomicLong plain = new AtomicLong();
    private final AtomicLong anonymous = new AtomicLong();
    private final AtomicLongArray tallies = new AtomicLongArray(Tally.values().length);

    public LoopMetrics() {
        for (OperationKind kind : OperationKind.values()) {
            operations.put(kind, new OperationMetrics());
        }
    }

    /** Records an answered request. {@code error} is null if it succeeded. */
    public void answered(
            Protocol protocol, OperationKind kind, @Nullable ErrorCode error, long latencyNanos, boolean encrypted) {
        int bucket = LatencyBuckets.of(latencyNanos);
        of(kind).answered(error, bucket, latencyNanos);
        of(protocol).answered(bucket, latencyNanos);
        if (!encrypted) {
            plain.lazySet(plain.getPlain() + 1);
        }
        if (protocol == Protocol.HTTP && kind == OperationKind.READ) {
            add(Tally.HITS, error == null ? 1 : 0);
            add(Tally.MISSES, error == ErrorCode.KEY_NOT_FOUND ? 1 : 0);
        }
    }

    @SuppressWarnings("EnumOrdinal") // The positions never leave this class.
    public void add(Tally tally, long amount) {
        tallies.lazySet(tally.ordinal(), tallies.getPlain(tally.ordinal()) + amount);
    }

    @SuppressWarnings("EnumOrdinal")
    public long tally(Tally tally) {
        return tallies.get(tally.ordinal());
    }

    /** Records a request without a secret. */
    public void cameWithoutSecret() {
        anonymous.lazySet(anonymous.getPlain() + 1);
    }

    /** Returns whether a request for data was answered. Probes and administration do not count. */
    public boolean hasServedData() {
        return operations.entrySet().stream()
                .anyMatch(operation -> operation.getKey() != OperationKind.OTHER
                        && operation.getValue().nanos() > 0);
    }

    /** Returns how many requests were answered. */
    public long answered() {
        return operations.values().stream().mapToLong(OperationMetrics::count).sum();
    }

    /** How many requests came without TLS. */
    long plain() {
        return plain.get();
    }

    /** How many requests came without a secret. */
    long anonymous() {
        return anonymous.get();
    }

    /** The metrics of one protocol. */
    public ProtocolMetrics of(Protocol protocol) {
        return protocol == Protocol.HTTP ? http : redis;
    }

    OperationMetrics of(OperationKind kind) {
        OperationMetrics operation = operations.get(kind);
        if (operation == null) {
            throw new IllegalStateException("no metrics for " + kind);
        }
        return operation;
    }
}
