package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AbsencesTest {

    private final List<String> said = new ArrayList<>();
    private final List<String> warnings = new ArrayList<>();
    private final Absences absences = new Absences(warnings::add, said::add);

    @Test
    void anAbsenceIsSaidOnceAndSoIsItsEnd() {
        absences.look(Map.of("a", "the connection was closed"), 0);
        assertThat(said).as("it may be back in a moment").isEmpty();
        for (int i = 0; i < 9; i++) {
            absences.look(Map.of("a", "connection refused"), 0);
        }
        assertThat(said).containsExactly("node a gets no log: connection refused");
        absences.look(Map.of(), 0);
        absences.look(Map.of(), 0);
        assertThat(said).containsExactly("node a gets no log: connection refused", "node a gets log again");
    }

    @Test
    void onlyAnAbsenceThatLastsGetsAWarning() {
        Map<String, String> gone = Map.of("a", "connection refused");
        absences.look(gone, 0);
        absences.look(gone, 1);
        absences.look(gone, Absences.WARN_NANOS - 1);
        absences.look(Map.of(), Absences.WARN_NANOS);
        for (int i = 0; i < 3; i++) {
            absences.look(gone, 2 * Absences.WARN_NANOS);
        }
        assertThat(warnings).as("two restarts").isEmpty();

        absences.look(gone, 3 * Absences.WARN_NANOS);
        absences.look(gone, 9 * Absences.WARN_NANOS);
        assertThat(warnings)
                .containsExactly("node a gets no log, and has been unreachable for a minute: connection refused");
    }

    @Test
    void whoLeadsNoLongerSaysNothing() {
        absences.look(Map.of("a", "connection refused"), 0);
        absences.look(Map.of("a", "connection refused"), 0);
        said.clear();
        absences.forget();
        absences.look(Map.of(), 0);
        assertThat(said).isEmpty();
    }
}
