package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

/** Lets a missing row fail the quick build too, which leaves out the tests that use the rows. */
class RequestsTest {

    @Test
    void anEntryWithoutARowIsFound() {
        List<Row> fewer = Requests.all().stream()
                .filter(row -> !row.line().startsWith("getset ")
                        && !row.line().equals("script flush")
                        && !row.line().startsWith("DELETE /v1/key?"))
                .toList();

        assertThat(Requests.withoutRow(fewer)).containsExactlyInAnyOrder("getset", "script flush", "DELETE /v1/key");
    }
}
