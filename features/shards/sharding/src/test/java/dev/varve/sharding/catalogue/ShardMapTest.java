package dev.varve.sharding.catalogue;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.KeyRange;
import dev.varve.testkit.Seeds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

class ShardMapTest {

    private static final List<String> MEMBERS = List.of("a:1", "b:2", "c:3");
    private static final Descriptor ROOT = Descriptor.UNSHARDED.split(null, 1, MEMBERS);
    private static final Descriptor FIRST = child(ROOT).split(bytes("m"), 2, MEMBERS);
    private static final Descriptor SECOND = child(FIRST).split(bytes("t"), 3, MEMBERS);

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static Descriptor child(Descriptor parent) {
        return parent.first(parent.children().getLast());
    }

    private static ShardMap map(Descriptor... seen) {
        return ShardMap.UNSHARDED.with(Catalogue.EMPTY, List.of(seen));
    }

    private static List<Integer> ids(List<ShardMap.Shard> shards) {
        return shards.stream().map(ShardMap.Shard::id).toList();
    }

    @Test
    void theRootHasAllKeysUntilItsSplitIsKnown() {
        ShardMap map = map(SECOND);
        assertThat(map.isSharded()).isFalse();
        assertThat(map.shardWith(bytes("z")).id()).isZero();
        assertThat(ids(map.shardsIn(KeyRange.all()))).containsExactly(0);
        assertThat(map.nodes(3)).containsExactly("a", "b", "c");
    }

    @Test
    void aRecoveredRetiredOrGoneShardHasHeirs() {
        ShardMap map = map(ROOT, FIRST, SECOND);
        assertThat(map.heirsOf(1, 3)).isEmpty();
        Catalogue recovered = Catalogue.EMPTY.with(List.of(new Catalogue.Listed(FIRST, MEMBERS, 1)));
        assertThat(map.with(recovered, List.of(SECOND)).heirsOf(1, 3)).containsExactly(2, 3);

        Descriptor merged = FIRST.mergeWith(SECOND, 4).first();
        assertThat(map(ROOT, FIRST, SECOND, merged).heirsOf(1, 3)).containsExactly(4, 3);
        Catalogue later = Catalogue.EMPTY.with(
                List.of(new Catalogue.Listed(merged, MEMBERS), new Catalogue.Listed(child(SECOND), MEMBERS)));
        assertThat(map.with(later.with(later.markingGone(List.of(1, 2))), List.of())
                        .heirsOf(2, 3))
                .containsExactly(4, 3);
    }

    /** A lagging replica of a sound shard can be the donor of a lost child. */
    @Test
    void aSoundShardHasHeirsOnceItsChildOrTheHomeIsRecovered() {
        ShardMap map = map(ROOT, FIRST, SECOND);
        assertThat(map.heirsOf(2, 1)).isEmpty();
        Catalogue child = Catalogue.EMPTY.with(List.of(new Catalogue.Listed(child(SECOND), MEMBERS, 1)));
        assertThat(map.with(child, List.of(FIRST, SECOND)).heirsOf(2, 1)).containsExactly(3);

        Catalogue home = Catalogue.EMPTY.with(List.of(new Catalogue.Listed(FIRST, MEMBERS, 1)));
        assertThat(map.with(home, List.of(SECOND)).heirsOf(2, 1))
                .as("the child may be recovered later")
                .containsExactly(3);
    }

    @Test
    void aRangeHasTheShardsThatItOverlaps() {
        ShardMap map = map(ROOT, FIRST, SECOND);
        assertThat(ids(map.shardsIn(KeyRange.all()))).containsExactly(1, 2, 3);
        assertThat(ids(map.shardsIn(KeyRange.closedOpen(bytes("a"), bytes("m")))))
                .containsExactly(1);
        assertThat(ids(map.shardsIn(KeyRange.closed(bytes("m"), bytes("t"))))).containsExactly(2, 3);
        assertThat(ids(map.shardsIn(KeyRange.atLeast(bytes("u"))))).containsExactly(3);
        assertThat(map.shardsIn(KeyRange.closedOpen(bytes("t"), bytes("a")))).isEmpty();
        assertThat(map.shardsIn(new KeyRange(null, bytes("")))).isEmpty();
    }

    @Test
    void anOlderCatalogueGivesTheNodesButNotTheRange() {
        Catalogue rows = Catalogue.EMPTY.with(List.of(new Catalogue.Listed(child(ROOT), List.of("d:4", "a:1"))));
        ShardMap map = map(ROOT, FIRST).with(rows, List.of());
        assertThat(map.shardWith(bytes("a")).descriptor()).isEqualTo(FIRST);
        assertThat(map.nodes(1)).containsExactly("a", "d");
        assertThat(map.nodes(2)).containsExactly("a", "b", "c");
        assertThat(map.nodes(9)).isEmpty();
    }

    @Test
    void aMergeWaitsUntilBothPartnersHaveTheirFormerRanges() {
        Merge merge = FIRST.mergeWith(SECOND, 4);
        Descriptor target = FIRST.retiredAsTarget(merge, MEMBERS);

        ShardMap map = map(ROOT, target);
        assertThat(map.shards()).map(ShardMap.Shard::descriptor).containsExactly(FIRST, child(FIRST));
        assertThat(map.shard(1).descriptor()).isEqualTo(target);

        map = map.with(Catalogue.EMPTY, List.of(SECOND));
        assertThat(ids(map.shards())).containsExactly(4, 3);
        assertThat(map.isRetired(2)).isTrue();
        assertThat(map.nodes(4)).containsExactly("a", "b", "c");
    }

    @Test
    void theSourceOfAMergeLeadsToTheNodesOfTheTarget() {
        ShardMap map = map(
                ROOT, FIRST, SECOND.retiredAsSource(FIRST.mergeWith(SECOND, 4).at(77)));
        assertThat(map.shardWith(bytes("n")).id()).isEqualTo(4);
        assertThat(map.shardWith(bytes("n")).nodes()).containsExactly("a", "b", "c");
    }

    @Test
    void eachKeyHasOneShardWhileShardsSplitMergeAndGo() {
        Seeds.forEach(ShardMapTest.class, "eachKeyHasOneShardWhileShardsSplitMergeAndGo", 20, seed -> {
            RandomGenerator random = Seeds.random(seed);
            List<Descriptor> latest = new ArrayList<>(List.of(child(ROOT)));
            List<Descriptor> all = new ArrayList<>(latest);
            List<Catalogue> catalogues = new ArrayList<>(List.of(listing(Catalogue.EMPTY, latest)));
            for (int id = 2; id < 60; id++) {
                List<Descriptor> written = splitOrMerge(latest, id, random);
                all.addAll(written);
                Catalogue rows = listing(catalogues.getLast(), written);
                catalogues.add(rows.with(rows.markingGone(rows.retired().stream()
                        .map(Catalogue.Listed::id)
                        .filter(_ -> random.nextInt(3) == 0)
                        .toList())));
            }
            ShardMap map = map(ROOT);
            for (int at = 0; at < catalogues.size(); at += random.nextInt(6)) {
                map = map.with(catalogues.get(at), List.of(all.get(random.nextInt(all.size()))));
                for (int first = 0; first < 256; first++) {
                    byte[] key = {(byte) first};
                    assertThat(map.shards().stream()
                                    .filter(shard -> shard.range().contains(key)))
                            .containsExactly(map.shardWith(key));
                    assertThat(map.shardWith(key).id())
                            .isGreaterThanOrEqualTo(
                                    catalogues.get(at).listedWith(key).id());
                }
            }
            Catalogue last = catalogues.getLast();
            for (ShardMap end : List.of(map.with(last, List.of()), map(ROOT).with(Catalogue.EMPTY, all))) {
                assertThat(end.shards()).map(ShardMap.Shard::descriptor).isEqualTo(latest);
                ShardMap whole = end.with(last, all);
                assertThat(all).allMatch(shard -> last.isGone(shard.id()) == (whole.shard(shard.id()) == null));
            }
        });
    }

    private static Catalogue listing(Catalogue rows, List<Descriptor> shards) {
        return rows.with(shards.stream()
                .map(shard -> new Catalogue.Listed(shard, MEMBERS))
                .toList());
    }

    /** Changes some shards, which are in the order of their keys, and returns the new descriptors. */
    private static List<Descriptor> splitOrMerge(List<Descriptor> latest, int id, RandomGenerator random) {
        if (latest.size() > 1 && random.nextInt(5) < 2) {
            int at = random.nextInt(latest.size() - 1);
            Descriptor target = latest.remove(at + random.nextInt(2));
            Descriptor source = latest.get(at);
            Merge merge = target.mergeWith(source, id);
            latest.set(at, merge.first());
            return List.of(target.retiredAsTarget(merge, MEMBERS), source.retiredAsSource(merge.at(id)), merge.first());
        }
        byte[] key = {(byte) random.nextInt()};
        for (int at = 0; at < latest.size(); at++) {
            if (latest.get(at).has(key)
                    && !Arrays.equals(key, latest.get(at).range().start())) {
                Descriptor parent = latest.get(at).split(key, id, MEMBERS);
                latest.set(at, parent);
                latest.add(at + 1, child(parent));
                return List.of(parent, child(parent));
            }
        }
        return List.of();
    }

    @Test
    void eachKeyHasOneShardInWhateverOrderTheDescriptorsArrive() {
        Seeds.forEach(ShardMapTest.class, "eachKeyHasOneShardInWhateverOrderTheDescriptorsArrive", 20, seed -> {
            RandomGenerator random = Seeds.random(seed);
            List<Descriptor> latest = new ArrayList<>(List.of(child(ROOT)));
            List<Descriptor> all = new ArrayList<>();
            for (int split = 0; split < 30; split++) {
                byte[] key = {(byte) random.nextInt()};
                Descriptor parent = latest.stream()
                        .filter(each -> each.has(key))
                        .findFirst()
                        .orElseThrow();
                if (!Arrays.equals(key, parent.range().start())) {
                    Descriptor after = parent.split(key, latest.size() + 1, MEMBERS);
                    latest.set(parent.id() - 1, after);
                    latest.add(child(after));
                    all.addAll(List.of(after, child(after)));
                }
            }
            Collections.shuffle(all, random);
            ShardMap map = map(ROOT);
            for (Descriptor seen : all) {
                map = map.with(Catalogue.EMPTY, List.of(seen));
                for (int first = 0; first < 256; first++) {
                    byte[] key = {(byte) first};
                    assertThat(map.shards().stream()
                                    .filter(shard -> shard.range().contains(key)))
                            .containsExactly(map.shardWith(key));
                }
            }
            assertThat(map.shards()).map(ShardMap.Shard::descriptor).containsExactlyInAnyOrderElementsOf(latest);
        });
    }
}
