package dev.varve.replication.messages;

import dev.varve.storage.files.Founding;
import java.util.random.RandomGenerator;

/** The numbers of our own messages between nodes, which never change, and conversions of the names in them. */
public final class MessageIds {

    /** Forwards a command to the leader. */
    public static final int FORWARD = 64;
    /** Asks a node for its status. */
    public static final int STATUS = 65;
    /** Asks to join the cluster as a member. */
    public static final int JOIN = 66;
    /** Asks the leader to change the members. */
    public static final int CHANGE = 67;
    /**
     * Tells a node that belongs to no cluster whether the sender wants to found one. Returns the node that it lets do
     * so.
     */
    public static final int FOUND = 68;
    /** Asks the leader to raise the level of the cluster. */
    public static final int LEVEL = 69;
    /** Tells a member that another process uses the name of its node. */
    public static final int NAMESAKE = 70;
    /** Asks the leader to change a user. */
    public static final int USERS = 71;
    /** Asks the leader for its last checkpoint. */
    public static final int CHECKPOINT = 72;
    /** Asks for a piece of a checkpoint file. */
    public static final int PIECE = 73;
    /** Reports that a checkpoint was fetched completely. */
    public static final int FETCHED = 74;
    /** Asks a node whether it has applied a revision, after a short wait. */
    public static final int APPLIED = 75;

    /** Asks a node to keep a revision readable for the sender. */
    public static final int SNAPSHOT = 80;
    /** Asks for the rows of a range as of such a revision. */
    public static final int ROWS = 81;
    /** Asks for the digest of a range as of such a revision. */
    public static final int DIGEST = 82;
    /** Releases such a revision. */
    public static final int RELEASE = 83;
    /** Asks a node for the key behind a cursor that it has given. */
    public static final int CURSOR = 84;
    /** Asks a node when some secrets were last used there. */
    public static final int SECRET_USES = 85;

    /** Asks the leader to log up to which time deadlines have passed. */
    public static final int TIME = 86;

    /** Asks a node about its clients. */
    public static final int QUESTION = 87;

    /** Asks the leader whether forwarded commands advance. */
    public static final int PROGRESS = 88;

    /** Asks a node for the status of all its replicas of shards. */
    public static final int SHARD_STATUS = 89;

    /** Asks the leader of a shard to write the revision of the users. */
    public static final int SHARD_USERS = 90;

    /** A request about locks or outcomes, for the leader of a shard. */
    public static final int SHARD_CALL = 91;

    /** Asks a replica of a shard for its leader. */
    public static final int SHARD_LEADER = 92;

    /** Asks the root's leader to enable shards, to split or move one, or to keep a prefix. */
    public static final int SHARD_JOB = 95;

    /** Asks a node for the reports of all its replicas. */
    public static final int SHARD_REPORT = 96;

    /** Asks a node for one step of a job. */
    public static final int SHARD_ORDER = 97;

    /** Asks a node about its replica of a group that is to be recovered. */
    public static final int SHARD_RECOVERY = 98;

    /** Asks a replica of a shard for a read. */
    public static final int SHARD_READ = 100;

    /** Asks for entries of a snapshot that such a read has opened. */
    public static final int SHARD_PAGE = 101;

    /** Renews or ends the lease of such a snapshot. */
    public static final int SHARD_LEASE = 102;

    /** Asks a replica for the records of its log that follow a place. */
    public static final int FEED_PAGE = 105;

    /** Asks a replica for its revision, once that has passed another one. */
    public static final int FEED_REVISION = 106;

    /** Asks a replica what blocked commands find in their keys. */
    public static final int FEED_LOOK = 107;

    /** Asks a replica of a shard to compare its group. */
    public static final int SHARD_COMPARE = 108;

    /** Asks the leader of a shard to confirm that a cancelled split was not written. */
    public static final int SHARD_UNSPLIT = 109;

    /** Like {@link #SHARD_USERS}, and asks whether the child of a split will inherit that revision. */
    public static final int SHARD_CHILD_USERS = 110;

    /** Asks the leader of a shard for the scan of {@link #SHARD_CALL}, after a check of the sender's users. */
    public static final int SHARD_SCAN = 111;

    /** Asks a replica of a merge's source for a page. */
    public static final int MERGE_PAGE = 112;

    /** Asks a node for the descriptors that it knows of a shard and its relatives. */
    public static final int SHARD_DESCRIPTORS = 113;

    /** Asks a node for its restored store of a shard that has lost all replicas. */
    public static final int SHARD_STAGED = 114;

    /** Orders a node to make the new replica of such a shard. */
    public static final int SHARD_REBIRTH = 115;

    /** Asks a node for the requests of its clients, by shard. */
    public static final int SHARD_LOAD = 116;

    /** Asks the leader of a shard for the size of a range of its keys. */
    public static final int SHARD_RANGE_SIZE = 117;

    /** Asks a node for the largest value that it can replicate. */
    public static final int VALUE_CAPACITY = 118;

    /** Asks the leader of the root to raise the cluster's limit for values. */
    public static final int VALUE_LIMIT = 119;

    /** Asks a node for the turn to forward a large command, or ends that turn. */
    public static final int FORWARD_TURN = 120;

    /** Asks a node to save a copy of its replica before a recovery, or whether that copy fits. */
    public static final int SHARD_SAVE = 121;

    /** Orders a node to make the replica of a shard from another replica that has its keys. */
    public static final int SHARD_SALVAGE = 122;

    /** Reads a slice of a chunked string as of a past revision, for a watch. */
    public static final int FEED_STRING = 123;

    /** Makes a replica keep such revisions for a watch that is behind. */
    public static final int FEED_HOLD = 124;

    /** Exchanges the clocks from which the revisions of shards are taken. */
    public static final int CLOCK = 125;

    /** The highest number that a node answers, which it reports in its status. */
    public static final int NEWEST = CLOCK;

    private MessageIds() {}

    /** Returns whether nodes of 0.6.0 answer a message. It may then be sent whatever {@link #NEWEST} a node reports. */
    public static boolean isKnownToAll(int message) {
        return message <= FEED_HOLD;
    }

    /** Returns whether a message for shard 0 travels on the root's connection. Later ones address the node itself. */
    public static boolean belongsToRoot(int message) {
        return message < SHARD_STATUS;
    }

    /**
     * Returns the name of the cluster whose stores have this incarnation. It starts with a letter because JRaft
     * requires one.
     */
    public static String cluster(long incarnation) {
        return "c" + Long.toHexString(incarnation);
    }

    /** Returns the incarnation of a cluster's stores. */
    public static long incarnation(String cluster) {
        return Long.parseUnsignedLong(cluster, 1, cluster.length(), 16);
    }

    /** Draws the id of a new member of a node. */
    public static String newMember(String node, RandomGenerator random) {
        return new Founding(node, 0, false).memberId(random.nextInt());
    }

    /** Returns the node name of a member. */
    public static String node(String memberId) {
        int end = memberId.indexOf(Founding.SEPARATOR);
        return end < 0 ? memberId : memberId.substring(0, end);
    }
}
