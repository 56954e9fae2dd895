package dev.varve.backup.tasks;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that a command asks. Shards move by themselves, also to nodes that have joined since the command began. So
 * with shards, the other members of the cluster follow the given nodes. Thread-safe.
 */
final class Nodes {

    /** The least time between two questions for the members. */
    private static final Duration DISCOVERIES = Duration.ofSeconds(10);

    /** How long a node that did not answer is asked last. */
    private static final Duration SILENCE = Duration.ofMinutes(1);

    private final List<BackupSource> given;
    private final TaskContext context;

    /** When each address last gave no answer. */
    private final Map<String, Duration> silent = new ConcurrentHashMap<>();

    private volatile List<BackupSource> all;
    private volatile boolean sharded;
    private volatile @Nullable Duration discovered;

    Nodes(List<? extends BackupSource> given, TaskContext context) {
        this.given = List.copyOf(given);
        this.all = this.given;
        this.context = context;
    }

    void expectShards() {
        sharded = true;
    }

    boolean expectsShards() {
        return sharded;
    }

    /** Returns the given nodes, and then those that were found. */
    List<BackupSource> all() {
        return all;
    }

    /** Returns the nodes that get reports: the given ones, and the other members unless they are silent. */
    List<BackupSource> listeners() throws IOException {
        var _ = discover();
        return all.stream()
                .filter(source -> given.contains(source) || !isSilent(source))
                .toList();
    }

    /** Returns the nodes in the order in which to ask them, beginning with one if it is among them. */
    List<BackupSource> from(@Nullable BackupSource first) {
        List<BackupSource> ordered = new ArrayList<>(all);
        Collections.rotate(ordered, first == null ? 0 : -Math.max(0, ordered.indexOf(first)));
        List<BackupSource> last = ordered.stream().filter(this::isSilent).toList();
        ordered.removeAll(last);
        ordered.addAll(last);
        return ordered;
    }

    boolean isSilent(BackupSource source) {
        Duration since = silent.get(source.address());
        return since != null && !context.hasPassed(SILENCE, since);
    }

    void failed(BackupSource source, UnavailableException failure) {
        if (sharded && failure.reason() == UnavailableException.Reason.SILENT) {
            silent.put(source.address(), context.elapsed());
        }
    }

    void answered(BackupSource source) {
        silent.remove(source.address());
    }

    /** Asks for the members of a cluster with shards, unless it has just done so. Returns true if one is new. */
    boolean discover() throws IOException {
        Duration last = discovered;
        if (!sharded || (last != null && !context.hasPassed(DISCOVERIES, last))) {
            return false;
        }
        discovered = context.elapsed();
        List<BackupSource> known = from(null);
        for (BackupSource source : known) {
            try {
                Map<String, BackupSource> found = new LinkedHashMap<>();
                Stream.of(given, List.of(source), source.members())
                        .flatMap(List::stream)
                        .forEach(each -> found.putIfAbsent(each.address(), each));
                // A node keeps its connections.
                known.forEach(each -> found.replace(each.address(), each));
                all = List.copyOf(found.values());
                return !known.containsAll(all);
            } catch (UnavailableException e) {
                Pause.checkInterrupt();
                failed(source, e);
            }
        }
        return false;
    }
}
