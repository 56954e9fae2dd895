package dev.varve.storage.engine;

import dev.varve.storage.files.Founder;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.LogOwner;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.files.UnusableDirectoryException;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.manifest.ReplayStart;
import dev.varve.storage.versions.Applied;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.EntryHead;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Opens the state of a store: checks whose store a directory holds, and replays its log behind the checkpoint. */
public final class StateOpening {

    private StateOpening() {}

    /**
     * Opens the store in a directory, or creates one.
     *
     * @throws dev.varve.storage.io.FileSystem.LockedException if it is open already
     * @throws dev.varve.storage.format.CorruptionException if a file that is needed for opening is damaged
     * @throws dev.varve.storage.format.UnsupportedVersionException if a newer version wrote it
     */
    public static StateMachine standalone(
            Environment environment, Path path, StateOptions options, StateListener listener, NodeResources resources)
            throws IOException {
        StateMachine state =
                open(StoreDirectory.open(environment, path, null), options, LogOwner.STORE, listener, resources);
        state.log().clock().lead();
        ClusterTime.jump(state, state.clockLag().targetMicros());
        state.clockLag().observe(state.log().clock().micros()); // The first write of a new store raises its level.
        return state;
    }

    /**
     * Opens the store of a member of a Raft group, or creates one as the founder says. If the directory holds the store
     * of a single node, and the founder allows it, that store becomes the first member's.
     *
     * @throws IOException as {@link #standalone}
     */
    public static StateMachine member(
            Environment environment,
            Path path,
            StateOptions options,
            Founder founder,
            StateListener listener,
            NodeResources resources)
            throws IOException {
        StoreDirectory directory = StoreDirectory.open(environment, path, founder);
        boolean grown = !isMember(directory);
        if (grown) {
            FirstMember.found(directory, options, founder, listener);
            directory = StoreDirectory.open(environment, path, founder);
        }
        if (foundsAgain(directory, founder, grown)) {
            FoundingAgain.finish(directory, options, listener);
            directory = StoreDirectory.open(environment, path, founder);
        }
        for (NewEpoch next; (next = NewEpoch.announcedIn(directory)) != null; ) {
            try (StateMachine member = open(directory, options, LogOwner.GROUP, listener, resources)) {
                next.enter(directory, member);
            }
            directory = StoreDirectory.open(environment, path, founder);
        }
        return open(directory, options, LogOwner.GROUP, listener, resources);
    }

    private static boolean foundsAgain(StoreDirectory directory, Founder founder, boolean grown) throws IOException {
        try {
            return FoundingAgain.begin(directory, founder, grown);
        } catch (IOException | RuntimeException | Error e) {
            directory.close();
            throw e;
        }
    }

    private static boolean isMember(StoreDirectory directory) {
        return directory.manifest().state().identity().nodeId().indexOf(Founding.SEPARATOR) >= 0;
    }

    /** Opens a store with resources of its own. Closes the directory if this fails. */
    static StateMachine open(StoreDirectory directory, StateOptions options, LogOwner owner, StateListener listener)
            throws IOException {
        return open(directory, options, owner, listener, null);
    }

    private static StateMachine open(
            StoreDirectory directory,
            StateOptions options,
            LogOwner owner,
            StateListener listener,
            @Nullable NodeResources shared)
            throws IOException {
        NodeResources.Seat seat = null;
        try {
            if (owner == LogOwner.STORE && directory.manifest().state().isSharded()) {
                throw new UnusableDirectoryException(
                        "it belongs to a cluster with shards, has only a part of the keys, and cannot be opened alone."
                                + " Start the node on its own --data, with --node-id, --raft and --peers");
            }
            if (owner == LogOwner.STORE && isMember(directory)) {
                String node = directory.manifest().state().identity().nodeId();
                throw new UnusableDirectoryException(
                        "it is the store of node '" + node.substring(0, node.indexOf(Founding.SEPARATOR))
                                + "' of a cluster, and cannot be opened alone, because only the other nodes know which"
                                + " writes are committed. Start the server with --node-id, --raft and --peers");
            }
            seat = (shared != null ? shared : new NodeResources(directory.environment(), directory.path(), options))
                    .join(directory.path());
            return new StateMachine(directory, options, owner, listener, seat);
        } catch (IOException | RuntimeException | Error e) {
            if (seat != null) {
                seat.leave();
            }
            directory.close();
            throw e;
        }
    }

    /** What the tables hold, from which the replay starts. */
    static Applied start(@Nullable ReplayStart checkpoint) {
        return checkpoint == null
                ? new Applied(0, 0, 0, 0, 0, new byte[0], 0, 0)
                : new Applied(
                        checkpoint.appliedIndex(),
                        checkpoint.appliedTerm(),
                        checkpoint.revision(),
                        checkpoint.timeMicros(),
                        0,
                        checkpoint.configuration(),
                        checkpoint.configurationIndex(),
                        checkpoint.settledRevision());
    }

    /** Applies the entries of a log as they are read. The group replays the log of its member itself. */
    static Log.Replay replay(LogOwner owner, Applier applier, SegmentSet segments, UserChanges users) {
        return owner == LogOwner.GROUP
                ? (header, position, payload) -> users.read(header, payload)
                : (header, position, payload) -> applier.apply(
                        head(header),
                        position,
                        payload,
                        segments.get(LogPosition.segmentNumber(position)).id());
    }

    private static EntryHead head(RecordHeader header) {
        return new EntryHead(header.type(), header.index(), header.term(), header.timeMicros(), header.firstRevision());
    }

    /** The first entry of the log of a single node. It makes the node a Raft group of one, which can grow later. */
    static LogEntry firstEntry(String node, long timeMicros) {
        return new LogEntry(
                RecordType.CONFIGURATION,
                1,
                1,
                timeMicros,
                1,
                RaftConfiguration.alone(node).toFrame().payload());
    }
}
