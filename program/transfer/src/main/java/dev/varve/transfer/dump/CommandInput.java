package dev.varve.transfer.dump;

import dev.varve.transfer.text.CountedInput;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Reads the commands of an AOF file or of Redis's stream for replicas. */
public final class CommandInput {

    /** The limit of Redis for a string. */
    private static final int STRING_BYTES_MAX = 512 << 20;

    /** The bytes are no command. */
    public static final class MalformedException extends IOException {
        private static final long serialVersionUID = 1L;

        MalformedException() {
            super("this is not a command of Redis, with CR LF after each line and no other blanks or marks");
        }
    }

    private CommandInput() {}

    /**
     * Returns the words of the next command, or null at the end. Skips empty lines and annotations.
     *
     * @throws EOFException if the input ends within a command
     */
    public static byte @Nullable [][] read(CountedInput in) throws IOException {
        while (in.peek() == '#' || in.peek() == '\n' || in.peek() == '\r') {
            if (in.peek() == '\r') {
                require(next(in) == '\r' && in.peek() == '\n');
            }
            while (next(in) != '\n') {
                // The line is skipped.
            }
        }
        if (in.peek() < 0) {
            return null;
        }
        List<byte[]> words = new ArrayList<>();
        for (int left = number(in, '*', Integer.MAX_VALUE); left > 0; left--) {
            // This allocates only for bytes that have arrived, whatever a damaged length says.
            words.add(in.readNBytes(number(in, '$', STRING_BYTES_MAX)));
            require(next(in) == '\r' && next(in) == '\n');
        }
        require(!words.isEmpty());
        return words.toArray(byte[][]::new);
    }

    private static int number(CountedInput in, char mark, int max) throws IOException {
        require(next(in) == mark);
        long number = 0;
        int digit = next(in);
        do {
            number = 10 * number + digit - '0';
            require(digit >= '0' && digit <= '9' && number <= max);
            digit = next(in);
        } while (digit != '\r');
        require(next(in) == '\n');
        return (int) number;
    }

    private static int next(CountedInput in) throws IOException {
        int next = in.read();
        if (next < 0) {
            throw new EOFException();
        }
        return next;
    }

    private static void require(boolean holds) throws MalformedException {
        if (!holds) {
            throw new MalformedException();
        }
    }
}
