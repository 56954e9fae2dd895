package dev.varve.storage.engine;

import dev.varve.storage.files.Founding;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.ManifestEdit;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Turns a replica whose group has lost its majority into the only voter of a higher {@linkplain Epochs epoch}, in place
 * and with its whole log. Unlike {@link FoundingAgain} it keeps the incarnation, which all groups of a cluster share.
 *
 * <ol>
 *   <li>An empty file {@code recovering-EPOCH-OLD-NEW} announces the epoch, and the numbers of two members. Each
 *       opening of the store that finds it takes the other steps.
 *   <li>One edit of the manifest makes the store that of the new member. Raft addresses each message to a member, so
 *       the old group can no longer reach it, and never learns its terms.
 *   <li>The vote gets the first term of the epoch.
 *   <li>The log gets an entry of that term which makes the member the only voter.
 *   <li>The file is renamed to {@code recovered-EPOCH-OLD-NEW}, and stays. The log may have a split that is not applied
 *       yet, and its child knows only the {@linkplain #memberIn old member}.
 * </ol>
 *
 * <p>A step that was taken is skipped, so the file does no harm if it returns later.
 */
public final class NewEpoch {

    private static final Logger logger = LoggerFactory.getLogger(NewEpoch.class);
    private static final String PREFIX = "recovering-";
    private static final String DONE_PREFIX = "recovered-";
    private static final String NUMBERS = "([0-9]{1,9})-([0-9]{1,10})-([0-9]{1,10})";
    private static final Pattern NAME = Pattern.compile(PREFIX + NUMBERS);
    private static final Pattern DONE_NAME = Pattern.compile(DONE_PREFIX + NUMBERS);

    /** The number of a member that no store has, since all drawn ones are odd. */
    private static final int NOBODY = 2;

    private final String file;
    private final int epoch;
    private final String oldNumber;
    private final String newNumber;

    private NewEpoch(Matcher name) {
        this.file = name.group();
        this.epoch = Integer.parseInt(name.group(1));
        this.oldNumber = name.group(2);
        this.newNumber = name.group(3);
    }

    /**
     * Takes the first step, durably. The store may be open meanwhile. May be repeated.
     *
     * @param oldMember the id that the store has now
     * @param newMember an id of the same node that no member has had
     */
    public static void announce(FileSystem files, Path directory, int epoch, String oldMember, String newMember)
            throws IOException {
        String name = PREFIX + epoch + "-" + number(oldMember) + "-" + number(newMember);
        if (!NAME.matcher(name).matches() || !node(oldMember).equals(node(newMember))) {
            throw new IllegalArgumentException(oldMember + " cannot become " + newMember + " in epoch " + epoch);
        }
        if (!files.exists(directory.resolve(name))) {
            try (StoreFile note = files.create(directory.resolve(name))) {
                note.sync();
            }
        }
        files.syncDirectory(directory);
    }

    private static String node(String member) {
        return member.substring(0, member.indexOf(Founding.SEPARATOR) + 1);
    }

    private static String number(String member) {
        return member.substring(member.indexOf(Founding.SEPARATOR) + 1);
    }

    /** Returns an epoch that is announced in a directory, or null. */
    static @Nullable NewEpoch announcedIn(StoreDirectory directory) {
        return find(directory, NAME).stream().findFirst().orElse(null);
    }

    /** Returns the id that the store of a directory had as a member in a term. */
    static String memberIn(long term, StoreDirectory directory) {
        String member = directory.manifest().state().identity().nodeId();
        for (NewEpoch entered : find(directory, DONE_NAME).reversed()) {
            if (entered.epoch > Epochs.of(term) && entered.newNumber.equals(number(member))) {
                member = node(member) + entered.oldNumber;
            }
        }
        return member;
    }

    private static List<NewEpoch> find(StoreDirectory directory, Pattern name) {
        return directory.namesAtOpening().stream()
                .map(name::matcher)
                .filter(Matcher::matches)
                .map(NewEpoch::new)
                .sorted(Comparator.<NewEpoch>comparingInt(each -> each.epoch).thenComparing(each -> each.file))
                .toList();
    }

    /** Takes the other steps, in a store that does not run. If it is another member by now, it stays as it is. */
    void enter(StoreDirectory directory, StateMachine state) throws IOException {
        FileSystem files = directory.environment().files();
        ManifestEdit.Identity before = directory.manifest().state().identity();
        String member = node(before.nodeId()) + newNumber;
        if (number(before.nodeId()).equals(oldNumber) || before.nodeId().equals(member)) {
            // The vote is opened first: a store without one is rebuilt, and must not take the new name before.
            try (VoteFile vote = VoteFile.open(
                    files, directory.path(), directory.manifest().state().voteStoreId())) {
                if (!before.nodeId().equals(member)) {
                    directory
                            .manifest()
                            .append(List.of(new ManifestEdit.Identity(
                                    before.incarnation(), before.origin(), before.createdMicros(), member)));
                }
                if (vote.epoch() < epoch) {
                    vote.save(Epochs.firstTerm(epoch), member);
                }
            }
            appendMembers(state, member);
            files.rename(directory.path().resolve(file), directory.path().resolve(file.replace(PREFIX, DONE_PREFIX)));
        } else {
            files.delete(directory.path().resolve(file));
        }
        files.syncDirectory(directory.path());
    }

    private void appendMembers(StateMachine state, String member) throws IOException {
        Log log = state.log();
        LogState end = log.state();
        if (Epochs.of(Math.max(end.lastTerm(), state.lastCheckpoint().appliedTerm())) >= epoch) {
            return;
        }
        List<String> learners = state.shard() == 0 ? placeholders(lastMembers(state), member) : List.of();
        log.append(List.of(new LogEntry(
                RecordType.CONFIGURATION,
                end.lastIndex() + 1,
                Epochs.firstTerm(epoch),
                end.timeMicros(),
                end.nextRevision(),
                new RaftConfiguration(List.of(member), List.of(), learners, List.of())
                        .toFrame()
                        .payload())));
        logger.warn(
                "{} is now the only voter of {}, in epoch {}. It keeps all {} entries of its log, even those that were"
                        + " not committed",
                member,
                state.shard() == 0 ? "the root" : "shard " + state.shard(),
                epoch,
                end.lastIndex());
    }

    /** The other nodes stay in the cluster, as learners that have lost their disks. */
    private static List<String> placeholders(RaftConfiguration old, String member) {
        return Stream.of(old.voters(), old.oldVoters(), old.learners(), old.oldLearners())
                .flatMap(List::stream)
                .map(NewEpoch::node)
                .filter(node -> !node.isEmpty() && !node.equals(node(member)))
                .distinct()
                .map(node -> node + NOBODY)
                .toList();
    }

    private static RaftConfiguration lastMembers(StateMachine state) throws IOException {
        for (long index = state.log().lastIndex(); index > state.appliedIndex(); index--) {
            LogEntry entry = state.log().entry(index);
            if (entry != null && entry.type() == RecordType.CONFIGURATION) {
                return RaftConfiguration.fromFrame(entry.payload());
            }
        }
        return RaftConfiguration.fromFrame(
                ByteBuffer.wrap(state.lastCheckpoint().configuration()).order(ByteOrder.LITTLE_ENDIAN));
    }
}
