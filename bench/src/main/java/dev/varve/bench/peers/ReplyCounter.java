package dev.varve.bench.peers;

import dev.varve.cli.Failure;
import java.nio.charset.StandardCharsets;

/** Finds the end of some replies of RESP2, however they are cut into pieces. It keeps none of their bytes. */
final class ReplyCounter {

    /** The replies and elements of arrays that have not begun, or whose first line has not ended. */
    private long items;

    /** The first byte of the present line; 0 between lines. */
    private byte type;

    private long number;
    private boolean isNegative;

    /** What is left of a bulk string, with its line end. */
    private long skipBytes;

    void expect(int replies) {
        items += replies;
    }

    /**
     * Takes the next bytes. Returns whether all expected replies are complete.
     *
     * @throws Failure at an error reply, since a server must not look fast by refusing the work
     */
    boolean take(byte[] bytes, int length) {
        for (int at = 0; at < length; ) {
            if (skipBytes > 0) {
                int skipped = (int) Math.min(skipBytes, length - at);
                skipBytes -= skipped;
                at += skipped;
            } else if (type == 0 && bytes[at] == '-') {
                String rest = new String(bytes, at, length - at, StandardCharsets.ISO_8859_1);
                throw new Failure(
                        "A server answered " + rest.lines().findFirst().orElseThrow());
            } else {
                inLine(bytes[at++]);
            }
        }
        return items == 0 && skipBytes == 0;
    }

    private void inLine(byte next) {
        if (type == 0) {
            type = next;
            number = 0;
            isNegative = false;
        } else if (next == '\n') {
            items += type == '*' && !isNegative ? number - 1 : -1;
            skipBytes = type == '$' && !isNegative ? number + 2 : 0;
            type = 0;
        } else if (next == '-') {
            isNegative = true;
        } else if (next != '\r') {
            number = 10 * number + next - '0';
        }
    }
}
