package dev.varve.storage;

import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.LogCompactedException;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.files.UnusableDirectoryException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.DirectoryLostException;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.LogFailedException;
import dev.varve.storage.log.NoMemoryException;
import dev.varve.storage.log.OutcomeUnknownException;
import dev.varve.storage.versions.SnapshotExpiredException;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Turns the errors of the engine into those that a caller of the store sees. */
final class StoreFailures {

    private StoreFailures() {}

    /** An error with the kind that its cause stands for; {@link Kind#IO} if it stands for none. */
    static StoreException failure(String what, IOException e) {
        if (e instanceof LogCompactedException compacted) {
            return new CompactedException(IoErrors.describe(e), compacted.oldest(), e);
        }
        Kind kind = switch (e) {
            case CorruptionException ignored -> Kind.CORRUPTION;
            case UnsupportedVersionException ignored -> Kind.UNSUPPORTED_VERSION;
            case SnapshotExpiredException ignored -> Kind.SNAPSHOT_EXPIRED;
            default -> Kind.IO;
        };
        return new StoreException(kind, what + ": " + IoErrors.describe(e), e);
    }

    /** Why a store cannot be opened. */
    static StoreException opening(Path directory, IOException e) {
        String what = "cannot open " + directory;
        return switch (e) {
            case FileSystem.LockedException locked ->
                new StoreException(
                        Kind.LOCKED,
                        directory + " is in use: " + locked.getMessage()
                                + ". Stop the other one, or choose another directory",
                        e);
            case CorruptionException ignored -> failure(what, e);
            case UnsupportedVersionException ignored -> failure(what, e);
            default ->
                new StoreException(
                        IoErrors.isDiskFull(e) ? Kind.DISK_FULL : Kind.UNUSABLE_DIRECTORY,
                        what + ": " + IoErrors.describe(e),
                        e);
        };
    }

    /** Why no copy was made in a directory. */
    static StoreException copying(Path target, IOException e) {
        if (e instanceof FileSystem.LockedException) {
            return new StoreException(Kind.LOCKED, "a copy is being made in " + target + " already", e);
        }
        if (e instanceof UnusableDirectoryException) {
            return new StoreException(Kind.UNUSABLE_DIRECTORY, IoErrors.describe(e), e);
        }
        if (IoErrors.isDiskFull(e)) {
            return new StoreException(
                    Kind.DISK_FULL, "there is no space for a copy in " + target + ": " + IoErrors.describe(e), e);
        }
        return failure("no copy was made in " + target, e);
    }

    /** Why a write failed. */
    static StoreException writing(IOException e) {
        if (e instanceof OutcomeUnknownException) {
            return new StoreException(Kind.OUTCOME_UNKNOWN, IoErrors.describe(e), e);
        }
        if (e instanceof LogFailedException || e instanceof DirectoryLostException) {
            return logFailed(e);
        }
        if (e instanceof NoMemoryException) {
            return new StoreException(
                    Kind.OVERLOADED, "nothing was written: " + IoErrors.describe(e) + "; try again later", e);
        }
        if (IoErrors.isDiskFull(e)) {
            return diskFull(IoErrors.describe(e), e);
        }
        StoreException failure = failure("nothing was written", e);
        return failure.kind() == Kind.IO ? logBlocked(e) : failure;
    }

    static StoreException logFailed(IOException cause) {
        if ((cause instanceof LogFailedException ? cause.getCause() : cause) instanceof DirectoryLostException lost) {
            return new StoreException(
                    Kind.LOG_FAILED,
                    "nothing can be written, because " + lost.getMessage()
                            + ". Stop the program, put the directory that it should use in that place, and restart",
                    cause);
        }
        return new StoreException(
                Kind.LOG_FAILED,
                "the disk failed while the log was written, so that nothing can be written until the store is opened"
                        + " again: "
                        + IoErrors.describe(cause) + ". Check the disk, then restart",
                cause);
    }

    /** Memtables cannot be flushed. */
    static StoreException flushesBlocked(IOException cause) {
        return new StoreException(
                Kind.BLOCKED,
                "tables cannot be written, so that nothing more can be taken: " + IoErrors.describe(cause)
                        + ". Writing resumes by itself when that is mended",
                cause);
    }

    /** The log cannot get its next segment. */
    static StoreException logBlocked(IOException cause) {
        return new StoreException(
                Kind.BLOCKED,
                "the log cannot go on, nothing was written: " + IoErrors.describe(cause)
                        + ". Writing resumes by itself when that is mended",
                cause);
    }

    static StoreException diskFull(String space, @Nullable IOException cause) {
        return new StoreException(
                Kind.DISK_FULL,
                "the disk is full, nothing was written: " + space
                        + ". Reads and deletes go on; free some space, and writing resumes by itself",
                cause);
    }

    static StoreException tooManyFiles(NodeResources node, int clusterLevel) {
        return new StoreException(
                Kind.DISK_FULL,
                "the store is too large for its memory, nothing was written: keeping track of its files takes "
                        + node.metadataBytes() + " bytes of heap, and the limit is " + node.metadataLimitBytes()
                        + ". Reads and deletes go on. Restart with more memory"
                        + (clusterLevel < ClusterLevel.VERSION_0_7 ? ", or let the level rise to 10" : "")
                        + "; see docs/manual/limits.md#the-size-of-a-store");
    }
}
