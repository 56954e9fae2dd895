package dev.varve.backup.tasks;

import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.io.InputStream;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Shows each call to a watcher, which can delay it or fail it. Locks get their times from a simulated clock, so that
 * they also become void in a real bucket.
 */
final class WatchedRepository implements Repository {

    @FunctionalInterface
    interface Watcher {
        /** Receives a call, such as {@code put files/NAME}. */
        void before(String call) throws IOException;
    }

    private final Repository repository;
    private final InstantSource clock;
    private final Map<String, Instant> lockTimes;
    private final Watcher watcher;

    WatchedRepository(Repository repository, InstantSource clock) {
        this(repository, clock, new ConcurrentHashMap<>(), call -> {});
    }

    private WatchedRepository(
            Repository repository, InstantSource clock, Map<String, Instant> lockTimes, Watcher watcher) {
        this.repository = repository;
        this.clock = clock;
        this.lockTimes = lockTimes;
        this.watcher = watcher;
    }

    /** Returns the same repository with another watcher. */
    WatchedRepository watchedBy(Watcher next) {
        return new WatchedRepository(repository, clock, lockTimes, next);
    }

    @Override
    public String location() {
        return repository.location();
    }

    @Override
    public void put(String name, Contents contents) throws IOException {
        put(name, () -> repository.put(name, contents));
    }

    @Override
    public void putIfAbsent(String name, Contents contents) throws IOException {
        put(name, () -> repository.putIfAbsent(name, contents));
    }

    private void put(String name, Job.Work put) throws IOException {
        watcher.before("put " + name);
        if (name.matches("(.*/)?(backup|prune|create)-\\w+")) {
            lockTimes.put(name, clock.instant());
        }
        put.run();
        watcher.before("done " + name);
    }

    @Override
    public InputStream get(String name) throws IOException {
        watcher.before("get " + name);
        return repository.get(name);
    }

    @Override
    public List<Listed> list(String folder) throws IOException {
        watcher.before("list " + folder);
        return repository.list(folder).stream()
                .map(o -> new Listed(o.name(), o.sizeBytes(), lockTimes.getOrDefault(o.name(), o.modified())))
                .toList();
    }

    @Override
    public boolean isListed(String name) throws IOException {
        watcher.before("list " + name);
        return repository.isListed(name);
    }

    @Override
    public List<String> folders(String folder) throws IOException {
        watcher.before("folders " + folder);
        return repository.folders(folder);
    }

    @Override
    public void delete(String name) throws IOException {
        watcher.before("delete " + name);
        repository.delete(name);
    }

    /** Deletes in two halves, the second one first. */
    @Override
    public void deleteAll(List<String> names) throws IOException {
        int half = names.size() / 2;
        for (List<String> part : List.of(names.subList(half, names.size()), names.subList(0, half))) {
            if (!part.isEmpty()) {
                watcher.before("delete " + part.getFirst());
                repository.deleteAll(part);
            }
        }
    }

    @Override
    public void sync(String folder) throws IOException {
        repository.sync(folder);
    }

    @Override
    public void removeLeftovers(Instant before) throws IOException {
        repository.removeLeftovers(before);
    }
}
