package dev.varve.replication.members;

import dev.varve.replication.messages.MessageIds;
import dev.varve.storage.format.RaftConfiguration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The members of the cluster according to the newest configuration in this node's log. A node has a name, and its
 * member has an id: a node that returns with an empty directory is a new member. Thread-safe.
 */
public final class KnownMembers {

    static final RaftConfiguration NONE = new RaftConfiguration(List.of(), List.of(), List.of(), List.of());

    private final String member;
    private volatile RaftConfiguration members = NONE;

    /** @param member the id of this node as a member */
    public KnownMembers(String member) {
        this.member = member;
    }

    /** The id of this node as a member. */
    String self() {
        return member;
    }

    public void set(RaftConfiguration now) {
        members = now;
    }

    public RaftConfiguration members() {
        return members;
    }

    /** Returns whether this node is a member. */
    public boolean isMember() {
        return isMember(member);
    }

    /** Returns whether this node stays a member even if the current change fails, as it may with its leader. */
    public boolean isSettled() {
        RaftConfiguration now = members;
        return isMember()
                && (now.oldVoters().isEmpty()
                        || now.oldVoters().contains(member)
                        || now.oldLearners().contains(member));
    }

    /** Returns whether an id is that of a member, voting or not. */
    public boolean isMember(String id) {
        return members.voters().contains(id) || members.learners().contains(id);
    }

    /** Returns whether a node has a member, voting or not. */
    boolean hasMember(String node) {
        return member(members, node) != null;
    }

    /** Returns the member of a node, voting or not; null if it has none. */
    public static @Nullable String member(RaftConfiguration members, String node) {
        String voter = member(members.voters(), node);
        return voter != null ? voter : member(members.learners(), node);
    }

    /** Returns the member of a node among the given ids, or null. */
    public static @Nullable String member(List<String> ids, String node) {
        return ids.stream()
                .filter(each -> MessageIds.node(each).equals(node))
                .findFirst()
                .orElse(null);
    }
}
