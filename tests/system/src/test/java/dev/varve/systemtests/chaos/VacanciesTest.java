package dev.varve.systemtests.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.chaos.Vacancies.Attempt;
import java.util.List;
import org.junit.jupiter.api.Test;

class VacanciesTest {

    @Test
    void aTransactionMayCommitIfItsKeyWasNotCreatedAndMayAlwaysFail() {
        assertThat(List.of(
                        new Attempt("k", "1", "1", false, true),
                        new Attempt("k", "1", "1", true, false),
                        new Attempt("k", "1", "1", false, false)))
                .noneMatch(Attempt::isWrong);
    }

    @Test
    void aCommitAfterAnAcknowledgedOrRacingCreationIsWrong() {
        assertThat(List.of(new Attempt("k", "1", "1", true, true), new Attempt("k", "1", "2", false, true)))
                .allMatch(Attempt::isWrong);
    }
}
