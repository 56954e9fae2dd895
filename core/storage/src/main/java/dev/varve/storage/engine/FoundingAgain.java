package dev.varve.storage.engine;

import dev.varve.storage.files.Founder;
import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.files.UnusableDirectoryException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import dev.varve.storage.manifest.ManifestEdit;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns a member of a Raft group that has lost its majority into the only member of a new group, in place and with its
 * whole log.
 *
 * <ol>
 *   <li>An empty file {@code founding-INCARNATION} announces the new group.
 *   <li>One edit of the manifest gives the store this incarnation. From then on the members of the old group refuse it.
 *   <li>The log gets an entry that makes the member the only one. Before the edit, the old group could have accepted
 *       this entry.
 *   <li>The file is renamed to {@code founded-INCARNATION}.
 * </ol>
 *
 * <p>If the process ends before the edit, the store still belongs to the old group. After the edit, the next start
 * completes the remaining steps, whatever its options are. The last file keeps later starts from repeating all steps. A
 * start without the option removes it.
 */
final class FoundingAgain {

    private static final Logger logger = LoggerFactory.getLogger(FoundingAgain.class);
    private static final String BEGUN = "founding-";
    private static final String DONE = "founded-";

    private FoundingAgain() {}

    /**
     * Does the first two steps if the founder wants them.
     *
     * @param directory holds the store of a member
     * @param grown true if this start has turned the store of a single node into that of a member
     * @return true if {@link #finish} must follow
     */
    static boolean begin(StoreDirectory directory, Founder founder, boolean grown) throws IOException {
        FileSystem files = directory.environment().files();
        Path path = directory.path();
        ManifestEdit.Identity before = directory.manifest().state().identity();
        if (files.exists(path.resolve(name(BEGUN, before.incarnation())))) {
            return true;
        }
        boolean wanted = founder.foundsAgain();
        Path note = path.resolve(name(DONE, before.incarnation()));
        boolean done = files.exists(note);
        if (wanted && !done && (grown || directory.manifest().state().replayStart() == null)) {
            // The node has just founded or joined its cluster. A restart with the same option must not take it out.
            files.create(note).close();
            files.syncDirectory(path);
            return false;
        }
        if (wanted && done) {
            logger.info(
                    "--force-new-cluster has no effect: this node was already started with it in its current cluster."
                            + " Remove the option; it works again after one start without it");
            return false;
        }
        if (wanted && (directory.manifest().state().isSharded() || files.exists(path.resolve(FileName.SHARDS)))) {
            throw new UnusableDirectoryException(
                    "--force-new-cluster cannot be used in a sharded cluster: the shards, which have the keys, would"
                            + " stay in the old one. Start the node without the option, and bring back most of the"
                            + " nodes. If they are lost for good, use 'varve shards recover'");
        }
        if (wanted) {
            founder.requireAlone(before.incarnation());
        }
        removeNotes(files, path);
        if (!wanted) {
            return false;
        }
        long incarnation = directory.environment().random().nextLong() >>> 1;
        files.create(path.resolve(name(BEGUN, incarnation))).close();
        files.syncDirectory(path);
        directory
                .manifest()
                .append(List.of(new ManifestEdit.Identity(
                        incarnation, before.origin(), before.createdMicros(), before.nodeId())));
        return true;
    }

    private static String name(String prefix, long incarnation) {
        return prefix + Long.toHexString(incarnation);
    }

    private static void removeNotes(FileSystem files, Path path) throws IOException {
        for (String name : files.list(path)) {
            if (name.startsWith(BEGUN) || name.startsWith(DONE)) {
                files.delete(path.resolve(name));
            }
        }
    }

    /**
     * Does the remaining steps.
     *
     * @param directory closed in any case
     */
    static void finish(StoreDirectory directory, StateOptions options, StateListener listener) throws IOException {
        FileSystem files = directory.environment().files();
        ManifestEdit.Identity identity = directory.manifest().state().identity();
        try (StateMachine member = StateOpening.open(directory, options, LogOwner.GROUP, listener)) {
            Log log = member.log();
            LogState end = log.state();
            long term = Math.max(end.lastTerm(), member.lastCheckpoint().appliedTerm());
            log.append(List.of(new LogEntry(
                    RecordType.CONFIGURATION,
                    end.lastIndex() + 1,
                    Math.max(1, term),
                    end.timeMicros(),
                    end.nextRevision(),
                    RaftConfiguration.alone(identity.nodeId()).toFrame().payload())));
            logger.warn(
                    "{} is now the only member of a new cluster. It keeps all {} entries of its log, even those that"
                            + " were not committed",
                    identity.nodeId(),
                    end.lastIndex());
        }
        Path path = directory.path();
        files.rename(
                path.resolve(name(BEGUN, identity.incarnation())), path.resolve(name(DONE, identity.incarnation())));
        files.syncDirectory(path);
    }
}
