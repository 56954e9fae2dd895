package dev.varve.cli.backup;

import dev.varve.cli.Durations;
import java.time.Duration;
import picocli.CommandLine.ITypeConverter;

/**
 * The value of {@code --keep}.
 *
 * @param mayMeanMonths true if its unit was {@code m}
 */
record Keep(Duration length, boolean mayMeanMonths) {

    static final class Converter implements ITypeConverter<Keep> {
        @Override
        public Keep convert(String text) {
            return new Keep(new Durations().convert(text), text.endsWith("m"));
        }
    }
}
