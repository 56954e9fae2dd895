package dev.varve.transfer.importer;

import dev.varve.client.ConditionFailedException;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ErrorCode;
import dev.varve.transfer.Outage;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** Knows whether the server takes a deadline as a point in time. Servers of 0.6.0 do not. Thread-safe. */
final class PointsInTime {

    private final VarveClient client;
    private final Outage outage;

    /** Null until the server has told. Guarded by this. */
    private @Nullable Boolean areTaken;

    PointsInTime(VarveClient client, Outage outage) {
        this.client = client;
        this.outage = outage;
    }

    /** Returns the point in time that the write of an item has; null if it has a time to live, or neither. */
    @Nullable
    Instant of(Item item) {
        Instant expires = item.expires();
        return expires != null && areTaken(item.key(), expires) ? expires : null;
    }

    /** Asks by a write whose conditions contradict each other. */
    private synchronized boolean areTaken(byte[] key, Instant expires) {
        while (areTaken == null) {
            try {
                var _ = client.write(
                        new WriteBatch().ifAbsent(key).ifPresent(key).putUntil(key, new byte[0], expires));
                areTaken = true;
            } catch (ConditionFailedException e) {
                areTaken = true;
            } catch (RefusedException e) {
                if (e.code().equals(ErrorCode.MALFORMED_BODY.code())) {
                    areTaken = false;
                } else if (e.status() < 500) {
                    return false; // The write of this key will be refused too.
                } else {
                    outage.pauseOrThrow(e);
                }
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
        return areTaken;
    }
}
