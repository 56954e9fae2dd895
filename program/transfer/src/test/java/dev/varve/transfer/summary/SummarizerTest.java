package dev.varve.transfer.summary;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SummarizerTest {

    private final List<List<Long>> digests = new ArrayList<>();
    private final Summarizer summarizer = new Summarizer(
            InstantSource.fixed(Instant.EPOCH), key -> digests.add(List.of(key.digest(), key.secondDigest())));

    /** Parts are separated by bars, items by commas, and strings by blanks. */
    private void add(String type, String contents) {
        long number = 0;
        for (String part : contents.split("\\|", -1)) {
            List<List<byte[]>> items = Stream.of(part.split(",", -1))
                    .filter(item -> !item.isEmpty())
                    .map(item -> Stream.of(item.split(" ", -1))
                            .map(string -> string.getBytes(UTF_8))
                            .toList())
                    .toList();
            summarizer.add(new CollectionPart(new byte[1], type, number++, items, null));
        }
    }

    private boolean areEqual(String type, String one, String other) {
        digests.clear();
        for (String contents : List.of(one, other)) {
            add(type, contents);
            summarizer.end();
        }
        return digests.getFirst().equals(digests.get(1));
    }

    @Test
    void onlyAListHasAnOrderAndNoTypeHasParts() {
        assertThat(areEqual("set", "a,b|c", "c|b,a")).isTrue();
        assertThat(areEqual("list", "a,b|c", "a|b,c")).isTrue();
        assertThat(areEqual("list", "a,b", "b,a")).isFalse();
        assertThat(areEqual("hash", "a 1,b 2", "a 2,b 1")).isFalse();
        assertThat(areEqual("hash", "ab c", "a bc")).isFalse();
        assertThat(areEqual("hash", "a 1 5000", "a 1 5001")).isFalse();
    }

    @Test
    void scoresAreNumbers() {
        assertThat(areEqual("zset", "a 0.10000000000000001,b -0,c inf", "a 0.1,b 0,c +inf"))
                .isTrue();
        assertThat(areEqual("zset", "a 0.1", "a 0.2")).isFalse();
    }

    @Test
    void aStreamIsItsEntriesPositionsAndOwners() {
        String stream = "entry 1-0 f v,group g 1-0 1,consumer g ann 5 5,pending g 1-0 ann 5 1,ids 2-0 2-0 2";
        assertThat(areEqual("stream", stream, "entry 1-0 f v,group g 1-0 -1,pending g 1-0 ann 9 2,ids 2-0 0-0 1"))
                .isTrue();
        for (String changed : List.of("f v", "group g 1-0", "1-0 ann", "ids 2-0")) {
            assertThat(areEqual("stream", stream, stream.replace(changed, changed + "0")))
                    .as(changed)
                    .isFalse();
        }
    }

    @Test
    void aFirstPartReplacesOrWithdrawsItsCollection() {
        add("list", "a|b");
        add("set", "");
        summarizer.end();
        assertThat(digests).isEmpty();

        add("list", "a|b");
        assertThat(areEqual("list", "c", "c")).isTrue();
    }

    @Test
    void theCachedCountOfAHyperLogLogIsIgnored() {
        for (String value : List.of("HYLL....11111111a", "HYLL....22222222a", "HYLL....11111111b")) {
            summarizer.add(new Entry(new byte[1], value.getBytes(UTF_8)));
        }
        assertThat(digests.getFirst()).isEqualTo(digests.get(1)).isNotEqualTo(digests.getLast());
    }
}
