package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** A new format needs a {@link RuleSource}, so that {@link SuccessRuleTest} tries it. This runs in the quick tests. */
class RuleSourceTest {

    @Test
    void eachFormatHasItsRow() {
        assertThat(Stream.of(RuleSource.values()).map(each -> String.valueOf(each.format)))
                .containsAll(Stream.concat(Stream.of(SourceFormat.values()), Stream.of(TransferFormat.values()))
                        .map(Object::toString)
                        .toList());
    }
}
