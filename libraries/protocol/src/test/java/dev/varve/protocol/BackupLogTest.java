package dev.varve.protocol;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class BackupLogTest {

    private static final BackupLog.Head HEAD = new BackupLog.Head(1, 2, 3, 4, 5, 6);
    private static final List<BackupLog.Entry> ENTRIES = List.of(
            new BackupLog.Entry(1, 7, 8, 9, ByteBuffer.wrap(new byte[] {10, 11})),
            new BackupLog.Entry(2, 12, 13, 14, ByteBuffer.allocate(0)));

    private static byte[] encode(List<BackupLog.Entry> entries) {
        BackupLog.Writer writer = new BackupLog.Writer(HEAD);
        entries.forEach(writer::add);
        writer.end(true);
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (boolean ended = false; !ended; ) {
            byte[] piece = new byte[all.size() < 1_000 ? 7 : 50_000];
            ByteBuffer room = ByteBuffer.wrap(piece);
            ended = writer.drain(room);
            all.write(piece, 0, room.position());
        }
        return all.toByteArray();
    }

    private static List<Object> decode(byte[] bytes) throws IOException {
        return decode(bytes, Integer.MAX_VALUE);
    }

    private static List<Object> decode(byte[] bytes, int readBytes) throws IOException {
        BackupLog.Reader reader = new BackupLog.Reader(new ByteArrayInputStream(bytes) {
            @Override
            public synchronized int read(byte[] target, int from, int count) {
                return super.read(target, from, Math.min(count, readBytes));
            }
        });
        List<Object> parts = new ArrayList<>(List.of(reader.head()));
        for (BackupLog.Entry entry = reader.next(); entry != null; entry = reader.next()) {
            parts.add(entry);
        }
        parts.add(reader.isComplete());
        return parts;
    }

    @Test
    void theBytesFollowTheDocumentedGrammar() throws IOException {
        byte[] bytes = encode(ENTRIES);

        assertThat(HexFormat.of().formatHex(bytes, 0, bytes.length - Integer.BYTES))
                .isEqualTo("""
                        564c4731 0100000000000000 0200000000000000 0300000000000000
                        0400000000000000 0500000000000000 0600000000000000
                        01 0700000000000000 0800000000000000 0900000000000000 02000000 0a0b
                        02 0c00000000000000 0d00000000000000 0e00000000000000 00000000
                        00 01""".replaceAll("\\s", ""));
        assertThat(decode(bytes)).containsExactly(HEAD, ENTRIES.getFirst(), ENTRIES.getLast(), true);
    }

    /** The first entry moves each later field over the end of the reader's first array. */
    @Test
    void entriesStayIntactWhereverAnArrayOfTheReaderEnds() throws IOException {
        byte[] noise = new byte[300 << 10];
        new Random(1).nextBytes(noise);
        for (int length = (256 << 10) - 160; length <= 256 << 10; length++) {
            List<BackupLog.Entry> entries = new ArrayList<>(ENTRIES);
            entries.addFirst(new BackupLog.Entry(1, 2, 3, 4, ByteBuffer.wrap(noise, 0, length)));
            if (length % 40 == 0) {
                entries.add(new BackupLog.Entry(1, 2, 3, 4, ByteBuffer.wrap(noise)));
            }
            byte[] bytes = encode(entries);
            List<Object> parts = decode(bytes, length % 2 == 0 ? 1_000 : Integer.MAX_VALUE);
            assertThat(parts.subList(1, parts.size() - 1)).isEqualTo(entries);
            bytes[1_000] ^= 1;
            assertThatThrownBy(() -> decode(bytes)).hasMessageContaining("damaged");
        }
    }

    @Test
    void aChangedOrShortenedAnswerIsRefused() {
        byte[] bytes = encode(ENTRIES);
        for (int at = 0; at < bytes.length; at++) {
            byte[] changed = bytes.clone();
            changed[at] ^= (byte) 0x81;
            byte[] shortened = Arrays.copyOf(bytes, at);
            assertThatThrownBy(() -> decode(changed)).isInstanceOf(IOException.class);
            assertThatThrownBy(() -> decode(shortened)).isInstanceOf(IOException.class);
        }
    }
}
