package dev.varve.cli.shell;

import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import org.jline.terminal.Terminal;
import org.jline.utils.NonBlockingInputStream;

/** Standard input of one command: what is typed until Ctrl-D. Unlike that of the process, Ctrl-C ends the reading. */
final class TerminalInput extends InputStream {

    private static final long WAIT_MILLIS = 60_000;

    private final Terminal terminal;
    private boolean ended;

    TerminalInput(Terminal terminal) {
        this.terminal = terminal;
    }

    @Override
    public int read() throws IOException {
        NonBlockingInputStream in = (NonBlockingInputStream) terminal.input();
        int read = ended ? -1 : NonBlockingInputStream.READ_EXPIRED;
        while (read == NonBlockingInputStream.READ_EXPIRED) {
            try {
                read = in.read(WAIT_MILLIS);
            } catch (InterruptedIOException e) {
                Thread.currentThread().interrupt();
                throw e;
            }
        }
        ended = read < 0;
        return read;
    }

    /** Returns one byte, so that nobody waits for more than was typed. */
    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        int read = length == 0 ? -1 : read();
        if (read < 0) {
            return length == 0 ? 0 : -1;
        }
        bytes[offset] = (byte) read;
        return 1;
    }
}
