package dev.varve.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.protocol.EntriesJson;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

class RangeReaderTest {

    private static List<Entry> read(byte[] json) {
        List<Entry> entries = new ArrayList<>();
        try (RangeReader reader = new RangeReader(new ByteArrayInputStream(json), "")) {
            for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                entries.add(entry);
            }
            assertThat(reader.nextEntry()).isNull();
        }
        return entries;
    }

    private static byte[] write(List<Entry> entries) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator generator = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            generator.writeStartArray();
            entries.forEach(entry -> EntryJson.write(generator, entry));
            generator.writeEndArray();
        }
        return out.toByteArray();
    }

    private static byte[] writeAsServer(List<Entry> entries) {
        ByteBuffer out = ByteBuffer.allocate(8 << 20);
        EntriesJson json = new EntriesJson();
        json.beginArray();
        for (Entry entry : entries) {
            json.entry(entry.key(), entry.value(), out);
            assertThat(json.drain(out)).isTrue();
        }
        json.endArray();
        assertThat(json.drain(out)).isTrue();
        return Arrays.copyOf(out.array(), out.position());
    }

    @Test
    void anyBytesComeBackAsTheyWereWritten() {
        SplittableRandom random = new SplittableRandom(7);
        List<Entry> entries = new ArrayList<>();
        entries.add(new Entry("clef é 😀 \" \\ \n\0".getBytes(UTF_8), new byte[0]));
        for (int i = 0; i < 500; i++) {
            byte[] key = new byte[1 + random.nextInt(20)];
            byte[] value = new byte[random.nextInt(3000)];
            random.nextBytes(key);
            random.nextBytes(value);
            entries.add(new Entry(key, value));
        }
        for (byte[] json : List.of(write(entries), writeAsServer(entries))) {
            List<Entry> read = read(json);
            assertThat(read).hasSameSizeAs(entries);
            for (int i = 0; i < entries.size(); i++) {
                assertThat(read.get(i).key()).isEqualTo(entries.get(i).key());
                assertThat(read.get(i).value()).isEqualTo(entries.get(i).value());
            }
        }
    }

    @Test
    void textStaysTextAndOtherBytesAreBase64() {
        Entry entry = new Entry("a".getBytes(UTF_8), new byte[] {(byte) 0xFF});
        assertThat(new String(write(List.of(entry)), UTF_8)).isEqualTo("[{\"key\":\"a\",\"value64\":\"/w==\"}]");
    }

    @Test
    void anAnswerThatIsCutAnywhereIsAnError() {
        byte[] json = write(List.of(
                new Entry("a".getBytes(UTF_8), "1".getBytes(UTF_8)),
                new Entry(new byte[] {(byte) 0xFE}, "2".getBytes(UTF_8))));
        for (int length = 0; length < json.length; length++) {
            byte[] cut = Arrays.copyOf(json, length);
            assertThatThrownBy(() -> read(cut))
                    .as(new String(cut, UTF_8))
                    .isInstanceOf(InterruptedAnswerException.class);
        }
    }

    @Test
    void anObjectOfEntriesIsReadWhole() {
        String json = "{\"entries\":[{\"key\":\"a\",\"value\":\"1\",\"ttl\":\"90s\"},{\"key\":\"b\",\"value\":\"2\"}],"
                + "\"next\":null,\"revision\":\"7-1\"}";
        assertThat(read(json.getBytes(UTF_8))).extracting(Entry::ttl).containsExactly(Duration.ofSeconds(90), null);
        for (int length = 0; length < json.length(); length++) {
            byte[] cut = json.substring(0, length).getBytes(UTF_8);
            assertThatThrownBy(() -> read(cut))
                    .as(new String(cut, UTF_8))
                    .isInstanceOf(InterruptedAnswerException.class);
        }
    }

    @Test
    void whatIsNoListOfEntriesIsAnError() {
        for (String json : List.of(
                "{}",
                "[1]",
                "[{}]",
                "[{\"key\":\"a\"}]",
                "[{\"key\":\"\",\"value\":\"\"}]",
                "[{\"key\":\"a\",\"value\":1}]",
                "[{\"key\":\"a\",\"key64\":\"YQ==\",\"value\":\"\"}]",
                "[{\"key\":\"a\",\"value64\":\"?\"}]",
                "[{\"key\":\"a\",\"value\":\"\",\"more\":\"\"}]",
                "[{\"key\":\"a\",\"value\":\"\",\"ttl\":\"soon\"}]",
                "{\"entries\":[]}",
                "[{\"key\":\"\\ud800\",\"value\":\"\"}]",
                "[] []")) {
            assertThatThrownBy(() -> read(json.getBytes(UTF_8)))
                    .as(json)
                    .isInstanceOf(InterruptedAnswerException.class);
        }
    }

    @Test
    void aValueBeyondTheParsersUsualLimitsIsRead() {
        byte[] value = new byte[18 << 20];
        value[1] = (byte) 0xFF;
        List<Entry> entries = read(write(List.of(new Entry(new byte[] {1}, value))));
        assertThat(Arrays.equals(entries.getFirst().value(), value)).isTrue();
    }

    @Test
    void keysAreShownAsTextOrHex() {
        assertThat(Keys.show("a/é".getBytes(UTF_8))).isEqualTo("'a/é'");
        assertThat(Keys.show(new byte[] {0, (byte) 0xAB})).isEqualTo("0x00ab");
        assertThat(Keys.show(new byte[5000])).hasSizeLessThan(200).endsWith("...");
    }
}
