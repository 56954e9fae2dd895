package dev.varve.testkit.history;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Checks that {@linkplain Transaction transactions} are strictly serializable. Each value lists its writers, so the
 * longest value of a key shows the order of its writes, and no search is needed. A transaction must follow the writers
 * that it has read, precede those that it has not, and follow all that were answered before it began. An order exists
 * exactly if these dependencies form no cycle.
 *
 * <p>A history should end with a read of all keys. A write that is lost, or is there only in part, then forms a cycle
 * with that read. The time is linear in the size of the history, apart from sorting.
 */
public final class SerializabilityChecker {

    /** A transaction, or a moment between transactions. */
    private static final class Node {
        final @Nullable String id;
        final List<Edge> before = new ArrayList<>();
        final List<Node> after = new ArrayList<>();

        /** The nodes before this one that have no place in the order yet. */
        int unplaced;

        Node(@Nullable String id) {
            this.id = id;
        }
    }

    private record Edge(Node from, String reason, String key) {}

    private final Map<String, Transaction> transactions = new LinkedHashMap<>();

    /** The writers of each key, as far as reads have shown them. */
    private final Map<String, List<String>> orders = new TreeMap<>();

    /** The transactions that have taken effect. */
    private final Map<String, Node> committed = new LinkedHashMap<>();

    private final List<Node> nodes = new ArrayList<>();
    private final List<String> violations = new ArrayList<>();

    private SerializabilityChecker() {}

    /** Returns the violations in words. There are none if the history is strictly serializable. */
    public static List<String> check(List<Transaction> history) {
        SerializabilityChecker checker = new SerializabilityChecker();
        for (Transaction each : history) {
            if (checker.transactions.put(each.id(), each) != null) {
                throw new IllegalArgumentException("two transactions have the id " + each.id());
            }
        }
        List<Transaction> done = history.stream()
                .filter(each -> each.outcome() == Outcome.Kind.DONE)
                .toList();
        done.forEach(checker::observe);
        checker.orders.forEach(checker::checkWriters);
        if (checker.violations.isEmpty()) {
            checker.addDependencies(done);
            checker.addRealTime(done);
            checker.findCycle();
        }
        return List.copyOf(checker.violations);
    }

    // ---- The order of each key ----

    private void observe(Transaction reader) {
        commit(reader.id());
        reader.reads().forEach((key, writers) -> {
            List<String> seen = new ArrayList<>(writers);
            if (reader.appends().contains(key)) {
                seen.add(reader.id());
            }
            List<String> known = orders.getOrDefault(key, List.of());
            int common = Math.min(known.size(), seen.size());
            if (!known.subList(0, common).equals(seen.subList(0, common))) {
                violations.add(key + " has two histories: " + known + ", and " + seen + " in " + reader.id());
            } else if (seen.size() > known.size()) {
                orders.put(key, seen);
            }
        });
    }

    private void checkWriters(String key, List<String> writers) {
        Set<String> seen = new HashSet<>();
        for (String id : writers) {
            Transaction writer = transactions.get(id);
            if (writer == null || !writer.appends().contains(key)) {
                violations.add(key + " has the writer " + id + ", which has not written it");
            } else if (writer.outcome() != Outcome.Kind.DONE && writer.outcome() != Outcome.Kind.UNKNOWN) {
                violations.add(key + " has the writer " + id + ", which was refused");
            } else if (!seen.add(id)) {
                violations.add(key + " has the writer " + id + " twice");
            } else {
                commit(id);
            }
        }
    }

    private void commit(String id) {
        committed.computeIfAbsent(id, this::newNode);
    }

    // ---- The graph ----

    private Node newNode(@Nullable String id) {
        Node node = new Node(id);
        nodes.add(node);
        return node;
    }

    private Node node(String id) {
        return Objects.requireNonNull(committed.get(id));
    }

    private static void link(Node from, Node to, String reason, String key) {
        if (!from.equals(to)) {
            from.after.add(to);
            to.before.add(new Edge(from, reason, key));
            to.unplaced++;
        }
    }

    private void addDependencies(List<Transaction> done) {
        Map<String, Set<String>> seen = new HashMap<>();
        orders.forEach((key, writers) -> {
            seen.put(key, new HashSet<>(writers));
            for (int i = 1; i < writers.size(); i++) {
                link(node(writers.get(i - 1)), node(writers.get(i)), "is overwritten by", key);
            }
        });
        // A writer that no read has shown follows all that was seen of its key.
        Map<String, Node> ends = new HashMap<>();
        committed.forEach((id, node) -> {
            for (String key : Objects.requireNonNull(transactions.get(id)).appends()) {
                if (!seen.getOrDefault(key, Set.of()).contains(id)) {
                    link(ends.computeIfAbsent(key, this::endOf), node, "misses", key);
                }
            }
        });
        for (Transaction reader : done) {
            reader.reads().forEach((key, writers) -> {
                List<String> order = orders.getOrDefault(key, List.of());
                if (!writers.isEmpty()) {
                    link(node(writers.getLast()), node(reader.id()), "is read by", key);
                }
                Node next = writers.size() < order.size() ? node(order.get(writers.size())) : ends.get(key);
                if (next != null) {
                    link(node(reader.id()), next, "misses", key);
                }
            });
        }
    }

    private Node endOf(String key) {
        Node end = newNode(null);
        List<String> order = orders.getOrDefault(key, List.of());
        if (!order.isEmpty()) {
            link(node(order.getLast()), end, "is overwritten by", key);
        }
        return end;
    }

    /** Links the answers to a chain of moments, and these to the transactions that begin later. */
    private void addRealTime(List<Transaction> done) {
        TreeMap<Long, Node> moments = new TreeMap<>();
        for (Transaction each :
                done.stream().sorted(Comparator.comparingLong(Transaction::end)).toList()) {
            Node moment = newNode(null);
            if (!moments.isEmpty()) {
                link(moments.lastEntry().getValue(), moment, "ends before", "");
            }
            link(node(each.id()), moment, "ends before", "");
            moments.put(each.end(), moment);
        }
        committed.forEach((id, node) -> {
            Map.Entry<Long, Node> earlier = moments.lowerEntry(
                    Objects.requireNonNull(transactions.get(id)).begin());
            if (earlier != null) {
                link(earlier.getValue(), node, "ends before", "");
            }
        });
    }

    /** Places all nodes that can be placed. Each of the others has such a node before it, so they contain a cycle. */
    private void findCycle() {
        Deque<Node> free = new ArrayDeque<>(
                nodes.stream().filter(node -> node.unplaced == 0).toList());
        while (!free.isEmpty()) {
            for (Node next : free.remove().after) {
                if (--next.unplaced == 0) {
                    free.add(next);
                }
            }
        }
        Node at = nodes.stream().filter(node -> node.unplaced > 0).findFirst().orElse(null);
        Map<Node, Integer> visited = new HashMap<>();
        List<Edge> path = new ArrayList<>();
        while (at != null) {
            Integer start = visited.putIfAbsent(at, path.size());
            if (start != null) {
                violations.add(describe(path.subList(start, path.size()).reversed()));
                return;
            }
            path.add(at.before.stream()
                    .filter(edge -> edge.from.unplaced > 0)
                    .findFirst()
                    .orElseThrow());
            at = path.getLast().from;
        }
    }

    private static String describe(List<Edge> cycle) {
        List<Edge> steps = cycle.stream().filter(edge -> edge.from.id != null).toList();
        StringBuilder text = new StringBuilder("the transactions form a cycle: ");
        for (Edge step : steps) {
            text.append(step.from.id).append(step.key.isEmpty() ? "" : " (" + step.key + ")");
            text.append(' ').append(step.reason).append(' ');
        }
        return text.append(steps.getFirst().from.id).toString();
    }
}
