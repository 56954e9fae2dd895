package dev.varve.redis;

import dev.varve.sequencer.operations.Numbers;
import java.util.List;

/**
 * The arguments that {@code FIELDS count} introduces. The <i>width</i> is the number of arguments for each field.
 *
 * @param first the index of the first field
 * @param end the index behind the list
 */
record FieldList(int first, int end) {

    /** As in Redis 8.8, these may follow the list. Another word there gets the error of Redis 7.4. */
    private static final List<String> OPTIONS =
            List.of("NX", "XX", "GT", "LT", "FNX", "FXX", "EX", "PX", "EXAT", "PXAT", "KEEPTTL", "PERSIST");

    /** Reads a list that has the word {@code FIELDS} at an index, and ends the command. */
    static FieldList last(Arguments arguments, int index, int width, String notPositive) {
        if (index + 1 >= arguments.size() || !arguments.is(index, "FIELDS")) {
            throw new CommandException("ERR Mandatory argument FIELDS is missing or not at the right position");
        }
        Long count = Numbers.parse(arguments.bytes(index + 1));
        int rest = arguments.size() - index - 2;
        if (count == null || count < 1) {
            throw new CommandException(notPositive);
        } else if (count != rest / width || rest % width != 0) {
            throw new CommandException("ERR The `numfields` parameter must match the number of arguments");
        }
        return new FieldList(index + 2, arguments.size());
    }

    /** Like {@link #last}, but options may follow. */
    static FieldList beforeOptions(Arguments arguments, int index, int width, String notPositive) {
        int option = optionBehind(arguments, index, width);
        return option > 0 ? new FieldList(index + 2, option) : last(arguments, index, width, notPositive);
    }

    /** Returns the index of the option that follows the list at an index; 0 if there is none. */
    private static int optionBehind(Arguments arguments, int index, int width) {
        int rest = arguments.size() - index - 2;
        Long count = rest > 0 && arguments.is(index, "FIELDS") ? Numbers.parse(arguments.bytes(index + 1)) : null;
        if (count == null || count < 1 || count > (rest - 1) / width) {
            return 0;
        }
        int end = index + 2 + count.intValue() * width;
        return OPTIONS.stream().anyMatch(option -> arguments.is(end, option)) ? end : 0;
    }
}
