package dev.varve.transfer.text;

import dev.varve.protocol.TextEncoding;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CharsetEncoder;
import java.nio.charset.CoderResult;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Text as editors and shells save it, read as UTF-8. The program opens every text file this way.
 *
 * <p>The input is UTF-8, with or without a byte order mark, or UTF-16 with one. Reading anything else throws a {@link
 * TransferException} that names the line. Line ends stay as they are, but for {@link #read(Path, int)}. For one thread.
 */
public final class TextInput extends InputStream {

    private static final int BUFFER_BYTES = 64 << 10;
    /** A char of UTF-16 has at most three bytes in UTF-8. */
    private static final int BYTES_PER_CHAR_MAX = 3;

    private final String name;
    private final InputStream in;
    private final ByteBuffer raw = ByteBuffer.allocate(BUFFER_BYTES).flip();
    private final CharBuffer chars = CharBuffer.allocate(BUFFER_BYTES);
    private final ByteBuffer text =
            ByteBuffer.allocate(BUFFER_BYTES * BYTES_PER_CHAR_MAX).flip();
    private final CharsetEncoder encoder = StandardCharsets.UTF_8.newEncoder();
    /** Null until the first bytes tell the encoding. */
    private @Nullable CharsetDecoder decoder;

    private boolean ended;
    /** The number of the line behind the text that was decoded. */
    private long line = 1;

    private byte last;

    /**
     * Text from a stream.
     *
     * @param name names the input in messages, such as "standard input"
     */
    public TextInput(String name, InputStream in) {
        this.name = name;
        this.in = in;
    }

    /** Opens a file. */
    public static TextInput open(Path file) throws IOException {
        return new TextInput(file.toString(), Files.newInputStream(file));
    }

    /**
     * Reads a small file whole. Every line of the result ends in {@code \n}.
     *
     * @param bytesMax up to which length, in UTF-8, the file is read
     * @throws TransferException if the file is longer, or no text; the message names the file
     */
    public static String read(Path file, int bytesMax) throws IOException {
        try (TextInput in = open(file)) {
            return in.readAll(bytesMax);
        }
    }

    /** Reads the rest, like {@link #read(Path, int)}. */
    public String readAll(int bytesMax) throws IOException {
        byte[] bytes = readNBytes(bytesMax + 1);
        if (bytes.length > bytesMax) {
            throw new TransferException(
                    "The file " + name + " is too large: it has more than " + Wording.size(bytesMax) + " of text.");
        }
        return new String(bytes, StandardCharsets.UTF_8).replace("\r\n", "\n").replace('\r', '\n');
    }

    @Override
    public int read() throws IOException {
        return fill() ? text.get() & 0xFF : -1;
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        if (length == 0) {
            return 0;
        }
        if (!fill()) {
            return -1;
        }
        int count = Math.min(length, text.remaining());
        text.get(bytes, offset, count);
        return count;
    }

    /** Makes sure that there is decoded text, if any is left. */
    private boolean fill() throws IOException {
        while (!text.hasRemaining() && !ended) {
            CharsetDecoder decoding = decoder;
            if (decoding == null) {
                decoding = begin();
                decoder = decoding;
            } else {
                raw.compact();
                int count = in.read(raw.array(), raw.position(), raw.remaining());
                ended = count < 0;
                raw.position(raw.position() + Math.max(count, 0)).flip();
            }
            decode(decoding);
        }
        return text.hasRemaining();
    }

    /** Reads the first bytes and passes over a byte order mark. */
    private CharsetDecoder begin() throws IOException {
        raw.clear();
        int count = in.readNBytes(raw.array(), 0, TextEncoding.MARK_BYTES_MAX);
        TextEncoding encoding = TextEncoding.of(raw.array(), count);
        raw.limit(count).position(encoding.markBytes());
        return encoding.charset().newDecoder();
    }

    private void decode(CharsetDecoder decoding) {
        chars.clear();
        CoderResult result = decoding.decode(raw, chars, ended);
        chars.flip();
        text.clear();
        encoder.reset().encode(chars, text, true);
        text.flip();
        countLines();
        if (result.isError()) {
            String bytes = "";
            for (int i = 0; i < result.length(); i++) {
                bytes += String.format(Locale.ROOT, " %02X", raw.get(raw.position() + i));
            }
            throw new TransferException(place() + "the text is not valid " + decoding.charset() + " (bytes" + bytes
                    + "). Save it as UTF-8, or convert it, such as with 'iconv -f WINDOWS-1252 -t UTF-8'.");
        }
    }

    private void countLines() {
        for (int i = 0; i < text.limit(); i++) {
            byte b = text.get(i);
            if (b <= '\r' && b >= 0) {
                if (b == 0) {
                    throw new TransferException(place()
                            + "the file contains a zero byte. It is binary, or UTF-16 without a byte order"
                            + " mark. Save text as UTF-8.");
                }
                if (b == '\r' || (b == '\n' && last != '\r')) {
                    line++;
                }
            }
            last = b;
        }
    }

    private String place() {
        return name + ", line " + line + ": ";
    }

    @Override
    public void close() throws IOException {
        in.close();
    }
}
