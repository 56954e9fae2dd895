package dev.varve.storage.engine;

import dev.varve.storage.files.Founder;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import java.io.IOException;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns the store of a single node into that of the first member of a Raft group, in place and with all data. The log
 * is a Raft log already, and everything in it is committed.
 *
 * <p>The log gets an entry that names the members, and the member a vote. Then one edit of the manifest names the
 * member. Until this edit is on the device the store belongs to a single node, and all steps can be repeated.
 */
final class FirstMember {

    private static final Logger logger = LoggerFactory.getLogger(FirstMember.class);

    private FirstMember() {}

    /**
     * Turns the store into that of a member, and closes it.
     *
     * @param directory holds the store of a single node; closed in any case
     * @param founder decides whether this is allowed
     */
    static void found(StoreDirectory directory, StateOptions options, Founder founder, StateListener listener)
            throws IOException {
        Founding founding;
        try {
            founding = founder.grow();
        } catch (IOException | RuntimeException | Error e) {
            directory.close();
            throw e;
        }
        Manifest manifest = directory.manifest();
        ManifestEdit.Identity before = manifest.state().identity();
        String member = founding.memberId(before.origin());
        try (StateMachine alone = StateOpening.open(directory, options, LogOwner.STORE, listener)) {
            appendMembers(alone, member);
            try (VoteFile vote = VoteFile.open(
                    directory.environment().files(),
                    directory.path(),
                    manifest.state().storeId())) {
                vote.save(Math.max(vote.term(), alone.appliedTerm()), member);
            }
            manifest.append(List.of(
                    new ManifestEdit.Identity(before.incarnation(), before.origin(), before.createdMicros(), member)));
            logger.info(
                    "the store of the single node '{}', with all of its {} revisions, is that of {} from now on",
                    before.nodeId(),
                    alone.visibleRevision(),
                    member);
        }
    }

    /** Until this entry is applied, the log names the single node as the only member. */
    private static void appendMembers(StateMachine alone, String member) throws IOException {
        Log log = alone.log();
        LogEntry members = new LogEntry(
                RecordType.CONFIGURATION,
                log.lastIndex() + 1,
                Math.max(1, alone.appliedTerm()),
                log.clock().micros(),
                log.state().nextRevision(),
                RaftConfiguration.alone(member).toFrame().payload());
        alone.apply(members, log.append(List.of(members))[0]);
    }
}
