package dev.varve.protocol;

/** Decides whether JSON has bytes as text, or as base64. */
public final class JsonText {

    private JsonText() {}

    /** Returns whether base64 is shorter than a JSON string of this UTF-8 text, as many characters need an escape. */
    public static boolean isShorterInBase64(byte[] text) {
        return JsonPieces.isShorterInBase64(text);
    }
}
