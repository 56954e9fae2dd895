package dev.varve.sharding.jobs;

import static dev.varve.sequencer.CommandRights.shown;
import static dev.varve.sharding.jobs.RequestCheck.invalid;

import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The part of {@link RequestCheck} that accepts or refuses a prefix to keep. */
final class KeepCheck {

    /** The copies of a prefix may fill a disk up to this part. */
    private static final double FULL = 0.8;

    private final RequestCheck check;
    private final Catalogue catalogue;
    private final Picture picture;

    KeepCheck(RequestCheck check, Catalogue catalogue, Picture picture) {
        this.check = check;
        this.catalogue = catalogue;
        this.picture = picture;
    }

    /** Returns the shards of a split prefix that a wish wants to keep; otherwise none. They must be measured first. */
    static List<Catalogue.Listed> toJoin(Wish.Keep keep, Catalogue catalogue) {
        List<Catalogue.Listed> pieces = keep.isKept() && keep.prefix().length > 0
                ? SplitPrefixes.pieces(catalogue.listed(), keep.prefix())
                : List.of();
        return pieces.size() > 1 ? pieces : List.of();
    }

    /** Returns the rows for a prefix that may be split, and has so many bytes. */
    List<Catalogue.Change> join(byte[] prefix, long bytes) {
        long tooSmall = picture.reports().entrySet().stream()
                .filter(node -> !catalogue.drained().contains(node.getKey()))
                .mapToLong(node -> node.getValue().machine().diskBytes())
                .filter(diskBytes -> diskBytes > 0 && bytes > FULL * diskBytes)
                .count();
        long usable = picture.nodes().stream()
                .filter(node -> !catalogue.drained().contains(node))
                .count();
        if (tooSmall > 0 && usable - tooSmall < catalogue.replicas()) {
            throw RequestCheck.refusal(
                    Kind.DISK_FULL,
                    String.format(
                            Locale.ROOT,
                            "the prefix \"%s\" has %,d MiB, and fewer than %d nodes have a disk that holds that below"
                                    + " 80 %%",
                            shown(prefix),
                            (bytes >> 20) + 1,
                            catalogue.replicas()),
                    "Keep longer prefixes, such as that of each queue or tenant");
        }
        List<Catalogue.Change> changes = new ArrayList<>();
        catalogue.pins().stream()
                .filter(pin -> Catalogue.cuts(pin, prefix))
                .forEach(pin -> changes.add(new Catalogue.Pinned(pin, false)));
        changes.addAll(keep(prefix));
        return changes;
    }

    /** Returns the row for a prefix. */
    List<Catalogue.Change> keep(byte[] prefix) {
        if (prefix.length == 0) {
            throw invalid("the prefix is empty", "Name the first bytes of the keys that must stay together");
        }
        for (Job job : catalogue.runningJobs()) {
            byte[] key = job.key();
            if (job.kind() == Job.Kind.SPLIT && key != null && Catalogue.cuts(key, prefix)) {
                check.requireNoJob(job.shard());
            }
        }
        if (!catalogue.isKept(prefix) && catalogue.keptPrefixes().size() >= RequestCheck.KEPT_PREFIXES_MAX) {
            throw invalid(
                    "the cluster keeps " + RequestCheck.KEPT_PREFIXES_MAX + " prefixes, which is the most",
                    "Keep a shorter prefix in place of several, and drop these with 'varve shards keep --stop'");
        }
        return List.of(new Catalogue.Kept(prefix, true));
    }
}
