package dev.varve.systemtests.steps;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.testkit.network.FaultProxy.Tap;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Names the messages of a procedure, and holds all messages at a chosen one. A name is such as "SWAP: answer to
 * configuration 1 of shard 1": the step of the job, if one runs, and the count of such messages within that step.
 * Thread-safe.
 */
final class Steps {

    /** A message that is repeated, such as a request for votes, is a step only so many times. Entries always are. */
    private static final int REPEATS_MAX = 3;

    private static final Pattern HTTP_REQUEST = Pattern.compile("([A-Z]+ /v1/[a-z]+(/[a-z]+\\b)?)(\\S*) HTTP/1");

    private final IntFunction<String> jobStep;
    private final Map<String, Integer> counts = new HashMap<>();

    /** The names of entries, which go to each follower. */
    private final Map<Message, String> entries = new HashMap<>();

    private final Set<String> seen = new LinkedHashSet<>();
    private boolean watching;
    private boolean joinsCount;
    private long lastSeenNanos;
    private String heldStep = "";
    private @Nullable Runnable atHold;

    /** @param jobStep returns the step of the job that concerns a group, or an empty text */
    Steps(IntFunction<String> jobStep) {
        this.jobStep = jobStep;
    }

    /**
     * Begins to name messages. No message passes while the action runs.
     *
     * @param withJoins whether a node has to join. Members also send such requests now and then
     */
    synchronized void watch(String step, Runnable action, boolean withJoins) {
        joinsCount = withJoins;
        watching = true;
        lastSeenNanos = System.nanoTime();
        heldStep = step;
        atHold = action;
    }

    /** Ends the watch. Runs the action now if its step has not come, and returns whether it had. */
    synchronized boolean end() {
        Runnable action = atHold;
        atHold = null;
        watching = false;
        if (action != null) {
            action.run();
        }
        return action == null;
    }

    synchronized boolean isWatching() {
        return watching;
    }

    synchronized long quietNanos() {
        return System.nanoTime() - lastSeenNanos;
    }

    synchronized List<String> seen() {
        return List.copyOf(seen);
    }

    /** Returns the tap for a connection between two nodes. */
    Tap betweenNodes() {
        Map<Long, String> calls = new HashMap<>();
        return (toTarget, frame) -> {
            synchronized (this) {
                if (!watching) {
                    return;
                }
                if (toTarget && Message.frameKind(frame) == Message.REQUEST) {
                    Message message = Message.of(frame);
                    String name =
                            message == null || (!joinsCount && message.kind().equals("join")) ? null : name(message);
                    if (name != null) {
                        calls.put(Message.call(frame), name);
                        see(name);
                    }
                } else if (!toTarget && Message.frameKind(frame) == Message.RESPONSE) {
                    seeAnswer(calls.remove(Message.call(frame)));
                }
            }
        };
    }

    /** Returns the tap for a connection of an HTTP client. */
    Tap ofHttp() {
        Queue<String> calls = new ArrayDeque<>();
        return (toTarget, piece) -> {
            synchronized (this) {
                Matcher request = HTTP_REQUEST.matcher(new String(piece, ISO_8859_1));
                if (watching && !toTarget) {
                    seeAnswer(calls.poll());
                } else if (watching && request.lookingAt()) {
                    Matcher shard = Pattern.compile("shard=(\\d+)").matcher(request.group(3));
                    int group = shard.find() ? Integer.parseInt(shard.group(1)) : 0;
                    String name = name(new Message(request.group(1), group, 0));
                    if (name != null) {
                        calls.add(name);
                        see(name);
                    }
                }
            }
        };
    }

    private @Nullable String name(Message message) {
        String known = entries.get(message);
        if (known != null) {
            return known;
        }
        String form = jobStep.apply(message.group()) + ": " + message.kind() + " %d of "
                + (message.group() == 0 ? "the root" : "shard " + message.group());
        int count = counts.merge(form, 1, Integer::sum);
        String name = form.replace("%d", Integer.toString(count));
        if (message.index() != 0) {
            entries.put(message, name);
        }
        return message.index() != 0 || count <= REPEATS_MAX ? name : null;
    }

    private void seeAnswer(@Nullable String request) {
        if (request != null) {
            see(request.replace(": ", ": answer to "));
        }
    }

    private void see(String name) {
        String step = name.startsWith(": ") ? name.substring(2) : name;
        if (seen.add(step)) {
            lastSeenNanos = System.nanoTime();
        }
        if (step.equals(heldStep)) {
            var _ = end();
        }
    }
}
