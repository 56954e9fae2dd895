package dev.varve.transfer.text;

import com.github.luben.zstd.ZstdInputStream;
import dev.varve.storage.format.ZstdLibrary;
import dev.varve.transfer.TransferException;
import java.io.BufferedInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;
import org.apache.commons.compress.compressors.bzip2.BZip2CompressorInputStream;
import org.apache.commons.compress.compressors.gzip.GzipCompressorInputStream;
import org.apache.commons.compress.compressors.lz4.FramedLZ4CompressorInputStream;
import org.apache.commons.compress.compressors.xz.XZUtils;
import org.apache.commons.compress.compressors.zstandard.ZstdUtils;

/**
 * Decompresses what gzip, zstd, lz4 or bzip2 has written. The first bytes decide, and not the name.
 *
 * <p>{@code CompressorStreamFactory} would take text such as "BZhang" for bzip2, and refuse gzip that tar has padded.
 */
public final class Unpacked {

    private static final int BUFFER_BYTES = 64 << 10;
    private static final int MAGIC_BYTES = 6;

    private static final byte[] LEGACY_LZ4 = {0x02, 0x21, 0x4C, 0x18};

    private static final Pattern SUFFIX = Pattern.compile("(?i)\\.(gz|zstd?|lz4|bz2|xz)$");

    /** Opens the bytes of a file, as they are stored. */
    public interface Opener {
        InputStream open() throws IOException;
    }

    private Unpacked() {}

    /**
     * The content of a stream.
     *
     * @param name names the stream in messages
     * @throws TransferException if it is compressed in a known form that this class cannot read
     */
    public static InputStream open(String name, InputStream in) throws IOException {
        BufferedInputStream buffered = new BufferedInputStream(in, BUFFER_BYTES);
        buffered.mark(MAGIC_BYTES);
        byte[] head = buffered.readNBytes(MAGIC_BYTES);
        buffered.reset();
        if (GzipCompressorInputStream.matches(head, head.length)) {
            return new GzipMembers(buffered);
        } else if (BZip2CompressorInputStream.matches(head, head.length)
                && head.length > 3
                && Character.isDigit(head[3])) {
            return new BZip2CompressorInputStream(buffered, true);
        } else if (ZstdUtils.matches(head, head.length)) {
            ZstdLibrary.require();
            return new ZstdInputStream(buffered);
        } else if (FramedLZ4CompressorInputStream.matches(head, head.length)) {
            return new FramedLZ4CompressorInputStream(buffered, true);
        } else if (Arrays.equals(Arrays.copyOf(head, LEGACY_LZ4.length), LEGACY_LZ4)) {
            throw unreadable(name, "the old format of lz4", "lz4");
        } else if (XZUtils.matches(head, head.length)) {
            throw unreadable(name, "xz", "xz");
        }
        return buffered;
    }

    /**
     * Opens the content of a file.
     *
     * @param read receives how many more bytes of the file itself were read
     */
    public static InputStream open(String name, Opener file, LongConsumer read) throws IOException {
        InputStream reporting = new FilterInputStream(file.open()) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int count = in.read(bytes, offset, length);
                read.accept(Math.max(0, count));
                return count;
            }

            @Override
            public long skip(long bytes) throws IOException {
                long count = in.skip(bytes);
                read.accept(count);
                return count;
            }
        };
        try {
            return open(name, reporting);
        } catch (IOException | RuntimeException e) {
            reporting.close();
            throw e;
        }
    }

    private static TransferException unreadable(String name, String form, String program) {
        return new TransferException(name + " is compressed with " + form + ". Decompress it with '" + program
                + " -d', and import the result.");
    }

    /** A name in lower case, without the suffix that its compression has added. */
    public static String nameOf(String file) {
        return withoutSuffix(file).toLowerCase(Locale.ROOT);
    }

    /** A name without the suffix that its compression has added. */
    public static String withoutSuffix(String file) {
        return SUFFIX.matcher(file).replaceFirst("");
    }

    /**
     * The gzip streams of a file, one after the other. The JDK's reader ends silently at a later stream whose header is
     * damaged or cut off. That of the library refuses the zeros with which tar fills its last block.
     */
    private static final class GzipMembers extends InputStream {
        private final BufferedInputStream in;
        private InputStream member;

        GzipMembers(BufferedInputStream in) throws IOException {
            this.in = in;
            this.member = new GzipCompressorInputStream(in);
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            int count = member.read(bytes, offset, length);
            while (count < 0 && hasMore()) {
                member = new GzipCompressorInputStream(in);
                count = member.read(bytes, offset, length);
            }
            return count;
        }

        private boolean hasMore() throws IOException {
            int next;
            do {
                in.mark(1);
                next = in.read();
            } while (next == 0);
            in.reset();
            return next >= 0;
        }

        @Override
        public void close() throws IOException {
            member.close();
        }
    }
}
