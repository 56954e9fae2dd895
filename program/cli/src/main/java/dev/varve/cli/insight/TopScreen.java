package dev.varve.cli.insight;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import org.jline.terminal.Attributes;
import org.jline.terminal.Size;
import org.jline.terminal.Terminal;
import org.jline.utils.NonBlockingReader;

/** Keeps a view on the alternate screen of a terminal until the user quits, and then restores the terminal. */
final class TopScreen {

    /** Changes to the alternate screen, hides the cursor, and turns off the wrapping of lines. */
    static final String ENTER = "\033[?1049h\033[?25l\033[?7l";

    static final String LEAVE = "\033[0m\033[?7h\033[?25h\033[?1049l";

    private static final int CTRL_C = 3;
    private static final int CTRL_D = 4;
    private static final int CTRL_L = 12;

    /** How soon the screen follows a new snapshot or a new size. */
    private static final long WAIT_MILLIS = 200;

    /** For a terminal that does not know its size, as in a container. */
    private static final Size DEFAULT_SIZE = Size.of(80, 24);

    private final Terminal terminal;
    private final OutputStream out;
    private final boolean colours;

    /** What the screen shows. Guarded by this, like {@link #left}. */
    private String shown = "";

    private boolean left;

    /** @param out the output of the terminal. Unlike its writer, it stays open while the JVM shuts down */
    TopScreen(Terminal terminal, OutputStream out, boolean colours) {
        this.terminal = terminal;
        this.out = out;
        this.colours = colours;
    }

    void run(TopFeed feed, TopView first) throws IOException {
        Attributes before = terminal.enterRawMode();
        Thread onSignal = Thread.ofPlatform().name("varve-top-exit").unstarted(this::leave);
        Runtime.getRuntime().addShutdownHook(onSignal); // JLine has its own hook for the attributes.
        try {
            Attributes raw = terminal.getAttributes();
            raw.setLocalFlag(Attributes.LocalFlag.ISIG, false); // Ctrl-Z would leave the shell on this screen.
            terminal.setAttributes(raw);
            write(ENTER);
            follow(feed, first);
        } finally {
            leave();
            terminal.setAttributes(before);
        }
        Runtime.getRuntime().removeShutdownHook(onSignal);
    }

    private void follow(TopFeed feed, TopView first) throws IOException {
        TopView view = first;
        while (true) {
            Size size = terminal.getSize();
            size = size.getColumns() > 0 && size.getRows() > 0 ? size : DEFAULT_SIZE;
            draw(view.screen(feed.snapshot(), feed.outage(), size.getColumns(), size.getRows()), size.getColumns());
            switch (terminal.reader().read(WAIT_MILLIS)) {
                case 'q', 'Q', CTRL_C, CTRL_D, NonBlockingReader.EOF -> {
                    return;
                }
                case 'b' -> view = view.withOtherRank();
                case 'w' -> view = view.withOtherPeriod();
                case CTRL_L -> forget();
                default -> {}
            }
        }
    }

    private synchronized void forget() {
        shown = "";
    }

    /** Overwrites each row, since clearing the screen would flicker. */
    private synchronized void draw(List<TopView.Line> lines, int columns) throws IOException {
        StringBuilder frame = new StringBuilder();
        for (int row = 0; row < lines.size(); row++) {
            TopView.Line line = lines.get(row);
            frame.append("\033[")
                    .append(row + 1)
                    .append(";1H\033[")
                    .append(code(line.style()))
                    .append('m');
            frame.append(line.text()).append("\033[0m");
            if (Widths.of(line.text()) < columns) { // In a full row it would erase the last character.
                frame.append("\033[K");
            }
        }
        if (!shown.contentEquals(frame)) {
            shown = frame.toString();
            write(shown);
        }
    }

    private String code(TopView.Style style) {
        return switch (style) {
            case PLAIN -> "0";
            case TITLE -> "1";
            case GOOD -> colours ? "32" : "0";
            case NOTE -> colours ? "33" : "0";
            case BAD -> colours ? "1;31" : "1";
        };
    }

    private synchronized void write(String text) throws IOException {
        if (!left) {
            out.write(text.getBytes(UTF_8));
            out.flush();
        }
    }

    private synchronized void leave() {
        try {
            write(LEAVE);
        } catch (IOException gone) {
            // The terminal was closed, so there is nothing to restore.
        }
        left = true;
    }
}
