package dev.varve.shardserver.feeds;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The boundary "m" is split at 10, merged at 20 into the lower shard, split at 30, and merged at 40 into the upper. */
class LineageTest {

    private static final byte[] M = "m".getBytes(UTF_8);
    private static final KeyRange LOW = new KeyRange(null, M);
    private static final KeyRange HIGH = KeyRange.atLeast(M);
    private static final List<String> MEMBERS = List.of("a:1");

    private final Map<Integer, Lineage> shards = new HashMap<>();

    LineageTest() {
        Descriptor one = new Descriptor(1, 1, KeyRange.all(), 0, List.of()).split(M, 2, MEMBERS);
        Descriptor two = one.first(one.children().getLast());
        Merge first = one.mergeWith(two, 3);
        add(one.retiredAsTarget(first, MEMBERS), 1, 10L, 20L);
        add(two.retiredAsSource(first.at(20)), 10);
        Descriptor three = first.first().split(M, 4, MEMBERS);
        Descriptor four = three.first(three.children().getLast());
        Merge second = four.mergeWith(three, 5);
        add(three.retiredAsSource(second.at(40)), 20, 30L);
        add(four.retiredAsTarget(second, MEMBERS), 30, 40L);
        add(second.first(), 40);
    }

    private void add(Descriptor shard, long born, Long... splits) {
        BodyWriter sent = new BodyWriter(1);
        new Lineage(shard, born, List.of(splits)).write(sent);
        shards.put(shard.id(), Lineage.read(new BodyReader(sent.bytes())));
    }

    private Lineage of(int shard) {
        return requireNonNull(shards.get(shard));
    }

    /** Returns the shards whose logs are read if a feed begins at one shard. */
    private List<Integer> find(int shard, KeyRange keys, long position) {
        if (position >= of(shard).born() && position < of(shard).lost(keys)) {
            return List.of(shard);
        }
        return of(shard).divide(keys, position).stream()
                .flatMap(share -> find(share.shard(), share.keys(), position).stream())
                .toList();
    }

    @Test
    void everyShardThatHasHadAKeyLeadsToTheLogOfEachPosition() {
        int[] low = {1, 1, 3, 3, 5};
        int[] high = {1, 2, 3, 4, 5};
        for (int position = 1; position < 50; position++) {
            for (int start : low) {
                assertThat(find(start, LOW, position)).containsExactly(low[position / 10]);
            }
            for (int start : high) {
                assertThat(find(start, HIGH, position)).containsExactly(high[position / 10]);
            }
            assertThat(find(5, KeyRange.all(), position)).containsOnly(low[position / 10], high[position / 10]);
        }
    }

    @Test
    void bothPartnersEndAtTheRevisionOfTheMergeAndHaveSettledIt() {
        assertThat(of(1).lost(LOW)).isEqualTo(of(2).lost(HIGH)).isEqualTo(20);
        assertThat(of(1).isSettledAt(20)).isTrue();
        assertThat(of(2).isSettledAt(20)).isTrue();
        assertThat(of(2).isSettledAt(21)).isFalse();
    }
}
