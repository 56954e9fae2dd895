package dev.varve.protocol;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * Writes a {@link LongValue} as the same JSON that {@link JsonPieces} makes of an array. A first pass chooses text or
 * base64, and the second one encodes. Not thread-safe.
 */
final class LongMember {

    private static final int CHARACTER_BYTES_MAX = 4;

    private final JsonPieces pieces = new JsonPieces();
    private final byte[] text;
    private final byte[] binary;
    private final LongValue value;

    /** How many more bytes the escapes of control characters may add before base64 is chosen. */
    private long spareBytes;

    private boolean isChosen;
    private boolean isText;

    /** How far the present pass has come. */
    private int offset;

    /** See {@link JsonPieces#longMember}. */
    LongMember(byte[] text, byte[] binary, LongValue value, boolean shortest) {
        // The common start of both names goes out at once. So the first pass does not delay the head of the answer.
        int common = Arrays.mismatch(text, binary);
        pieces.literal(Arrays.copyOf(text, common));
        this.text = Arrays.copyOfRange(text, common, text.length);
        this.binary = Arrays.copyOfRange(binary, common, binary.length);
        this.value = value;
        this.spareBytes = shortest ? JsonPieces.addedByBase64(value.length()) : Long.MAX_VALUE;
    }

    /** Returns true if all is written. It also returns after each piece of the first pass, so that others can run. */
    boolean drain(ByteBuffer out) {
        while (pieces.drain(out) && (isChosen || choose())) {
            if (offset == value.length()) {
                return pieces.drain(out);
            }
            byte[] piece = value.piece(offset, value.length());
            offset += piece.length;
            pieces.content(isText, piece);
        }
        return false;
    }

    /** Examines the next piece, and returns whether that has decided the encoding. */
    private boolean choose() {
        byte[] piece = value.piece(offset, value.length());
        int end = offset + piece.length == value.length() ? piece.length : lastCharacter(piece);
        offset += end;
        spareBytes = JsonPieces.leftAfterControls(spareBytes, piece, end);
        isText = spareBytes >= 0 && Utf8.isValid(piece, 0, end);
        isChosen = !isText || offset == value.length();
        if (isChosen) {
            pieces.literal(isText ? text : binary);
            offset = 0;
        }
        return isChosen;
    }

    /** Returns where the last character of a full piece begins. The next piece may have the rest of it. */
    private static int lastCharacter(byte[] piece) {
        int at = piece.length - 1;
        while (at > piece.length - CHARACTER_BYTES_MAX && (piece[at] & 0xc0) == 0x80) {
            at--;
        }
        return at;
    }
}
