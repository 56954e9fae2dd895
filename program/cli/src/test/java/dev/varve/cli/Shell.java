package dev.varve.cli;

import dev.varve.storage.io.Ticker;
import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Runs command lines in this process, and keeps what they print. */
public final class Shell {

    /** Gets the output and the errors of each command of any shell. */
    public static volatile Consumer<String> observer = _ -> {};

    /** The variables that commands see. */
    public final Map<String, String> environment = new HashMap<>();

    /** Why standard output takes no more than {@link #outBytesMax}. */
    public IOException outFailure = new IOException("No space left on device");

    public int outBytesMax = Integer.MAX_VALUE;

    /** Whether people read standard output. */
    public boolean outTerminal;

    /** What somebody types when asked for a secret; null if standard input is no terminal. */
    public @Nullable String typed;

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final ByteArrayOutputStream err = new ByteArrayOutputStream();
    private byte[] input = new byte[0];

    public Shell input(byte[] bytes) {
        input = bytes;
        return this;
    }

    /** Runs a command and returns its exit code. */
    public int run(String... arguments) {
        return run(Ticker.system(), arguments);
    }

    /**
     * Runs a command by a clock that advances an hour at each read. So the command gives up a wait after the first
     * attempt, while each request has its usual timeout.
     */
    public int runOutOfTime(String... arguments) {
        AtomicLong nanos = new AtomicLong();
        return run(() -> nanos.addAndGet(TimeUnit.HOURS.toNanos(1)), arguments);
    }

    private int run(Ticker ticker, String[] arguments) {
        out.reset();
        err.reset();
        Console console = new Console(
                new ByteArrayInputStream(input),
                new BufferedOutputStream(new Limited()),
                new PrintStream(err, true, StandardCharsets.UTF_8),
                false,
                environment,
                ticker,
                outTerminal,
                typed == null ? null : () -> typed);
        int exitCode = Main.execute(console, arguments);
        observer.accept(out() + err());
        return exitCode;
    }

    /** Standard output, until its disk is full or its reader has gone. */
    private final class Limited extends OutputStream {
        @Override
        public void write(int b) throws IOException {
            if (out.size() >= outBytesMax) {
                throw outFailure;
            }
            out.write(b);
        }
    }

    public byte[] outBytes() {
        return out.toByteArray();
    }

    public String out() {
        return out.toString(StandardCharsets.UTF_8);
    }

    public String err() {
        return err.toString(StandardCharsets.UTF_8);
    }
}
