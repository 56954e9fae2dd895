package dev.varve.transfer.text;

import dev.varve.transfer.TransferException;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Locale;
import java.util.zip.GZIPInputStream;

/** What a file holds that may be compressed: gzip is unpacked, other programs are named. */
public final class Unpacked {

    private static final int BUFFER_BYTES = 64 << 10;
    private static final int MAGIC_BYTES = 4;

    private Unpacked() {}

    /**
     * The content of a stream.
     *
     * @param name names the stream in messages
     * @throws TransferException if another program than gzip has compressed it
     */
    public static InputStream open(String name, InputStream in) throws IOException {
        BufferedInputStream buffered = new Peeking(in);
        buffered.mark(MAGIC_BYTES);
        byte[] head = buffered.readNBytes(MAGIC_BYTES);
        buffered.reset();
        int magic = 0;
        for (int i = 0; i < MAGIC_BYTES; i++) {
            magic = magic << 8 | (i < head.length ? head[i] & 0xFF : 0);
        }
        if (magic >>> 16 == 0x1F8B) {
            return new GZIPInputStream(buffered, BUFFER_BYTES);
        }
        String program = switch (magic) {
            case 0x28B52FFD -> "zstd";
            case 0xFD377A58 -> "xz";
            default -> magic >>> 8 == 0x425A68 ? "bzip2" : "";
        };
        if (!program.isEmpty()) {
            throw new TransferException(name + " is compressed with " + program + ". Decompress it: " + program
                    + " -dc " + name + " | varve import -");
        }
        return buffered;
    }

    /** A name in lower case, without the suffix that gzip adds. */
    public static String nameOf(String file) {
        String name = file.toLowerCase(Locale.ROOT);
        return name.endsWith(".gz") ? name.substring(0, name.length() - ".gz".length()) : name;
    }

    /** Knows whether more follows: a gzip stream asks this to find out whether another one stands behind it. */
    private static final class Peeking extends BufferedInputStream {
        Peeking(InputStream in) {
            super(in, BUFFER_BYTES);
        }

        @Override
        public synchronized int available() throws IOException {
            int count = super.available();
            if (count == 0) {
                mark(1);
                count = read() < 0 ? 0 : 1;
                reset();
            }
            return count;
        }
    }
}
