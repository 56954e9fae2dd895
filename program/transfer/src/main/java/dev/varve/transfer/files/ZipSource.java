package dev.varve.transfer.files;

import dev.varve.client.EntryJson;
import dev.varve.client.Keys;
import dev.varve.transfer.Prefix;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.compare.RepeatedKeys;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.text.EmptyInput;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.CheckedInputStream;
import java.util.zip.ZipException;
import org.apache.commons.compress.archivers.zip.UnicodePathExtraField;
import org.apache.commons.compress.archivers.zip.UnixStat;
import org.apache.commons.compress.archivers.zip.ZipArchiveEntry;
import org.apache.commons.compress.archivers.zip.ZipFile;
import org.jspecify.annotations.Nullable;

/**
 * The files of a zip file, in the order of its directory, under the keys that they would have in a directory.
 *
 * <p>Commons Compress reads the format. The JDK's own reader does not tell which entries are links or how their names
 * are encoded, and it refuses a whole file because of one entry. This class adds the checks that the library leaves to
 * its caller: the end of the directory, and the size and checksum of each entry.
 */
public final class ZipSource implements Source {

    /** DOS, OS/2, NTFS and VFAT. There a backslash separates the parts of a path, and cannot be in a name. */
    private static final List<Integer> BACKSLASH_SYSTEMS = List.of(0, 6, 10, 14);

    /** The signatures of the record that follows the directory (APPNOTE.TXT 6.3.10, 4.3.14 and 4.3.16). */
    private static final int END = 0x06054B50;

    private static final int END_64 = 0x06064B50;

    /** How a zip file begins, with entries and without. */
    private static final List<String> SIGNATURES = List.of("PK\3\4", "PK\5\6");

    private static final Duration ZONE_OFFSET_MAX = Duration.ofHours(14);
    private static final String DAMAGED = "its directory is damaged. Copy it again. If it is appended to a program,"
            + " unpack it, and import the directory";
    private static final String SPLIT = "it is one of several parts. Join them first ('zip -s 0 FILE --out WHOLE.zip')";

    private record Found(byte[] key, ZipArchiveEntry entry, boolean hasUtf8Name) {}

    private final Path file;
    private final ZipFile zip;
    private final byte[] prefix;
    private final List<Found> files = new ArrayList<>();
    private final PassedOver passedOver = new PassedOver();
    private final RepeatedKeys repeats = new RepeatedKeys("file");
    private final String fingerprint;
    private final long bytes;
    private int next;

    /** @throws TransferException if the file is no zip file */
    public ZipSource(Path file, byte[] prefix) throws IOException {
        this.file = file;
        this.prefix = prefix;
        FileChannel channel = FileChannel.open(file);
        try {
            this.zip = open(channel);
            zip.getEntries().asIterator().forEachRemaining(this::add);
            this.bytes =
                    files.stream().mapToLong(found -> found.entry().getSize()).sum();
            this.fingerprint = "zip of " + files.size() + " entries, " + Files.size(file) + " bytes, "
                    + Files.getLastModifiedTime(file).toMillis();
        } catch (IOException | RuntimeException e) {
            channel.close();
            throw e;
        }
    }

    /** Returns whether a file is a zip file, by its name or its first bytes. */
    public static boolean isZip(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return file.toString().matches("(?is).*\\.(zip|jar)") || begins(in.readNBytes(Integer.BYTES));
        }
    }

    /** Returns whether these are the first bytes of a zip file. */
    public static boolean begins(byte[] head) {
        return SIGNATURES.stream().anyMatch(new String(head, StandardCharsets.ISO_8859_1)::startsWith);
    }

    /** Reads the directory. Local headers are read only with their entries, so damage in one affects no other. */
    private ZipFile open(FileChannel channel) throws IOException {
        ZipFile opened;
        try {
            opened = ZipFile.builder()
                    .setSeekableByteChannel(channel)
                    .setIgnoreLocalFileHeader(true)
                    .setUseUnicodeExtraFields(false)
                    .get();
        } catch (IOException | RuntimeException e) {
            throw notZip(whyNotOpened(e), e);
        }
        // The library stops silently at the first header without the right signature, and leaves the channel after
        // those four bytes. Unless they begin the end record, entries are missing.
        ByteBuffer end = ByteBuffer.allocate(20).order(ByteOrder.LITTLE_ENDIAN);
        channel.read(end, channel.position() - Integer.BYTES);
        int disk = switch (end.getInt(0)) {
            case END -> end.getShort(4);
            case END_64 -> end.getInt(16);
            default -> throw notZip(DAMAGED, null);
        };
        if (disk > 0) {
            throw notZip(SPLIT, null);
        }
        return opened;
    }

    private String whyNotOpened(Exception e) {
        if (String.valueOf(e.getCause()).endsWith("not a ZIP archive")) {
            return "it has no directory at its end, so a part may be missing";
        }
        String firstPart = String.valueOf(file.getFileName()).replaceFirst("(\\.[^.]*)?$", ".z01");
        return Files.exists(file.resolveSibling(firstPart)) ? SPLIT : DAMAGED;
    }

    private void add(ZipArchiveEntry entry) {
        byte[] key = key(entry);
        int type = entry.getUnixMode() & UnixStat.FILE_TYPE_FLAG;
        if (key.length == 0 || key[key.length - 1] == '/' || type == UnixStat.DIR_FLAG) {
            return;
        }
        if (entry.isUnixSymlink()) { // An entry of any other type has content, such as one that came from a pipe.
            passedOver.special(key);
        } else if (!passedOver.isOfMac(key)) {
            files.add(new Found(Prefix.add(prefix, key), entry, EntryJson.utf8(key) != null));
        }
    }

    private byte[] key(ZipArchiveEntry entry) {
        byte[] name = entry.getRawName();
        if (entry.getExtraField(UnicodePathExtraField.UPATH_ID) instanceof UnicodePathExtraField unicode
                && unicode.getUnicodeName().length > 0) {
            name = unicode.getUnicodeName();
        }
        if (BACKSLASH_SYSTEMS.contains(entry.getVersionMadeBy() >> Byte.SIZE) && !isExported(entry)) {
            for (int i = 0; i < name.length; i++) {
                name[i] = name[i] == '\\' ? (byte) '/' : name[i];
            }
        }
        return name;
    }

    /**
     * Returns whether {@link ZipSink} wrote the entry, whose name is then the key itself. An export gives one local
     * time to all entries, in any time zone.
     */
    private static boolean isExported(ZipArchiveEntry entry) {
        long noTimeMillis = ZipSink.NO_TIME.toInstant(ZoneOffset.UTC).toEpochMilli();
        return Math.abs(entry.getTime() - noTimeMillis) <= ZONE_OFFSET_MAX.toMillis()
                && entry.getGeneralPurposeBit().usesUTF8ForNames();
    }

    @Override
    public List<Loss> losses() {
        return Stream.concat(passedOver.losses().stream(), repeats.losses().stream())
                .toList();
    }

    @Override
    public List<String> remarks() {
        return passedOver.remarks();
    }

    /** Throws a {@link TransferException} if there is no file, unless an export says that it had no keys. */
    public void requireFiles() throws IOException {
        if (files.isEmpty() && passedOver.losses().isEmpty() && !ZipSink.isWithoutKeys(file)) {
            throw EmptyInput.refusal("The zip file " + file);
        }
    }

    /** Throws a {@link TransferException} if an entry cannot be read, as far as the directory tells. */
    public void check() {
        for (Found found : files) {
            try {
                check(found);
            } catch (TransferException e) {
                throw new TransferException(
                        e.getMessage() + " Nothing was imported. Use --keep-going to import the others.", e);
            }
        }
    }

    private void check(Found found) {
        if (!found.hasUtf8Name()) { // The format does not say which code page the name has.
            byte[] legible = new String(found.key(), StandardCharsets.UTF_8).getBytes(StandardCharsets.UTF_8);
            throw new TransferException("The name " + Keys.show(legible) + " in " + file + " is not UTF-8, but in a"
                    + " code page that the file does not name. Unpack it on the system that has made it, or with a"
                    + " program that takes the code page, and import the directory.");
        }
        int method = found.entry().getMethod();
        if (found.entry().getGeneralPurposeBit().usesEncryption()) {
            throw unreadable(found, "is encrypted");
        }
        if (method != ZipArchiveEntry.STORED && method != ZipArchiveEntry.DEFLATED) {
            throw unreadable(found, "is compressed with " + method(method) + ", which import does not support");
        }
    }

    @Override
    public String fingerprint() {
        return fingerprint;
    }

    @Override
    public long steps() {
        return bytes;
    }

    @Override
    public @Nullable Item next() {
        if (next == files.size()) {
            return null;
        }
        int ordinal = next++;
        Found found = files.get(ordinal);
        CRC32C checksum = new CRC32C();
        checksum.update(found.key());
        Item item = new Item(
                ordinal,
                found.key(),
                found.entry().getSize(),
                found.entry().getSize(),
                (int) (checksum.getValue() ^ found.entry().getCrc()),
                (Item.StreamedValue) () -> new Verified(found));
        repeats.add(
                item,
                next,
                found.entry().getSize() << Integer.SIZE | found.entry().getCrc());
        return item;
    }

    /**
     * Reads at most the size that the directory states, so neither a false size nor a zip bomb takes more memory than
     * that. The last bytes are returned only if the checksum is right.
     */
    private final class Verified extends InputStream {
        private final Found found;
        private final CRC32 crc = new CRC32();
        private @Nullable InputStream in;
        private long leftBytes;

        Verified(Found found) {
            check(found);
            this.found = found;
            this.leftBytes = found.entry().getSize();
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            int wanted = (int) Math.min(length, leftBytes);
            int count;
            try {
                in = in == null ? content(found.entry()) : in;
                count = in.readNBytes(bytes, offset, wanted);
            } catch (ClosedChannelException e) {
                throw e; // The import is being stopped.
            } catch (IOException | RuntimeException e) {
                throw new TransferException(damaged(found), e);
            }
            crc.update(bytes, offset, count);
            leftBytes -= count;
            if (count < wanted
                    || (leftBytes == 0 && crc.getValue() != found.entry().getCrc())) {
                throw new TransferException(damaged(found));
            }
            return count == 0 && length > 0 ? -1 : count;
        }

        @Override
        public void close() throws IOException {
            if (in != null) {
                in.close();
            }
        }
    }

    int count() {
        return files.size();
    }

    String name(int index) {
        return new String(files.get(index).key(), StandardCharsets.UTF_8);
    }

    ZipArchiveEntry entry(int index) {
        return files.get(index).entry();
    }

    /** Opens an entry of any size. A wrong checksum fails the read that meets its end. */
    InputStream open(int index) throws IOException {
        Found found = files.get(index);
        check(found);
        return new CheckedInputStream(content(found.entry()), new CRC32()) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                int count = super.read(bytes, offset, length);
                if (count < 0 && getChecksum().getValue() != found.entry().getCrc()) {
                    throw new ZipException("the checksum is wrong");
                }
                return count;
            }
        };
    }

    /** Opens an entry. The library reads the local header with shared state; its streams can be read in parallel. */
    private synchronized InputStream content(ZipArchiveEntry entry) throws IOException {
        return zip.getInputStream(entry);
    }

    private static String method(int number) {
        return switch (number) {
            case 9 -> "Deflate64";
            case 12 -> "bzip2";
            case 14 -> "LZMA";
            case 93 -> "Zstandard";
            case 95 -> "XZ";
            case 98 -> "PPMd";
            default -> "method " + number;
        };
    }

    private TransferException notZip(String why, @Nullable Exception cause) {
        String message = "The file " + file + " is not a zip file, or is damaged: " + why + ".";
        return cause == null ? new TransferException(message) : new TransferException(message, cause);
    }

    private TransferException unreadable(Found found, String why) {
        return new TransferException("The entry " + Keys.show(found.key()) + " of " + file + " " + why
                + ". Unpack the zip file, and import the directory.");
    }

    private String damaged(Found found) {
        return "The entry " + Keys.show(found.key()) + " of " + file + " is damaged.";
    }

    @Override
    public void close() throws IOException {
        try (repeats) {
            zip.close();
        }
    }
}
