package dev.varve.cli;

import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The option with which a list of keys is grouped into folders. */
public final class SeparatorOption {

    @Option(
            names = "--separator",
            paramLabel = "TEXT",
            description =
                    "Text that ends the name of a folder. Default: a colon if PREFIX ends with one, else a slash.")
    private @Nullable String separator;

    public boolean isGiven() {
        return separator != null;
    }

    /**
     * Returns the separator for the keys under a prefix.
     *
     * @throws Usage if it is empty
     */
    public byte[] of(byte[] prefix) {
        if (separator == null) {
            return new byte[] {(byte) (prefix.length > 0 && prefix[prefix.length - 1] == ':' ? ':' : '/')};
        }
        return bytes(separator);
    }

    /**
     * Returns the bytes of a given separator.
     *
     * @throws Usage if it is empty
     */
    public static byte[] bytes(String separator) {
        if (separator.isEmpty()) {
            throw new Usage("--separator is empty. Give at least one character, such as / or :.");
        }
        return ArgumentText.bytes("--separator", separator, "choose another separator");
    }
}
