package dev.varve.bench.everything;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TemplateTest {

    private static List<List<String>> expand(String text) {
        return new Template(text).expand(new Input(7, 3), Map.of("script", "return 1"));
    }

    @Test
    void aPartIsRepeatedForEachNumber() {
        assertThat(expand("MULTI ; <SET $out# $even ;> EXEC"))
                .containsExactly(
                        List.of("MULTI"),
                        List.of("SET", "100007:out1", "2"),
                        List.of("SET", "100007:out2", "4"),
                        List.of("SET", "100007:out3", "6"),
                        List.of("EXEC"));
        assertThat(expand("[<\"m#\"|,>] >")).containsExactly(List.of("[\"m1\",\"m2\",\"m3\"]", ">"));
    }

    @Test
    void aPlaceholderIsOneWord() {
        assertThat(expand("EVAL $script $n $mid")).containsExactly(List.of("EVAL", "return 1", "3", "1"));
    }

    @Test
    void aRowHasTwoSizesAndRunsColdOnlyIfThatMatters() {
        assertThat(List.of("PING", "ECHO $value", "INCR $number", "HLEN $hash"))
                .map(RequestRows::parse)
                .map(row -> List.of(row.isSized(), row.readsStore()))
                .containsExactly(
                        List.of(false, false), List.of(true, false), List.of(false, true), List.of(true, true));
    }
}
