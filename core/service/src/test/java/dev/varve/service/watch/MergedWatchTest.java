package dev.varve.service.watch;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.service.watch.MergedWatch.Part;
import dev.varve.service.watch.MergedWatch.Source;
import dev.varve.storage.KeyRange;
import dev.varve.testkit.Seeds;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Merges simulated logs, whose shards have different clocks and finish spanning writes late. */
class MergedWatchTest {

    private static final int PART_BYTES = 1000;

    /** A write, and what its log has settled after it. */
    private record Entry(Part part, long settled) {}

    private static final class Shard {
        final Source source;
        final List<Entry> log = new ArrayList<>();

        /** The commit revision of each prepare, by its own revision. */
        final TreeMap<Long, Long> prepared = new TreeMap<>();

        long revision;

        Shard(int id) {
            source = new Source(id, KeyRange.prefix(new byte[] {(byte) id}));
        }

        /** Appends a write. A commit revision of 0 stands for its own. */
        long write(long floor, long commitRevision) {
            revision = Math.max(revision, floor) + 1;
            Part part = new Part(
                    source, commitRevision == 0 ? revision : commitRevision, revision, List.of(), PART_BYTES, false);
            log.add(new Entry(part, prepared.isEmpty() ? revision : prepared.firstKey()));
            return revision;
        }

        void finish(long prepare) {
            long decision = Objects.requireNonNull(prepared.remove(prepare));
            write(decision, decision);
        }
    }

    private static List<Shard> history(RandomGenerator random) {
        List<Shard> shards =
                IntStream.range(0, random.nextInt(1, 5)).mapToObj(Shard::new).toList();
        int finishes = random.nextInt(1, 8);
        for (int time = 0; time < 300; time++) {
            Shard home = shards.get(random.nextInt(shards.size()));
            Shard other = shards.get(random.nextInt(shards.size()));
            int choice = random.nextInt(12);
            if (choice < finishes && !other.prepared.isEmpty()) {
                List<Long> open = List.copyOf(other.prepared.keySet());
                other.finish(open.get(random.nextInt(open.size())));
            } else if (choice % 2 == 0) {
                home.write(time + random.nextInt(20), 0);
            } else { // A home that is the same shard stands for one that is not watched.
                long prepare = ++other.revision;
                long decision = home.equals(other) ? prepare + random.nextInt(1, 30) : home.write(prepare, 0);
                other.prepared.put(prepare, decision);
            }
        }
        shards.forEach(shard -> List.copyOf(shard.prepared.keySet()).forEach(shard::finish));
        return shards;
    }

    /** Reads the logs in any order, and again when the merge asks for it. */
    private static final class Reader {
        final List<Shard> shards;
        final MergedWatch merge;
        final List<List<Part>> lines = new ArrayList<>();
        final Map<Source, Long> settled = new HashMap<>();
        final Map<Source, Long> positions = new HashMap<>();
        long reads;
        long bytesMax;

        Reader(List<Shard> shards, long after, long bytesMax) {
            this.shards = shards;
            this.merge = new MergedWatch(after, bytesMax);
            rewind();
        }

        void rewind() {
            for (Shard shard : shards) {
                settled.put(shard.source, 0L);
                positions.put(shard.source, merge.position());
            }
        }

        long settled(Shard shard) {
            return merge.settled(
                    shard.source,
                    Objects.requireNonNull(positions.get(shard.source)),
                    Objects.requireNonNull(settled.get(shard.source)));
        }

        void run(RandomGenerator random) {
            long end = shards.stream().mapToLong(shard -> shard.revision).max().orElseThrow();
            while (merge.position() < end) {
                List<Part> line = merge.poll(
                        shards.stream().mapToLong(this::settled).min().orElseThrow());
                if (!line.isEmpty()) {
                    lines.add(line);
                } else if (merge.isExhausted()) {
                    merge.restart(settled);
                    rewind();
                } else {
                    read(shards.get(random.nextInt(shards.size())), end);
                }
            }
        }

        void read(Shard shard, long end) {
            long position = Objects.requireNonNull(positions.get(shard.source));
            Entry next = shard.log.stream()
                    .filter(entry -> entry.part.revision() > position)
                    .findFirst()
                    .orElse(null);
            if (next == null) { // The shard is raised.
                settled.put(shard.source, end);
                return;
            }
            reads++;
            merge.add(next.part);
            bytesMax = Math.max(bytesMax, merge.bytes());
            positions.put(shard.source, next.part.revision());
            settled.put(shard.source, next.settled);
        }
    }

    private static List<List<Part>> expected(List<Shard> shards, long after) {
        return List.copyOf(shards.stream()
                .flatMap(shard -> shard.log.stream().map(Entry::part))
                .filter(part -> part.commitRevision() > after)
                .sorted(Comparator.comparingInt(part -> part.source().range()))
                .collect(Collectors.groupingBy(Part::commitRevision, TreeMap::new, Collectors.toList()))
                .values());
    }

    @Test
    void eachRevisionIsOneLineInOrderWithAnyMemory() {
        Seeds.forEach(getClass(), "eachRevisionIsOneLineInOrderWithAnyMemory", Seeds.count(500), seed -> {
            RandomGenerator random = Seeds.random(seed);
            List<Shard> shards = history(random);
            long after = random.nextInt(100);
            long bytesMax = (long) PART_BYTES << random.nextInt(9);
            List<List<Part>> expected = expected(shards, after);
            Reader reader = new Reader(shards, after, bytesMax);

            reader.run(random);

            assertThat(reader.lines).isEqualTo(expected);
            long largestLine = expected.stream().mapToLong(List::size).max().orElse(0) * 2 * PART_BYTES;
            assertThat(reader.bytesMax).isLessThanOrEqualTo(Math.max(bytesMax, largestLine));
        });
    }

    @Test
    void theWritesBehindALongPrepareAreNotReadOncePerBuffer() {
        Shard shard = new Shard(1);
        shard.prepared.put(++shard.revision, 2L);
        IntStream.range(0, 1000).forEach(i -> shard.write(10, 0));
        shard.finish(1);
        Reader reader = new Reader(List.of(shard), 0, 20 * PART_BYTES);

        reader.run(Seeds.random(1));

        assertThat(reader.lines).isEqualTo(expected(List.of(shard), 0));
        assertThat(reader.reads).isLessThan(3000);
    }
}
