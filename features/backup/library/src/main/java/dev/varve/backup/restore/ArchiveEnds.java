package dev.varve.backup.restore;

import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.sequencer.shards.Descriptor;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * The last piece of each timeline, by group. A piece beyond the end of a track proves that an object is missing. List
 * them before the catalog, so that it has these pieces even if a running command adds more.
 */
record ArchiveEnds(Map<Integer, List<PieceName>> pieces) {

    static ArchiveEnds list(OpenRepository repository) throws IOException {
        Map<Integer, List<PieceName>> pieces = new HashMap<>();
        pieces.put(Descriptor.ROOT, RestorePlan.timelineEnds(repository));
        for (int shard : repository.shards()) {
            pieces.put(shard, RestorePlan.timelineEnds(repository.shard(shard)));
        }
        return new ArchiveEnds(pieces);
    }

    Stream<PieceName> of(int group, long incarnation) {
        return pieces.getOrDefault(group, List.of()).stream()
                .filter(end -> end.timeline().incarnation() == incarnation);
    }

    /** Returns the ends that a gap separates from a track. */
    Stream<PieceName> afterAGap(Track track) {
        Period period = track.period();
        // A timeline that has begun later may belong to a backup that was never finished.
        return of(track.shard(), period.incarnation())
                .filter(end -> end.lastIndex() > period.lastIndex())
                .filter(end -> end.timeline().equals(period.timeline())
                        || (end.timeline().revision() <= track.first().revision()
                                && end.until().isAfter(period.to())));
    }
}
