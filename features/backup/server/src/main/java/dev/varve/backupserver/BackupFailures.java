package dev.varve.backupserver;

import dev.varve.service.ServiceException;
import dev.varve.service.ServiceException.Kind;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.IoErrors;
import java.io.IOException;

/** Turns errors of the store into failures of requests. */
final class BackupFailures {

    private BackupFailures() {}

    /** @param what a clause such as "cannot read the log" */
    static ServiceException of(String what, IOException error) {
        if (error instanceof HeldFiles.EndedException) {
            return new ServiceException(Kind.HOLD_ENDED, IoErrors.describe(error));
        }
        Kind kind = error instanceof CorruptionException
                ? Kind.CORRUPTION
                : IoErrors.isDiskFull(error) ? Kind.DISK_FULL : Kind.READ_FAILED;
        return new ServiceException(kind, what + ": " + IoErrors.describe(error));
    }

    /**
     * Refuses a request that names no group, if the store has no longer all keys. The root deletes them after its
     * split, and an archive of that would restore an empty store. The manifest names the split before it is applied, so
     * a check after the checkpoint or the end of the log was taken is safe.
     */
    static void requireUnsharded(StateMachine state) {
        if (state.isSharded()) {
            throw sharded();
        }
    }

    static ServiceException sharded() {
        return new ServiceException(Kind.SHARDED, "the cluster has shards, and the request names none of them");
    }
}
