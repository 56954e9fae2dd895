package dev.varve.service.feeds;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class InterestTest {

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    @Test
    void aShorterPrefixReplacesLongerOnes() {
        Interest interest = Interest.of(Interest.Kind.KEYS)
                .with(bytes("jobs/a"))
                .with(bytes("mail"))
                .with(bytes("jobs/"));

        assertThat(List.of("jobs/", "jobs/a", "jobs/b", "mailbox")).allMatch(key -> interest.has(bytes(key)));
        assertThat(List.of("", "jobs", "k", "mai")).noneMatch(key -> interest.has(bytes(key)));
        assertThat(interest.with(bytes("jobs/c"))).isSameAs(interest);
    }

    /** Each growth discards the pages that are under way. */
    @Test
    void manyPrefixesMakeFewChangesAndASmallMessage() {
        List<byte[]> prefixes = IntStream.range(0, 10_000)
                .mapToObj(i -> bytes("user/" + Integer.toHexString(i * 0x9e3779b1) + "/inbox"))
                .toList();
        Interest interest = Interest.of(Interest.Kind.CHANGES);
        int changes = 0;
        for (byte[] prefix : prefixes) {
            Interest wider = interest.with(prefix);
            changes += wider.equals(interest) ? 0 : 1;
            interest = wider;
        }
        BodyWriter out = new BodyWriter(16);
        interest.write(out);
        byte[] message = out.bytes();
        Interest received = Interest.read(new BodyReader(message));

        assertThat(changes).isLessThan(8 * Interest.PREFIXES_MAX);
        assertThat(message.length).isLessThan(1024);
        assertThat(prefixes).allMatch(received::has);
        assertThat(received.has(bytes("video/1"))).isFalse();
    }
}
