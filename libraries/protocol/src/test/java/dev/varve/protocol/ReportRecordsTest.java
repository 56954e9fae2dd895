package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.protocol.NodeReports.Missing;
import dev.varve.protocol.NodeReports.Node;
import dev.varve.protocol.TopLoad.Load;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The reports are read as they were written, and a hidden key leaves no trace in them. */
class ReportRecordsTest {

    private static final List<ShownKey> KEYS = List.of(
            ShownKey.of("m/\"ü😀\"\n"),
            ShownKey.of(""),
            ShownKey.of("(hidden)"),
            ShownKey.of(new byte[] {(byte) 0xff, 0}),
            ShownKey.shortened(new byte[1000]),
            ShownKey.HIDDEN);

    private static boolean isOwn(byte[] key) {
        return new String(key, UTF_8).startsWith("m/");
    }

    private static <T> void assertReadAsWritten(NodeReports.Form<T> form, T report) {
        NodeReports<T> answer = new NodeReports<>(
                List.of(new Node<>("b", report), new Node<>("a", report)), List.of(new Missing("c", Missing.OLDER)));
        assertThat(form.parse(form.toJson(answer))).isEqualTo(answer);
    }

    private static SlowRequests.Entry slow(@Nullable ShownKey key) {
        List<SlowRequests.Stage> stages = List.of(new SlowRequests.Stage("disk", 7), new SlowRequests.Stage("new", 2));
        return new SlowRequests.Entry(
                3, Instant.EPOCH, 9, "http", "GET /read", key, null, "[::1]:5", 1L << 40, 2, "ok", stages, 1);
    }

    private static TopLoad top(List<ShownKey> keys) {
        Load load = new Load(1, 2, 3, 4);
        List<TopLoad.Entry> entries =
                keys.stream().map(key -> new TopLoad.Entry(key, load)).toList();
        List<TopLoad.Entry> names = List.of(new TopLoad.Entry(ShownKey.of("ann"), load));
        return new TopLoad(List.of(new TopLoad.Window(10, 9_000, load, entries, entries, names, names)));
    }

    private static TopLoad topOfShards(ShownKey middle) {
        Load load = new Load(1, 2, 3, 4);
        List<TopLoad.Shard> shards = List.of(new TopLoad.Shard(2, load, middle), new TopLoad.Shard(1, load, null));
        List<TopLoad.Entry> none = List.of();
        return new TopLoad(List.of(new TopLoad.Window(10, 9_000, load, none, none, none, none, shards, Load.NONE)));
    }

    @Test
    void onlyItsReadersSeeTheMiddleOfAShard() {
        TopLoad own = topOfShards(ShownKey.of("m/own"));
        assertThat(own.shownIf(ReportRecordsTest::isOwn)).isEqualTo(own);
        assertThat(topOfShards(ShownKey.of("a")).shownIf(ReportRecordsTest::isOwn))
                .isEqualTo(topOfShards(ShownKey.HIDDEN));
        assertThat(TopLoad.FORM.toJson(NodeReports.of("n", top(KEYS)))).doesNotContain("shards", "spanning");
    }

    @Test
    void reportsAreReadAsTheyWereWritten() {
        History.Series series = new History.Series("reads", "1/s", new double[] {Double.NaN, 0.25});
        assertReadAsWritten(History.FORM, new History(2, List.of(1_798_020_000L, 1_798_020_002L), List.of(series)));
        assertReadAsWritten(
                SlowRequests.FORM,
                new SlowRequests(
                        -1,
                        17,
                        Stream.concat(KEYS.stream().map(ReportRecordsTest::slow), Stream.of(slow(null)))
                                .toList()));
        assertReadAsWritten(TopLoad.FORM, top(KEYS));
        KEYS.forEach(middle -> assertReadAsWritten(TopLoad.FORM, topOfShards(middle)));
        List<SpaceUsage.Child> children = List.of(
                new SpaceUsage.Child(KEYS.get(0), true, 1, 2, true),
                new SpaceUsage.Child(KEYS.get(3), true, 3, 4, false),
                new SpaceUsage.Child(KEYS.get(3), false, 1, 4, false));
        assertReadAsWritten(SpaceUsage.FORM, new SpaceUsage(5, 10, true, false, 6, children));
    }

    @Test
    void valuesOfAHistoryAreShort() {
        double[] values = {0, 4.2e-5f, 1 / 3f, 999.96, 12_345.6, 1e13, Double.NaN, Double.POSITIVE_INFINITY};
        History history = new History(2, List.of(), List.of(new History.Series("a", "s", values)));
        assertThat(History.FORM.toJson(NodeReports.of("n", history)))
                .contains("[0,0.000042,0.333,1000,12346,10000000000000,null,null]");
    }

    @Test
    void aSeriesThatTheServerLacksHasNoValues() {
        History history = History.FORM.parse("""
                        {"nodes":[{"node":"a","new":1,"stepSeconds":2,"times":[2],"series":[]}]}""").own();
        assertThat(history.of(HistorySeries.LAG).values()).containsExactly(Double.NaN);
    }

    @Test
    void anAnswerOfAnotherFormIsRefused() {
        for (String json : List.of("{}", """
                {"nodes":[{"node":"a","stepSeconds":2,"times":[2],"series":[{"name":"a","unit":"s"}]}]}""")) {
            assertThatThrownBy(() -> History.FORM.parse(json)).isInstanceOf(UnexpectedAnswerException.class);
        }
    }

    @Test
    void aLongKeyIsCutBetweenCharacters() {
        ShownKey key = ShownKey.shortened(("a" + "😀".repeat(100)).getBytes(UTF_8));
        assertThat(key).hasToString("a" + "😀".repeat(63) + "...");
        assertThat(ShownKey.shortened(new byte[ShownKey.BYTES_MAX]).isCut()).isFalse();
    }

    /** Neither the length of a hidden key shows, nor its place in the order of keys. */
    @Test
    void reportsThatDifferOnlyInHiddenKeysLookTheSame() {
        ShownKey own = ShownKey.of("m/own");
        ShownKey before = ShownKey.of("a");
        ShownKey after = ShownKey.shortened("z".repeat(1000).getBytes(UTF_8));

        TopLoad shown = top(List.of(before, own)).shownIf(ReportRecordsTest::isOwn);

        assertThat(shown).isEqualTo(top(List.of(own, after)).shownIf(ReportRecordsTest::isOwn));
        assertThat(shown).isEqualTo(top(List.of(own, ShownKey.HIDDEN)));
        assertThat(slow(before).shownIf(ReportRecordsTest::isOwn))
                .isEqualTo(slow(after).shownIf(ReportRecordsTest::isOwn));
        assertThat(slow(own).shownIf(ReportRecordsTest::isOwn)).isEqualTo(slow(own));
    }
}
