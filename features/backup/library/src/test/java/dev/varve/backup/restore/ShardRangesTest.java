package dev.varve.backup.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.format.BackupException;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Shard 1 gives the keys from "m" on to shard 2, and those from "f" on to shard 3. Shard 2 is split at "t". */
class ShardRangesTest {

    private static final Descriptor ROOT = Descriptor.UNSHARDED.split(null, 1, List.of());
    private static final Descriptor ONE = child(ROOT);
    private static final Descriptor ONE_AT_M = split(ONE, "m", 2);
    private static final Descriptor ONE_AT_F = split(ONE_AT_M, "f", 3);
    private static final Descriptor TWO = child(ONE_AT_M);
    private static final Descriptor TWO_AT_T = split(TWO, "t", 4);

    private final List<Integer> replayed = new ArrayList<>();

    private static Descriptor split(Descriptor shard, String key, int child) {
        return shard.split(key.getBytes(UTF_8), child, List.of());
    }

    private static Descriptor child(Descriptor parent) {
        return parent.first(parent.children().getLast());
    }

    private List<Descriptor> find(List<Integer> shards, Descriptor... catalogue) throws IOException {
        return ShardRanges.find(new TreeSet<>(shards), List.of(catalogue), shard -> {
            replayed.add(shard);
            return shard == 4 ? List.of(ROOT, ONE_AT_M, TWO_AT_T, child(TWO_AT_T)) : List.of();
        });
    }

    @Test
    void aCatalogueOfTheSameMomentNeedsNoShard() throws IOException {
        assertThat(find(List.of(1, 2, 3, 4), ROOT, ONE_AT_F, TWO_AT_T))
                .containsExactly(ONE_AT_F, child(ONE_AT_F), TWO_AT_T, child(TWO_AT_T));
        assertThat(replayed).isEmpty();
    }

    @Test
    void splitsAfterTheMomentAreTakenBack() throws IOException {
        assertThat(find(List.of(1, 2), ROOT, ONE_AT_F, TWO_AT_T)).containsExactly(ONE_AT_M, TWO);
        assertThat(find(List.of(1), ROOT, ONE_AT_F, TWO_AT_T)).containsExactly(ONE);
    }

    @Test
    void splitsThatTheCatalogueLacksAreReadInTheYoungestChild() throws IOException {
        assertThat(find(List.of(1, 2, 4), ROOT)).containsExactly(ONE_AT_M, TWO_AT_T, child(TWO_AT_T));
        assertThat(replayed).containsExactly(4);
    }

    @Test
    void aShardToWhichNoSplitLeadsIsRefused() {
        assertThatThrownBy(() -> find(List.of(1, 2, 5), ROOT, ONE_AT_M))
                .isInstanceOf(BackupException.class)
                .hasMessageContaining("no split or merge leads to shard 5");
    }

    @Test
    void aMergeAfterTheMomentIsTakenBack() throws IOException {
        Descriptor three = child(ONE_AT_F);
        Merge merge = TWO_AT_T.mergeWith(three, 5);
        Descriptor[] catalogue = {
            ROOT, ONE_AT_F, TWO_AT_T.retiredAsTarget(merge, List.of()), three.retiredAsSource(merge.at(9))
        };

        assertThat(find(List.of(1, 2, 3, 4), catalogue)).containsExactly(ONE_AT_F, three, TWO_AT_T, child(TWO_AT_T));
        assertThat(find(List.of(1, 4, 5), catalogue)).containsExactly(ONE_AT_F, merge.first(), child(TWO_AT_T));
        assertThat(replayed).isEmpty();
        assertThatThrownBy(() -> find(List.of(1, 2, 4, 5), catalogue)).hasMessageContaining("overlap or leave a gap");
        assertThatThrownBy(() -> find(List.of(4, 5), catalogue)).hasMessageContaining("has the first keys");
    }

    @Test
    void aMergedShardKeepsItsPartnersWhenItsSplitIsTakenBack() throws IOException {
        Descriptor merged = TWO.mergeWith(child(ONE_AT_F), 5).first();

        assertThat(find(List.of(1, 5), ROOT, ONE_AT_F, split(merged, "t", 6))).containsExactly(ONE_AT_F, merged);
    }
}
