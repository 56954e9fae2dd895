package dev.varve.storage.versions;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.KeyRange;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RecentDeletesTest {

    private static final long OPENED = 100;
    private static final byte[] NOTHING = {};

    private RecentDeletes deletes = new RecentDeletes(OPENED, 2);
    private long revision = OPENED;

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static KeyRange key(String text) {
        return KeyRange.closed(bytes(text), bytes(text));
    }

    private void apply(FrameEncoder write) throws IOException {
        revision++;
        for (FrameCursor frame = FrameCursor.trusted(write.payload()); frame.next(); ) {
            deletes.applying(frame, revision);
        }
    }

    private void delete(byte[] key) throws IOException {
        apply(new FrameEncoder(0).delete(key, 0, false));
    }

    private void delete(KeyRange range) throws IOException {
        byte[] start = Objects.requireNonNullElse(range.start(), NOTHING);
        byte[] end = Objects.requireNonNullElse(range.end(), NOTHING);
        apply(new FrameEncoder(0).add(FrameKind.RANGE_DELETE, true, Frames.USER, start, end));
    }

    private boolean mayHave(KeyRange range, long after) {
        return deletes.mayHave(range.start(), range.end(), after, () -> {});
    }

    @ParameterizedTest
    @CsvSource({"0, 100, true", "46, 100, true", "46, 1, false", "1022, 3, false"})
    void noDeleteIsMissedAndThePagesAreExact(int sharedBytes, int pages, boolean isExact) throws IOException {
        Random random = new Random(sharedBytes + pages);
        deletes = new RecentDeletes(OPENED, pages);
        List<KeyRange> model = new ArrayList<>();
        int unchanged = 0;
        for (int i = 0; i < 3000; i++) {
            byte[] key = anyKey(random, sharedBytes);
            model.add(random.nextInt(30) == 0 ? anyRange(random, sharedBytes) : KeyRange.closed(key, key));
            if (model.getLast().equals(KeyRange.closed(key, key)) && random.nextInt(10) > 0) {
                delete(key);
            } else {
                delete(model.getLast());
            }
            KeyRange asked = anyRange(random, sharedBytes);
            int age = random.nextInt(Math.min(model.size(), random.nextBoolean() ? 8 : 3000) + 1);
            boolean expected = !asked.isEmpty()
                    && model.reversed().stream().limit(age).anyMatch(each -> !each.isEmpty() && each.overlaps(asked));
            boolean answer = mayHave(asked, revision - age);
            if (expected || isExact) {
                assertThat(answer).as("step %d", i).isEqualTo(expected);
            }
            unchanged += answer ? 0 : 1;
        }
        assertThat(unchanged).isGreaterThan(300);
    }

    private static byte[] anyKey(Random random, int sharedBytes) {
        byte[] key = new byte[sharedBytes + 1 + random.nextInt(5)];
        Arrays.fill(key, (byte) 'k');
        for (int i = sharedBytes; i < key.length; i++) {
            key[i] = (byte) (random.nextInt(4) - 2); // Around both ends of a byte.
        }
        return key;
    }

    private static KeyRange anyRange(Random random, int sharedBytes) {
        byte[] key = anyKey(random, sharedBytes);
        return switch (random.nextInt(12)) {
            case 0 -> KeyRange.atLeast(key);
            case 1 -> new KeyRange(null, key);
            case 2, 3 -> KeyRange.closedOpen(key, anyKey(random, sharedBytes));
            case 4, 5, 6 -> KeyRange.prefix(key);
            default -> KeyRange.closed(key, key);
        };
    }

    @Test
    void anyNumberOfDeletesUnderOtherPrefixesCountsNotAndCostsNoSearch() throws IOException {
        for (int i = 0; i < 100_000; i++) {
            delete(bytes("app:session:" + i));
        }
        delete(KeyRange.prefix(bytes("app:log:")));
        AtomicInteger searched = new AtomicInteger();

        assertThat(List.of(key("queue"), key("app:session"), key("app:session:x"), KeyRange.prefix(bytes("app:user:"))))
                .noneMatch(range -> deletes.mayHave(range.start(), range.end(), OPENED, searched::incrementAndGet));
        assertThat(searched).hasValue(0);
        assertThat(List.of(key("app:session:0"), key("app:log:1"), KeyRange.prefix(bytes("app:"))))
                .allMatch(range -> mayHave(range, OPENED));
    }

    @Test
    void onlyTheLatestPagesAreKept() throws IOException {
        String prefix = "p".repeat(100);
        for (int i = 0; i < 10_000; i++) {
            delete(bytes(prefix + i));
        }
        AtomicInteger searched = new AtomicInteger();

        assertThat(mayHave(key(prefix + "x"), revision - 200)).isFalse();
        assertThat(deletes.mayHave(bytes(prefix + "x"), bytes(prefix + "y"), OPENED, searched::incrementAndGet))
                .isTrue();
        assertThat(searched).hasValue(2);
    }

    @Test
    void anythingMayHaveBeenDeletedBeforeTheStoreWasOpened() {
        assertThat(mayHave(key("a"), OPENED - 1)).isTrue();
        assertThat(mayHave(key("a"), OPENED)).isFalse();
    }

    @Test
    void theDeleteOfAFinishHasItsCommitRevision() throws IOException {
        revision = 200;
        delete(bytes("a1"));
        apply(CommitRevision.add(new FrameEncoder(0), 150).delete(bytes("a2"), 0, false));
        delete(bytes("b"));

        assertThat(mayHave(key("a2"), 149)).isTrue();
        assertThat(mayHave(key("a2"), 150)).isFalse();
        assertThat(mayHave(key("a1"), 200)).isTrue();
        assertThat(mayHave(key("b"), 202)).isTrue();
    }
}
