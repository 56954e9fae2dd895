package dev.varve.redis.types;

import static dev.varve.redis.types.CountingRows.bytes;
import static dev.varve.redis.types.CountingRows.text;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.types.Range.Border;
import dev.varve.redis.types.Range.Side;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows.Visitor;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class SortedSetTest {

    private static final double[] SCORES = {
        0,
        -0.0,
        1,
        -1,
        2.5,
        -2.5,
        Double.MIN_VALUE,
        -Double.MAX_VALUE,
        Double.POSITIVE_INFINITY,
        Double.NEGATIVE_INFINITY
    };

    private final CountingRows rows = new CountingRows(KeyType.ZSET, false);
    private final SortedSet set = new SortedSet(rows);
    private final Map<String, Double> model = new HashMap<>();
    private final Random random = new Random(1);
    private long heldBytes;
    private long heldBytesMax;

    @Test
    void randomChangesAgreeWithAJavaMap() {
        for (int step = 0; step < 8000; step++) {
            boolean equalScores = step / 500 % 2 == 0;
            boolean grows = step / 50 % 2 == 0;
            String name = name();
            assertThat(set.score(bytes(name))).isEqualTo(model.get(name));
            if (model.isEmpty() || random.nextInt(5) < (grows ? 4 : 1)) {
                double score = equalScores ? 1 : score();
                set.put(bytes(name), model.put(name, score + 0.0), score);
            } else {
                readOrRemove(name);
            }
            List<String> ordered = ordered();
            assertThat(names(visitor -> set.visit(End.FIRST, 0, set.size(), this::hold, visitor)))
                    .as("step %d", step)
                    .isEqualTo(ordered);
            assertThat(names(set::forEach)).containsExactlyInAnyOrderElementsOf(ordered);
            assertThat(heldBytes).isZero();
            assertThat(rows.count()).isEqualTo(2L * model.size());
            if (model.containsKey(name)) {
                assertThat(set.rank(bytes(name), scoreOf(name))).isEqualTo(ordered.indexOf(name));
            }
        }
    }

    private void readOrRemove(String name) {
        End from = random.nextBoolean() ? End.FIRST : End.LAST;
        List<String> ordered = from == End.FIRST ? ordered() : ordered().reversed();
        int rank = random.nextInt(model.size());
        int count = random.nextInt(Math.min(4, model.size() - rank + 1));
        Range range = random.nextBoolean()
                ? new Range.Scores(score(), random.nextBoolean(), score(), random.nextBoolean())
                : new Range.Lexical(border(), border());
        List<String> inRange =
                ordered.stream().filter(member -> contains(range, member)).toList();
        assertThat(set.count(range)).isEqualTo(inRange.size());
        int skipped = random.nextInt(inRange.size() + 2);
        assertThat(names(visitor -> set.visit(range, from, skipped, count, this::hold, visitor)))
                .isEqualTo(inRange.stream().skip(skipped).limit(count).toList());
        assertThat(names(visitor -> set.visit(from, rank, count, this::hold, visitor)))
                .isEqualTo(ordered.subList(rank, rank + count));
        switch (random.nextInt(5)) {
            case 0 -> {
                assertThat(set.remove(range)).isEqualTo(inRange.size());
                inRange.forEach(model::remove);
            }
            case 1 -> {
                set.remove(rank, Math.max(1, count), this::hold);
                ordered().subList(rank, rank + Math.max(1, count)).forEach(model::remove);
            }
            case 2 -> {
                String last = ordered.get(Math.max(1, count) - 1);
                set.removeThrough(from, Math.max(1, count), bytes(last), scoreOf(last));
                ordered.subList(0, Math.max(1, count)).forEach(model::remove);
            }
            default -> assertThat(set.remove(bytes(name))).isEqualTo(model.remove(name) != null);
        }
    }

    @Test
    void aQueueNeverPassesTheTombstonesOfEarlierPops() {
        fill(10);
        for (int job = 10; job < 3000; job++) {
            set.put(bytes("" + job), null, job);
            pop(End.FIRST, 1);
        }
        assertThat(rows.scannedTombstones).isZero();
        assertThat(rows.scannedRows).isEqualTo(2990);
    }

    @Test
    void theHeadAnswersForTheEndsAndForRangesOutsideThem() {
        fill(100);
        assertThat(names(visitor -> set.visit(End.LAST, 0, 1, this::hold, visitor)))
                .containsExactly("99");
        assertThat(names(visitor -> set.visit(Range.ALL, End.FIRST, 0, 1, this::hold, visitor)))
                .containsExactly("0");
        assertThat(set.count(new Range.Scores(-9, false, 0, true))).isZero();
        assertThat(set.count(Range.ALL)).isEqualTo(100);
        assertThat(rows.scans + rows.pointReads).isZero();
    }

    @Test
    void aRangeByRankIsFoundFromTheNearerEnd() {
        fill(5000);
        assertThat(names(visitor -> set.visit(End.FIRST, 4997, 2, this::hold, visitor)))
                .containsExactly("4997", "4998");
        assertThat(rows.scannedRows).isLessThan(10);
    }

    @Test
    void aRemovalOfManyMembersKeepsTheEndsExact() {
        fill(5000);
        assertThat(set.remove(new Range.Scores(0, false, 2048, true))).isEqualTo(2048);
        pop(End.LAST, 2950);
        rows.resetCounts();
        assertThat(names(set::forEach)).containsExactly("2048", "2049");
        assertThat(rows.scannedTombstones).isZero();
    }

    @Test
    void theSearchForANewEndStartsBehindTheRemovedMembers() {
        fill(100);
        pop(End.FIRST, 10);
        pop(End.LAST, 10);
        assertThat(rows.scannedTombstones).isZero();
        assertThat(names(set::forEach)).hasSize(80).startsWith("10").endsWith("89");
    }

    @Test
    void aMemberBetweenThoseRemovedByNameBecomesAnEnd() {
        List<String> byScore = List.of("a1", "x", "a2", "y", "b1", "z", "b2");
        byScore.forEach(name -> set.put(bytes(name), null, byScore.indexOf(name)));
        for (String first : List.of("a", "b")) {
            set.remove(new Range.Lexical(
                    new Border(Side.BELOW_NAME, bytes(first)), new Border(Side.BELOW_NAME, bytes(first + "9"))));
        }
        assertThat(names(set::forEach)).containsExactly("x", "y", "z");
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        set.put(bytes("123456789"), null, 1);
        set.put(bytes("a"), null, -2);
        assertThat(rows.get(HexFormat.of().parseHex("01e3069283313233343536373839")))
                .asHexString()
                .isEqualTo("3FF0000000000000");
        String lowest = "023FFFFFFFFFFFFFFF61";
        assertThat(rows.get(HexFormat.of().parseHex(lowest))).isEmpty();
        assertThat(rows.fields()).asHexString().isEqualTo("000A" + lowest + "02BFF0000000000000313233343536373839");
    }

    @Test
    void tiesThatExceedTheMemoryOfAPassComeInOrder() {
        List<String> ties = fillTies(400, 0, 60_000);
        assertThat(names(visitor -> set.visit(End.FIRST, 1, 400, this::hold, visitor))
                        .equals(ties))
                .isTrue();
        for (int rank = 0; rank < 400; rank += 57) {
            int first = rank;
            List<String> found = names(visitor -> set.visit(End.LAST, first + 1, 1, this::hold, visitor));
            assertThat(found.stream().map(ties::indexOf)).containsExactly(399 - rank);
        }
        set.remove(101, 250, this::hold);
        ties.subList(100, 350).clear();
        assertThat(names(visitor -> set.visit(End.FIRST, 1, 150, this::hold, visitor))
                        .equals(ties))
                .isTrue();
        assertThat(heldBytesMax).isBetween(3L << 20, 5L << 20);
        assertThat(heldBytes).isZero();
    }

    @Test
    void tiesThatDifferOnlyAfterWhatAPassKeepsComeInOrder() {
        List<String> ties = fillTies(20, 70_000, 0);
        List<String> found = names(visitor -> set.visit(End.LAST, 4, 10, this::hold, visitor));
        assertThat(found.stream().map(ties::indexOf)).containsExactly(16, 15, 14, 13, 12, 11, 10, 9, 8, 7);
        assertThat(heldBytes).isZero();
    }

    @Test
    void anOffsetAmongTiesTakesFewPasses() {
        List<String> ties = fillTies(2000, 0, 60_000); // The offset has the names of 14 passes.
        List<String> found = names(visitor -> set.visit(Range.ALL, End.FIRST, 1901, 1, this::hold, visitor));
        assertThat(found.stream().map(ties::indexOf)).containsExactly(1900);
        assertThat(rows.scannedRows).isLessThan(9 * 2000);
    }

    @Test
    void longMembersWithoutTiesAreReadOnce() {
        for (int i = 0; i < 1000; i++) {
            set.put(bytes("n".repeat(300) + i), null, i);
        }
        rows.resetCounts();
        assertThat(names(visitor -> set.visit(End.FIRST, 0, 10, this::hold, visitor)))
                .hasSize(10);
        assertThat(rows.scans).isEqualTo(1);
        assertThat(rows.scannedRows).isEqualTo(10);
    }

    /** Adds one group of ties between two short members, and returns it in order. */
    private List<String> fillTies(int members, int commonBytes, int laterBytes) {
        List<String> ties = new ArrayList<>();
        for (int i = 0; i < members; i++) {
            ties.add("n".repeat(256 + commonBytes) + (10_000 + i) + "x".repeat(random.nextInt(laterBytes + 1)));
            set.put(bytes(ties.getLast()), null, 0);
        }
        set.put(bytes("a"), null, 0);
        set.put(bytes("z"), null, 0);
        rows.resetCounts();
        return ties;
    }

    private void hold(long bytes) {
        heldBytes += bytes;
        heldBytesMax = Math.max(heldBytesMax, heldBytes);
    }

    /** Removes members that {@link #fill} has added. */
    private void pop(End from, int count) {
        double end = ScoreKeys.score(new ScoreOrder(rows).end(from));
        int last = (int) end + from.inwards() * (count - 1);
        set.removeThrough(from, count, bytes("" + last), last);
    }

    private void fill(int members) {
        for (int i = 0; i < members; i++) {
            set.put(bytes("" + i), null, i);
        }
        rows.resetCounts();
    }

    private String name() {
        return "n".repeat(random.nextBoolean() ? 0 : random.nextInt(255, 257))
                + "\0a\u00ff".substring(random.nextInt(4))
                + "b".repeat(random.nextInt(3));
    }

    private double score() {
        return SCORES[random.nextInt(SCORES.length)];
    }

    private Border border() {
        return new Border(List.of(Side.values()).get(random.nextInt(3)), bytes(name()));
    }

    private double scoreOf(String name) {
        return model.getOrDefault(name, Double.NaN);
    }

    private boolean contains(Range range, String name) {
        double score = scoreOf(name);
        return switch (range) {
            case Range.Scores(double min, boolean minExcluded, double max, boolean maxExcluded) ->
                (minExcluded ? score > min : score >= min) && (maxExcluded ? score < max : score <= max);
            case Range.Lexical(Border min, Border max) -> isAbove(name, min) && !isAbove(name, max);
        };
    }

    private static boolean isAbove(String name, Border border) {
        int order = name.compareTo(text(border.name()));
        return border.side() != Side.ABOVE_ALL && (order > 0 || (order == 0 && border.side() == Side.BELOW_NAME));
    }

    private List<String> ordered() {
        return model.keySet().stream()
                .sorted(Comparator.comparingDouble(this::scoreOf).thenComparing(Comparator.naturalOrder()))
                .toList();
    }

    private List<String> names(Consumer<Visitor> reader) {
        List<String> names = new ArrayList<>();
        reader.accept(row -> names.add(text(set.name(row))));
        return names;
    }
}
