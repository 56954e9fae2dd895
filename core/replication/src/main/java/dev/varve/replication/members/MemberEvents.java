package dev.varve.replication.members;

import dev.varve.replication.members.NodeObserver.MemberEvent;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Reports each change of the members when the leader has made it. That can be long after its request, so the class
 * remembers the user who asked. A later leader does not know that user. Thread-safe.
 */
public final class MemberEvents {

    private final NodeObserver observer;

    /** The user who has asked for a change that is not made yet, by the name of the node. */
    private final Map<String, String> users = new ConcurrentHashMap<>();

    public MemberEvents(NodeObserver observer) {
        this.observer = observer;
    }

    /** Notes who has asked for the next change of a node; null if no such change is pending. */
    public void requested(String node, @Nullable String user) {
        var _ = user == null ? users.remove(node) : users.put(node, user);
    }

    /** Reports a change that is committed. */
    public void made(MemberEvent event, String node) {
        observer.memberChanged(event, node, users.remove(node));
    }
}
