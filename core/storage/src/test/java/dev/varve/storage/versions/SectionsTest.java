package dev.varve.storage.versions;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.MovedValue;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueRunWriter;
import dev.varve.storage.log.ValueSegments;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Reads parts of a long value from a value segment, where it may be compressed. */
class SectionsTest {

    private static final byte[] KEY = "key".getBytes(US_ASCII);
    private static final int LENGTH = 1_000_003;
    private static final long ID = 100;

    @TempDir
    Path directory;

    private final SegmentSet segments = new SegmentSet();
    private final LogValueReader reader = new LogValueReader(segments);
    private final Random random = new Random(1);

    enum Content {
        NOISE,
        ZEROS,
        FEW_BITS,
        TEXT,
        NOISE_BETWEEN_ZEROS
    }

    @AfterEach
    void close() throws IOException {
        segments.close();
    }

    private byte[] value(Content content) {
        byte[] value = new byte[LENGTH];
        for (int i = 0; i < LENGTH; i++) {
            value[i] = switch (content) {
                case NOISE -> (byte) random.nextInt();
                case ZEROS -> 0;
                case FEW_BITS -> (byte) (random.nextInt(50) == 0 ? 1 << random.nextInt(8) : 0);
                case TEXT -> i < 5000 || random.nextInt(30) == 0 ? (byte) random.nextInt() : value[i - 5000];
                case NOISE_BETWEEN_ZEROS -> (byte) (i / 90_000 % 2 == 0 ? random.nextInt() : 0);
            };
        }
        return value;
    }

    private IndexEntry store(Codec codec, byte[] value) throws IOException {
        ValueRunWriter run = new ValueSegments(
                        DiskFileSystem.instance(), directory, new StoreId(1, 2), () -> ID, 64 << 20, codec, segments)
                .newRun();
        FrameCursor frame = FrameCursor.plain(new FrameEncoder(64)
                .add(FrameKind.PUT, true, Frames.USER, KEY, value)
                .payload());
        assertThat(frame.next()).isTrue();
        MovedValue moved = run.add(frame);
        assertThat(run.finish()).hasSize(1);
        return new IndexEntry(EntryKind.POINTER, 1, 0, value.length, frame.plainChecksum(), null)
                .movedTo(moved.position(), moved.codec(), moved.storedLength());
    }

    private byte @Nullable [] part(IndexEntry entry, int from, int to) throws IOException {
        return requireNonNull(reader.readPart(KEY, entry, new ValuePart(from, to), ReadMode.DEVICE))
                .value();
    }

    private void damageLastByte(IndexEntry entry) throws IOException {
        Path path = directory.resolve(new FileName(FileKind.VALUES, ID).toString());
        long last = LogPosition.offset(entry.position()) + entry.frameBytes(KEY.length) - 1;
        try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
            file.seek(last);
            int before = file.read();
            file.seek(last);
            file.write(before ^ 1);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "LZ4, NOISE",
        "LZ4, ZEROS",
        "LZ4, FEW_BITS",
        "LZ4, TEXT",
        "LZ4, NOISE_BETWEEN_ZEROS",
        "ZSTD, FEW_BITS",
        "ZSTD, NOISE_BETWEEN_ZEROS"
    })
    void afterOneWholeReadEachPartIsReadAndVerifiedAlone(Codec codec, Content content) throws IOException {
        byte[] value = value(content);
        IndexEntry entry = store(codec, value);
        assertThat(entry.codec() == Frames.NO_CODEC).isEqualTo(content == Content.NOISE);
        assertThat(part(entry, 0, 1)).isNull();
        assertThat(reader.read(KEY, entry, ReadMode.DEVICE)).isEqualTo(value);

        for (int from = 0, to; from < LENGTH; from = to) {
            to = Math.min(LENGTH, from + random.nextInt(1 << random.nextInt(20)));
            assertThat(part(entry, from, to)).isEqualTo(Arrays.copyOfRange(value, from, to));
        }
        assertThat(part(entry, LENGTH, LENGTH)).isEmpty();

        damageLastByte(entry);
        assertThat(part(entry, 700_000, 700_010)).isEqualTo(Arrays.copyOfRange(value, 700_000, 700_010));
        assertThatThrownBy(() -> part(entry, LENGTH - 2, LENGTH - 1)).isInstanceOf(CorruptionException.class);
    }

    @ParameterizedTest
    @EnumSource(names = {"NOISE", "FEW_BITS"})
    void aValueThatIsDamagedAlreadyGetsNoSections(Content content) throws IOException {
        IndexEntry entry = store(Codec.LZ4, value(content));
        damageLastByte(entry);
        assertThat(part(entry, 0, 1)).isNull();

        assertThatThrownBy(() -> reader.read(KEY, entry, ReadMode.DEVICE)).isInstanceOf(CorruptionException.class);

        assertThat(part(entry, 0, 1)).isNull();
    }

    @Test
    void aValueThatWasCompressedInOnePieceIsOneSection() {
        byte[] value = value(Content.FEW_BITS);
        byte[] stored = new byte[Codec.ZSTD.maxCompressedBytes(LENGTH)];
        stored = Arrays.copyOf(stored, Codec.compressQuickly(value, 0, LENGTH, stored, 0));

        assertThat(Sections.ofCompressed(Codec.ZSTD, stored, 0, LENGTH).canRead(new ValuePart(0, 1)))
                .isFalse();
    }

    @Test
    void theCacheForgetsTheLeastRecentlyUsedValues() {
        SectionCache cache = new SectionCache();
        Sections sections = Sections.ofPlain(value(Content.ZEROS));
        for (long position = 0; position < SectionCache.BYTES_MAX / sections.sizeBytes(); position++) {
            cache.put(new SectionCache.Place(this, position), sections);
            assertThat(cache.want(new SectionCache.Place(this, 0))).isNotNull();
        }

        assertThat(cache.want(new SectionCache.Place(this, 1))).isNull();
    }
}
