package dev.varve.cli;

import java.util.function.Function;

/** A command that was given something wrong: shown as one line, and the program ends with {@link ExitCode#USAGE}. */
public final class Usage extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public Usage(String message) {
        super(message);
    }

    /**
     * The value of an option, if it lies between two others.
     *
     * @param show how people write such a value
     * @throws Usage if it does not; the message names the option
     */
    public static <T extends Comparable<T>> T unlessWithin(
            String option, T value, T min, T max, Function<T, String> show) {
        if (value.compareTo(min) < 0 || value.compareTo(max) > 0) {
            throw new Usage(option + " is " + show.apply(value) + ", but must be between " + show.apply(min) + " and "
                    + show.apply(max) + ".");
        }
        return value;
    }
}
