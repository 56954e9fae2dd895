package dev.varve.cli;

import java.nio.charset.StandardCharsets;

/** Text of the command line that becomes data. */
public final class ArgumentText {

    private ArgumentText() {}

    /**
     * The text in UTF-8.
     *
     * @param what what it is, such as "The key"
     * @param otherwise how else it can be given
     * @throws Usage if the JVM could not read all of it, in whose place it has put U+FFFD
     */
    public static byte[] bytes(String what, String text, String otherwise) {
        if (text.indexOf('\uFFFD') >= 0) {
            throw new Usage(
                    what + " '" + text + "' is not readable in this locale. Set LC_ALL=C.UTF-8, or " + otherwise + ".");
        }
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
