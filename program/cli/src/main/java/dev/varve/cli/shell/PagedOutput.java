package dev.varve.cli.shell;

import dev.varve.cli.StandardOutput;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.ProcessBuilder.Redirect;
import org.jline.terminal.Size;
import org.jspecify.annotations.Nullable;

/**
 * What one command prints. It is held back until the command has ended, or the screen is full: then a pager shows it.
 * For one thread.
 */
final class PagedOutput extends OutputStream {

    private final OutputStream terminal;
    private final Size screen;
    private final String pager;
    private final ByteArrayOutputStream held = new ByteArrayOutputStream();
    private int rows;
    private int column;

    /** The pager, once the screen was full. */
    private @Nullable Process process;

    private @Nullable OutputStream toPager;

    /** @param pager a command for {@code sh} */
    PagedOutput(OutputStream terminal, Size screen, String pager) {
        this.terminal = terminal;
        this.screen = screen;
        this.pager = pager;
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        if (toPager == null) {
            held.write(bytes, offset, length);
            for (int i = offset; i < offset + length; i++) {
                count(bytes[i]);
            }
            if (rows >= screen.getRows()) {
                startPager();
            }
        } else {
            toPager.write(bytes, offset, length);
        }
    }

    /** Characters outside of ASCII count as one column, whatever their width. */
    private void count(byte b) {
        boolean begins = (b & 0xC0) != 0x80;
        column += begins ? 1 : 0;
        if (b == '\n' || column > screen.getColumns()) {
            rows++;
            column = b == '\n' ? 0 : 1;
        }
    }

    private void startPager() throws IOException {
        ProcessBuilder builder = new ProcessBuilder("sh", "-c", pager)
                .redirectOutput(Redirect.INHERIT)
                .redirectError(Redirect.INHERIT);
        builder.environment().putIfAbsent("LESS", "FRX"); // As git does: end if all fits, and leave the text there.
        process = builder.start();
        toPager = new StandardOutput(process.getOutputStream(), true);
        held.writeTo(toPager);
        held.reset();
    }

    @Override
    public void flush() throws IOException {
        if (toPager != null) {
            toPager.flush();
        }
    }

    /** Shows what was held back, or waits until the reader has left the pager. */
    void finish() throws IOException {
        if (process == null || toPager == null) {
            held.writeTo(terminal);
            terminal.flush();
            return;
        }
        try {
            toPager.close();
        } catch (IOException left) {
            // The reader does not want the rest.
        }
        OwnProcess.await(process);
    }
}
