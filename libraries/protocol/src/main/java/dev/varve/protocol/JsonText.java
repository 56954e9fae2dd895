package dev.varve.protocol;

/** Decides whether JSON has valid UTF-8 as text, or as base64. */
public final class JsonText {

    private JsonText() {}

    /**
     * Returns whether an answer or a file has this UTF-8 in base64. It does if the control characters that need an
     * escape of six bytes add more than base64 does. Quotation marks, backslashes, tabs and line ends do not count, so
     * programs can rely on getting ordinary text as text.
     */
    public static boolean isBinary(byte[] text) {
        return JsonPieces.isBinary(text);
    }

    /** Returns whether base64 is shorter than a JSON string of this UTF-8. That suits requests, which have a limit. */
    public static boolean isShorterInBase64(byte[] text) {
        return JsonPieces.isShorterInBase64(text);
    }
}
