package dev.varve.sequencer.quotas;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class QuotasTest {

    private static final long MIB = 1 << 20;

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    private static Quotas quotas(Stream<String> prefixes) {
        return new Quotas(
                prefixes.map(each -> new Quota(1, bytes(each), MIB, WhenFull.EVICT))
                        .toList(),
                null);
    }

    private static @Nullable String refusal(String prefix, long maxBytes, Quotas present) {
        return new QuotaChange(bytes(prefix), maxBytes, WhenFull.REFUSE).refusal(present);
    }

    @Test
    void prefixesDoNotOverlapAndAllSizesAreBounded() {
        Quotas two = quotas(Stream.of("a/b/", "\u00ff"));
        for (String prefix : List.of("", "a", "a/b/c", "\u00ff\u00ff")) {
            assertThat(refusal(prefix, MIB, two)).as(prefix).contains("overlaps");
        }
        for (String prefix : List.of("a/b/", "a/b0", "a/a", "\u00fe")) {
            assertThat(refusal(prefix, MIB, two)).as(prefix).isNull();
        }
        assertThat(refusal("b", MIB - 1, two)).contains("from 1 MiB");
        assertThat(refusal("b", Long.MAX_VALUE, two)).contains("to 1 EiB");
        assertThat(refusal("b".repeat(257), MIB, two)).contains("the limit is 256");
        assertThat(refusal("b", MIB, two.unread("damage"))).isEqualTo("damage");

        Quotas most = quotas(IntStream.range(0, Quotas.COUNT_MAX).mapToObj(i -> i + "/"));
        assertThat(refusal("b", MIB, most)).contains("1000 quotas");
        assertThat(refusal("7/", MIB, most)).isNull();
    }

    @Test
    void aRowHasItsDocumentedBytes() {
        Quota quota = new Quota(3, bytes("a/"), 5 * MIB, WhenFull.EVICT);

        assertThat(Quota.key(quota.prefix())).containsExactly(34, 'a', '/');
        assertThat(quota.encode()).containsExactly(1, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0x50, 0, 0, 1);
        assertThat(Quota.decode(Quota.key(quota.prefix()), quota.encode())).isEqualTo(quota);
        assertThatIllegalArgumentException().isThrownBy(() -> Quota.decode(new byte[] {34}, new byte[14]));
    }

    @Test
    void aKeyFindsOnlyItsOwnMeter() {
        NodeQuotas node = new NodeQuotas();
        node.define(quotas(Stream.of("b/", "b0", "d")));
        assertThat(node.meters().isEmpty()).as("without a keeper").isTrue();
        node.enforce(() -> {});
        QuotaMeters meters = node.meters();

        assertThat(Stream.of("", "b", "b.", "b/", "b/\u00ff", "b0x", "c", "d", "e")
                        .map(key -> meters.of(bytes(key)))
                        .map(meter -> meter == null ? -1 : meters.all().indexOf(meter)))
                .containsExactly(-1, -1, -1, 0, 0, 1, -1, 2, -1);
        assertThat(meters.in(KeyRange.all())).hasSize(3);
        assertThat(meters.in(KeyRange.prefix(bytes("b/x"))))
                .containsExactly(meters.all().getFirst());
        assertThat(meters.in(KeyRange.prefix(bytes("a")))).isEmpty();
    }

    @Test
    void theTableOfReadsForgetsTheOldestOnes() {
        AtomicLong clock = new AtomicLong(1L << 51); // Microseconds in the year 2041.
        LastReads reads = new LastReads(LastReads.fitting(100_000), clock::incrementAndGet);
        IntStream.range(0, 100_000).forEach(i -> reads.note(bytes("key:" + i), 0));

        assertThat(reads.sizeBytes()).isEqualTo(65_536);
        assertThat(IntStream.range(98_000, 100_000)
                        .filter(i -> reads.of(LastReads.hash(bytes("key:" + i))) > (1L << 51) + i)
                        .count())
                .isGreaterThan(1990);
        assertThat(IntStream.range(0, 2000)
                        .filter(i -> reads.of(LastReads.hash(bytes("key:" + i))) != 0)
                        .count())
                .isLessThan(20);
    }
}
