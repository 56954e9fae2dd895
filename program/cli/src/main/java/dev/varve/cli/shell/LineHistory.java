package dev.varve.cli.shell;

import dev.varve.cli.Paths;
import dev.varve.storage.io.PrivateFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Pattern;
import org.jline.reader.impl.history.DefaultHistory;

/** The lines of earlier sessions. The file has no line with a secret, and a full disk is no reason to complain. */
final class LineHistory extends DefaultHistory {

    /** A secret of Varve, a password in a URL, or the value of an option or variable that is called so. */
    private static final Pattern SECRET =
            Pattern.compile("vrv_[a-z0-9]{8}_|://[^/\\s]*@|(?i:secret|password|token)(=|['\"]?\\s+['\"]?)\\S");

    /** {@code --secret-file} is the name of a file, and {@code user secret} that of a command. */
    private static final Pattern HARMLESS = Pattern.compile("\\buser\\s+secret\\s");

    /**
     * Returns the file, which only its owner can read.
     *
     * @throws IOException if the user has no directory for it, or it cannot be written
     */
    static Path file(Map<String, String> environment) throws IOException {
        Path state = Paths.state(environment);
        if (state == null) {
            throw new IOException("There is no home directory");
        }
        Path file = state.resolve("varve").resolve("shell-history");
        PrivateFiles.createDirectories(state.resolve("varve"));
        PrivateFiles.touchOwnerOnly(file);
        return file;
    }

    @Override
    public boolean isPersistable(Entry entry) {
        return !hasSecret(entry.line());
    }

    static boolean hasSecret(String line) {
        return SECRET.matcher(HARMLESS.matcher(line).replaceAll("")).find();
    }

    @Override
    public void load() {
        try {
            super.load();
        } catch (IOException | IllegalArgumentException unreadable) {
            // The session begins without history.
        }
    }

    @Override
    public void save() {
        try {
            super.save();
        } catch (IOException full) {
            // The line stays in memory.
        }
    }
}
