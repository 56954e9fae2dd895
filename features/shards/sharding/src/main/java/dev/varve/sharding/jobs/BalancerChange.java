package dev.varve.sharding.jobs;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sharding.catalogue.Catalogue.Balancing;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** A change of some {@linkplain Balancing settings} of the balancer. Those that are null stay as they are. */
public record BalancerChange(
        @Nullable Boolean paused,
        @Nullable Long maxShardBytes,
        @Nullable Duration replaceAfter,
        @Nullable Duration rest) {

    static final BalancerChange NONE = new BalancerChange(null, null, null, null);

    private static final long SHARD_BYTES_MIN = 1 << 20;
    private static final long SHARD_BYTES_MAX = 1L << 50;
    private static final Duration WAIT_MIN = Duration.ofSeconds(1);
    private static final Duration WAIT_MAX = Duration.ofDays(365);

    /** Returns the change that pauses the balancer, or resumes it. */
    public static BalancerChange pausing(boolean paused) {
        return new BalancerChange(paused, null, null, null);
    }

    /** Throws unless it changes something, and all values are within their bounds. */
    void check() {
        if (equals(NONE)) {
            throw RequestCheck.invalid("the request names no setting of the balancer", "Name at least one");
        } else if (maxShardBytes != null && (maxShardBytes < SHARD_BYTES_MIN || maxShardBytes > SHARD_BYTES_MAX)) {
            throw RequestCheck.invalid(
                    "the largest size of a shard cannot be " + maxShardBytes + " bytes", "Choose 1 MiB to 1 PiB");
        }
        check("the wait before a replacement", replaceAfter);
        check("the rest after a move", rest);
    }

    private static void check(String what, @Nullable Duration wait) {
        if (wait != null && (wait.compareTo(WAIT_MIN) < 0 || wait.compareTo(WAIT_MAX) > 0)) {
            throw RequestCheck.invalid(
                    what + " cannot be " + wait.toSeconds() + " seconds", "Choose 1 second to 365 days");
        }
    }

    /** Writes a change that has passed its check. Each 0 stands for a setting that stays. */
    BodyWriter write(BodyWriter out) {
        return out.u8(paused == null ? 0 : paused ? 2 : 1)
                .i64(maxShardBytes == null ? 0 : maxShardBytes)
                .i64(replaceAfter == null ? 0 : replaceAfter.toMillis())
                .i64(rest == null ? 0 : rest.toMillis());
    }

    static BalancerChange read(BodyReader in) {
        int state = in.u8();
        long bytes = in.i64();
        return new BalancerChange(
                state == 0 ? null : state == 2, bytes == 0 ? null : bytes, duration(in.i64()), duration(in.i64()));
    }

    private static @Nullable Duration duration(long millis) {
        return millis == 0 ? null : Duration.ofMillis(millis);
    }

    Balancing appliedTo(Balancing old) {
        return new Balancing(
                Objects.requireNonNullElse(paused, old.paused()),
                Objects.requireNonNullElse(maxShardBytes, old.maxShardBytes()),
                Objects.requireNonNullElse(replaceAfter, old.replaceAfter()),
                Objects.requireNonNullElse(rest, old.rest()));
    }
}
