package dev.varve.transfer.text;

import dev.varve.transfer.TransferException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;

/** Refuses a source without content. It is what a failed command leaves, so its import is no success. */
public final class EmptyInput {

    private EmptyInput() {}

    public static TransferException refusal(String name) {
        return new TransferException(name + " is empty, so nothing was imported. A failed export or download leaves"
                + " such a source: repeat that step. If that step had no keys to write, there is nothing to import.");
    }

    /** Throws if a file has only a byte order mark, white space and zeros once it is decompressed. */
    public static void refuse(Path file) {
        try (InputStream in =
                new BufferedInputStream(Unpacked.open(file.toString(), () -> Files.newInputStream(file), _ -> {}))) {
            InputStream text = TextInput.marked(in, false);
            for (int b = text.read(); b >= 0; b = text.read()) {
                if (b != 0 && !Character.isWhitespace(b)) {
                    return;
                }
            }
        } catch (IOException e) {
            return; // The reader of the format meets the same failure, and reports it.
        }
        throw refusal(file.toString());
    }
}
