package dev.varve.backup.tasks;

import dev.varve.backup.repository.Repository;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/** A bucket in memory, with faults on demand. Not thread-safe. */
final class Bucket implements Repository {

    enum Fault {
        /** A put is refused. */
        FULL,
        /** A request fails, perhaps after it had its effect. */
        AWAY,
        /** A listing shows the bucket as it was up to two minutes ago. */
        STALE_LIST,
        /** An object that exists is not found. */
        WRONG_404
    }

    private static final Duration LAG_MAX = Duration.ofMinutes(2);

    /** Each put makes a new instance. */
    static final class Stored {
        final byte[] bytes;
        final Instant modified;

        Stored(byte[] bytes, Instant modified) {
            this.bytes = bytes;
            this.modified = modified;
        }
    }

    private record State(Instant ended, NavigableMap<String, Stored> objects) {}

    private final InstantSource clock;
    private final RandomGenerator random;
    private final boolean conditional;
    private final List<State> past = new ArrayList<>();

    /** Is replaced by each change. */
    NavigableMap<String, Stored> objects = new TreeMap<>();

    /** Says whether a fault strikes the current request. */
    Predicate<Fault> strikes = fault -> false;

    /** @param conditional false for a store that ignores the condition of a put */
    Bucket(InstantSource clock, RandomGenerator random, boolean conditional) {
        this.clock = clock;
        this.random = random;
        this.conditional = conditional;
    }

    /** Returns a bucket with the present objects, and without faults. */
    Bucket copy() {
        Bucket copy = new Bucket(clock, random, conditional);
        copy.objects = objects;
        return copy;
    }

    /** Deletes all objects. No listing shows them afterwards. */
    void empty() {
        objects = new TreeMap<>();
        past.clear();
    }

    private NavigableMap<String, Stored> change() {
        Instant now = clock.instant();
        past.removeIf(state -> state.ended().plus(LAG_MAX).isBefore(now));
        past.add(new State(now, objects));
        objects = new TreeMap<>(objects);
        return objects;
    }

    private void reach() throws IOException {
        if (strikes.test(Fault.AWAY)) {
            throw new IOException("The bucket is away.");
        }
    }

    @Override
    public String location() {
        return "s3://bucket";
    }

    @Override
    public void put(String name, Contents contents) throws IOException {
        reach();
        if (strikes.test(Fault.FULL)) {
            throw new IOException("The bucket is full.");
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        contents.writeTo(bytes);
        change().put(name, new Stored(bytes.toByteArray(), clock.instant()));
        reach();
    }

    @Override
    public void putIfAbsent(String name, Contents contents) throws IOException {
        if (!conditional || !objects.containsKey(name)) {
            put(name, contents);
        }
    }

    @Override
    public InputStream get(String name) throws IOException {
        reach();
        Stored object = objects.get(name);
        if (object == null || strikes.test(Fault.WRONG_404)) {
            throw new NoSuchFileException(name);
        }
        return new ByteArrayInputStream(object.bytes);
    }

    private Map<String, Stored> listing(String prefix) throws IOException {
        reach();
        NavigableMap<String, Stored> shown = objects;
        if (!past.isEmpty() && strikes.test(Fault.STALE_LIST)) {
            State state = past.get(random.nextInt(past.size()));
            shown = state.ended().plus(LAG_MAX).isBefore(clock.instant()) ? objects : state.objects();
        }
        return shown.subMap(prefix, prefix + Character.MAX_VALUE);
    }

    @Override
    public List<Listed> list(String folder) throws IOException {
        String prefix = folder.isEmpty() ? "" : folder + "/";
        return listing(prefix).entrySet().stream()
                .filter(object -> object.getKey().indexOf('/', prefix.length()) < 0)
                .map(object -> new Listed(object.getKey(), object.getValue().bytes.length, object.getValue().modified))
                .toList();
    }

    @Override
    public List<String> folders(String folder) throws IOException {
        String prefix = folder.isEmpty() ? "" : folder + "/";
        return listing(prefix).keySet().stream()
                .filter(name -> name.indexOf('/', prefix.length()) >= 0)
                .map(name -> name.substring(prefix.length(), name.indexOf('/', prefix.length())))
                .distinct()
                .toList();
    }

    @Override
    public void delete(String name) throws IOException {
        reach();
        change().remove(name);
        reach();
    }
}
