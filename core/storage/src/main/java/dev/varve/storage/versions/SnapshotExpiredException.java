package dev.varve.storage.versions;

import java.io.IOException;

/** A registered revision has expired: flushes and merges may have dropped what it sees. */
public final class SnapshotExpiredException extends IOException {

    private static final long serialVersionUID = 1L;

    SnapshotExpiredException(long revision, long ageSeconds) {
        super("the snapshot of revision " + revision + " is older than " + ageSeconds
                + " seconds (option snapshotAge), so its data may be gone; read again as of a newer revision");
    }
}
