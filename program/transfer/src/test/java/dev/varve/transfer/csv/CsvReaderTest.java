package dev.varve.transfer.csv;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class CsvReaderTest {

    @Test
    @Timeout(60)
    void aCellThatIsTooLongIsCountedAndNotKept() throws IOException {
        InputStream huge = new InputStream() {
            private long left = 1L << 28;

            @Override
            public int read() {
                return left-- > 0 ? 'x' : -1;
            }

            @Override
            public int read(byte[] bytes, int offset, int length) {
                int count = (int) Math.min(length, left);
                Arrays.fill(bytes, offset, offset + Math.max(0, count), (byte) 'x');
                left -= count;
                return count > 0 || length == 0 ? count : -1;
            }
        };
        InputStream all = new SequenceInputStream(new SequenceInputStream(stream("a,1\nb,"), huge), stream("\nc,3\n"));
        CsvReader reader = new CsvReader("it", all, ',', 1000, false);
        assertThat(cells(reader.next())).isEqualTo("a:1 1:1 ");
        assertThat(cells(reader.next())).isEqualTo("b:1 :268435456 ");
        assertThat(cells(reader.next())).isEqualTo("c:1 3:1 ");
        assertThat(reader.next()).isNull();
    }

    private static InputStream stream(String text) {
        return new ByteArrayInputStream(text.getBytes(UTF_8));
    }

    private static String cells(CsvReader.@Nullable Row row) {
        StringBuilder cells = new StringBuilder();
        if (row != null) {
            row.cells()
                    .forEach(cell -> cells.append(new String(cell.bytes(), UTF_8))
                            .append(':')
                            .append(cell.length())
                            .append(' '));
        }
        return cells.toString();
    }
}
