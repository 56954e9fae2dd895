package dev.varve.testkit.history;

import java.util.Objects;

/**
 * An operation as its client observed it.
 *
 * @param client the client, which makes one call at a time
 * @param beginNanos a time before anything was sent
 * @param endNanos a time after the complete response arrived, or when the client gave up
 * @param revision the revision in the response, or 0 if it had none
 */
public record Call(int client, Operation operation, Outcome outcome, long beginNanos, long endNanos, long revision) {

    public Call {
        if (endNanos < beginNanos) {
            throw new IllegalArgumentException("a call that ended " + (beginNanos - endNanos) + " ns before it began");
        }
        int expected = operation.kind().finds() && outcome.kind() == Outcome.Kind.DONE
                ? operation.keys().size()
                : 0;
        if (outcome.found().size() != expected) {
            throw new IllegalArgumentException(operation + " found " + outcome.found());
        }
        if (outcome.kind() == Outcome.Kind.MISSED && !operation.kind().conditional()) {
            throw new IllegalArgumentException(operation + " has no condition to miss");
        }
    }

    /**
     * Returns the end of a key by its deadline, which the store brings about by itself. It may happen from the deadline
     * on, and need not.
     *
     * @param put the put that gave the key a deadline, or may have done so
     * @param lifetimeNanos the time to live
     */
    public static Call expiry(Call put, long lifetimeNanos) {
        String value = Objects.requireNonNull(put.operation().value());
        long deadline = put.beginNanos() + lifetimeNanos;
        return new Call(
                put.client(),
                Operation.expire(put.operation().keys().getFirst(), value),
                Outcome.unknown(),
                deadline,
                deadline,
                0);
    }

    /** Returns whether the outcome is unknown: the operation may take effect at any time after its start, or never. */
    boolean open() {
        return outcome.kind() == Outcome.Kind.UNKNOWN && !operation.kind().reads();
    }

    /** Returns whether the call says nothing about the store: it was refused, or it is a read without a response. */
    boolean silent() {
        return outcome.kind() == Outcome.Kind.REFUSED
                || (outcome.kind() == Outcome.Kind.UNKNOWN && operation.kind().reads());
    }

    /** Formats the call as one line for people. */
    @Override
    public String toString() {
        StringBuilder line = new StringBuilder("[%,d .. %s us] client %d: %s %s"
                .formatted(
                        beginNanos / 1000,
                        outcome.kind() == Outcome.Kind.UNKNOWN ? "open" : "%,d".formatted(endNanos / 1000),
                        client,
                        operation.kind(),
                        operation.keys()));
        if (operation.value() != null) {
            line.append(" = ").append(operation.value());
        }
        if (operation.expected() != null) {
            line.append(" in place of ").append(operation.expected());
        }
        line.append(" -> ").append(outcome.found().isEmpty() ? outcome.kind() : outcome.found());
        return revision == 0 ? line.toString() : line + " at revision " + revision;
    }
}
