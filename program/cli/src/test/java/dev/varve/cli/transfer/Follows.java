package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Shell;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Marks a test that provokes advice of import or export, does what it says, and checks that this works. {@link
 * AdviceRuleTest} demands such a test for each advice. The test fails unless a {@link Shell} has printed each row.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(Follows.Printed.class)
@interface Follows {

    /** The rows. Each quotes one string of the product, with its commands and options. {@code ...} omits words. */
    String[] value();

    /** Compares the rows of a test with the output of its commands. */
    final class Printed implements BeforeEachCallback, AfterEachCallback {
        private final List<String> outputs = new CopyOnWriteArrayList<>();

        static Pattern pattern(String row) {
            return Pattern.compile(Stream.of(row.split(" ?\\.\\.\\. ?", -1))
                    .map(Pattern::quote)
                    .collect(Collectors.joining(".*")));
        }

        @Override
        public void beforeEach(ExtensionContext context) {
            outputs.clear();
            Shell.observer = output -> outputs.add(output.replaceAll("\\s+", " "));
        }

        @Override
        public void afterEach(ExtensionContext context) {
            Shell.observer = _ -> {};
            if (context.getExecutionException().isEmpty()) {
                assertThat(context.getRequiredTestMethod()
                                .getAnnotation(Follows.class)
                                .value())
                        .as(() -> "rows that no command has printed: " + outputs)
                        .allMatch(row -> outputs.stream().anyMatch(pattern(row).asPredicate()));
            }
        }
    }
}
