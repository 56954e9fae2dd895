package dev.varve.http.metrics;

import dev.varve.replication.node.Replica;
import dev.varve.storage.Store;
import dev.varve.storage.StoreStats;
import dev.varve.storage.io.FileSystem;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/**
 * The bytes that a sum over the replicas of a node counts more than once, because a split or merge has linked files.
 * Only a new store brings such links. So the files are walked again only when the replicas change, or when files change
 * while some are shared. Not thread-safe.
 */
public final class SharedBytes {

    private static final Sums NONE = new Sums(0, 0);

    private List<Identity> identities = List.of();
    private List<Content> contents = List.of();
    private Sums sums = NONE;

    /**
     * The bytes that are counted too often.
     *
     * @param ofRetired the part that belongs to retired shards. A file that a serving shard has too is not retired,
     *     since the deletion of the retired shard frees nothing
     */
    public record Sums(long all, long ofRetired) {}

    /** @param openNanos tells a store from the one that it has replaced */
    record Identity(int shard, long openNanos, boolean retired) {}

    /** Changes when a store adds or removes a file, but not when its log grows. */
    record Content(int logSegments, long valueBytes, long tableBytes) {}

    /** @param sizes lists the files of the replica */
    record Part(Identity identity, Content content, Supplier<Map<Path, Long>> sizes) {}

    /** Returns the sums for all replicas of the node, which include the root. */
    public Sums of(List<Replica> replicas) {
        FileSystem files = replicas.getFirst().store().state().environment().files();
        return replicas.size() == 1
                ? NONE
                : of(files, replicas.stream().map(SharedBytes::part).toList());
    }

    private static Part part(Replica replica) {
        Store store = replica.store();
        StoreStats stats = store.stats();
        return new Part(
                new Identity(store.state().shard(), stats.openNanos(), replica.isRetired()),
                new Content(stats.logSegments(), stats.valueBytes(), stats.tableBytes()),
                store.state()::fileSizes);
    }

    Sums of(FileSystem files, List<Part> parts) {
        List<Identity> identitiesNow = parts.stream().map(Part::identity).toList();
        List<Content> contentsNow = parts.stream().map(Part::content).toList();
        if (!identitiesNow.equals(identities) || (sums.all > 0 && !contentsNow.equals(contents))) {
            LinkedFiles linked = new LinkedFiles(files);
            long serving = add(linked, parts, false);
            long retired = add(linked, parts, true);
            sums = new Sums(serving + retired, retired);
            identities = identitiesNow;
            contents = contentsNow;
        }
        return sums;
    }

    private static long add(LinkedFiles linked, List<Part> parts, boolean retired) {
        long bytes = 0;
        for (Part part : parts) {
            bytes += part.identity.retired == retired ? linked.add(part.sizes.get()) : 0;
        }
        return bytes;
    }
}
