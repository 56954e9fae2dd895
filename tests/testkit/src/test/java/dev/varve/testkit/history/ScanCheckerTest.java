package dev.varve.testkit.history;

import static dev.varve.testkit.history.Outcome.Kind.DONE;
import static dev.varve.testkit.history.Outcome.Kind.REFUSED;
import static dev.varve.testkit.history.Outcome.Kind.UNKNOWN;
import static dev.varve.testkit.history.SetCommand.UNSEEN;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.history.SetCommand.Change;
import dev.varve.testkit.history.SetCommand.Found;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ScanCheckerTest {

    private static final String NO_ORDER = "the writes have no order";
    private static final String NO_MOMENT = "a read shows no single moment";

    private final ScanChecker checker = new ScanChecker();

    private static Change creates(String... keys) {
        return new Change(Set.of(keys), Set.of());
    }

    private static SetCommand write(long begin, long end, Outcome.Kind outcome, Change change) {
        return new SetCommand("write", begin, end, outcome, UNSEEN, change, UNSEEN);
    }

    private static SetCommand sale(long begin, long end, int counted, String key) {
        return new SetCommand("sale", begin, end, DONE, new Found.Count(counted), creates(key), UNSEEN);
    }

    private static SetCommand count(long begin, long end, int count) {
        return new SetCommand("count", begin, end, DONE, new Found.Count(count), Change.NONE, UNSEEN);
    }

    private static SetCommand list(long begin, long end, String... keys) {
        return new SetCommand("list", begin, end, DONE, new Found.Keys(Set.of(keys)), Change.NONE, UNSEEN);
    }

    private String check(Set<String> listed, SetCommand... round) {
        return String.join("\n", checker.check(List.of(round), listed));
    }

    @Test
    void overlappingCommandsMayTakeEffectInAnyOrder() {
        assertThat(check(
                        Set.of("a", "b", "c"),
                        sale(1, 9, 2, "a"),
                        sale(2, 8, 0, "b"),
                        write(2, 3, UNKNOWN, creates("c")),
                        write(2, 3, REFUSED, creates("d")),
                        list(4, 5, "b"),
                        count(6, 7, 3)))
                .isEmpty();
    }

    @Test
    void twoSalesOfTheLastSeatAreFound() {
        assertThat(check(Set.of("a", "b"), sale(1, 9, 0, "a"), sale(1, 9, 0, "b")))
                .startsWith(NO_ORDER);
    }

    @Test
    void aScanMustSeeTheChangesOfItsOwnCommand() {
        assertThat(check(Set.of("a"), new SetCommand("", 1, 2, DONE, UNSEEN, creates("a"), new Found.Count(1))))
                .isEmpty();
        assertThat(check(Set.of("a", "b"), new SetCommand("", 3, 4, DONE, UNSEEN, creates("b"), new Found.Count(1))))
                .startsWith(NO_ORDER);
    }

    @Test
    void aCountOrListingOfTwoMomentsIsFound() {
        assertThat(check(Set.of("a", "z"), write(1, 9, DONE, creates("a", "z")), count(2, 3, 1)))
                .startsWith(NO_MOMENT);
        assertThat(check(
                        Set.of("a", "b", "y", "z"),
                        write(11, 12, DONE, creates("b")),
                        write(13, 14, DONE, creates("y")),
                        list(10, 15, "a", "y", "z")))
                .startsWith(NO_MOMENT);
    }

    @Test
    void aStaleCountIsFound() {
        assertThat(check(Set.of("a"), write(1, 2, DONE, creates("a")), count(3, 4, 0)))
                .startsWith(NO_MOMENT);
    }

    @Test
    void aWriteWithAnUnknownOutcomeMayTakeEffectOnceInALaterRound() {
        assertThat(check(Set.of(), write(1, 2, UNKNOWN, creates("a", "z")))).isEmpty();
        assertThat(check(Set.of("a", "z"), count(3, 4, 0), count(5, 6, 2))).isEmpty();
        assertThat(check(Set.of(), write(7, 8, DONE, new Change(Set.of(), Set.of("a", "z")))))
                .isEmpty();

        assertThat(check(Set.of("a", "z"))).startsWith(NO_ORDER);
    }

    @Test
    void aLostTornOrRefusedWriteIsFoundInTheLastListing() {
        assertThat(check(Set.of(), write(1, 2, DONE, creates("a")))).startsWith(NO_ORDER);
        assertThat(check(Set.of("b"), write(3, 4, UNKNOWN, creates("b", "y")))).startsWith(NO_ORDER);
        assertThat(check(Set.of("b", "c"), write(5, 6, REFUSED, creates("c")))).startsWith(NO_ORDER);
    }
}
