package dev.varve.server;

import dev.varve.replication.node.ServedStore;
import dev.varve.server.net.EventLoops;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether a node of a cluster, with the default limit for keys, may store keys above 4 KiB. Versions before
 * 0.6.0 replicate such keys, but by default refuse to serve or delete them. So each member must have reported a later
 * version. An empty file remembers that, so that a member which is away after a restart does not hold the keys back.
 * Thread-safe.
 */
final class LongKeys {

    private static final Logger logger = LoggerFactory.getLogger(LongKeys.class);

    private static final Pattern OLD_VERSION = Pattern.compile("0\\.[0-5]\\..*");
    private static final long REFUSING_LOOK_MILLIS = 100;
    private static final long ALLOWING_LOOK_MILLIS = 2000;

    private final FileSystem files;
    private final Path mark;

    private volatile @Nullable String refusal;

    LongKeys(FileSystem files, Path data) {
        this.files = files;
        this.mark = data.resolve(FileName.LONG_KEYS);
        this.refusal = isMarked() ? null : "until this node knows the versions of all members. Try again";
    }

    /** Returns why long keys are refused, as the end of a sentence about the limit; null if they are allowed. */
    @Nullable
    String refusal() {
        return refusal;
    }

    /** Returns whether a member has reported a version before 0.6.0. */
    static boolean hasOldMember(ServedStore served) {
        return served.memberVersions().values().stream().anyMatch(OLD_VERSION.asMatchPredicate());
    }

    /** Follows the versions of the members until the ports are closed. */
    void follow(ServedStore served, EventLoops loops, Executor disk) {
        try {
            if (!served.isCatchingUp()) { // Otherwise the node may know only the members of an earlier time.
                decide(served.memberVersions(), disk);
            }
        } catch (StoreException e) {
            logger.debug("The store is being replaced", e);
        }
        loops.later(() -> follow(served, loops, disk), refusal == null ? ALLOWING_LOOK_MILLIS : REFUSING_LOOK_MILLIS);
    }

    /**
     * Called by one thread at a time.
     *
     * @param versions see {@link ServedStore#memberVersions}
     * @param disk runs what may wait for the disk
     */
    void decide(Map<String, String> versions, Executor disk) {
        boolean wasAllowed = refusal == null;
        String reason = versions.isEmpty() ? refusal : null;
        for (Map.Entry<String, String> member : versions.entrySet()) {
            if (OLD_VERSION.matcher(member.getValue()).matches()) {
                reason = "while node '" + member.getKey() + "' runs version " + member.getValue()
                        + ". Upgrade all nodes, or give each the same --max-key-bytes";
                break;
            } else if (member.getValue().isEmpty() && !wasAllowed) {
                reason = "until node '" + member.getKey()
                        + "' has reported its version. Start or remove it, or give each node the same --max-key-bytes";
            }
        }
        refusal = reason;
        if (wasAllowed != (reason == null)) {
            disk.execute(this::updateMark);
        }
    }

    private boolean isMarked() {
        try {
            return files.exists(mark);
        } catch (IOException e) {
            return false; // The members are asked then.
        }
    }

    /** The file is not synced. Without it, a start only waits for the reports of all members. */
    private synchronized void updateMark() {
        try {
            if (refusal == null && !files.exists(mark)) {
                files.create(mark).close();
            } else if (refusal != null && files.exists(mark)) {
                files.delete(mark);
            }
        } catch (IOException e) {
            logger.warn("Cannot update {}, which says whether the cluster takes long keys: {}", mark, e.toString());
        }
    }
}
