package dev.varve.sequencer.shards;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class DescriptorTest {

    private static final List<String> MEMBERS = List.of("a:1");

    private final Descriptor root = Descriptor.UNSHARDED.split(null, 1, MEMBERS);
    private final Descriptor first = root.first(root.children().getLast());
    private final Descriptor lower = first.split(bytes("m"), 2, MEMBERS);
    private final Descriptor upper = lower.first(lower.children().getLast());

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    @Test
    void enablingGivesAllKeysToTheChild() {
        assertThat(Descriptor.UNSHARDED.isSharded()).isFalse();
        assertThat(root.isSharded()).isTrue();
        assertThat(root.has(bytes(""))).isFalse();
        assertThat(root.clip(KeyRange.all()).isEmpty()).isTrue();
        assertThat(first).isEqualTo(new Descriptor(1, 1, KeyRange.all(), Descriptor.ROOT, List.of()));
    }

    @Test
    void theParentKeepsTheLowerKeys() {
        assertThat(lower.range()).isEqualTo(new KeyRange(null, bytes("m")));
        assertThat(upper.range()).isEqualTo(KeyRange.atLeast(bytes("m")));
        assertThat(lower.childWith(bytes("m"))).isEqualTo(lower.children().getLast());
        assertThat(lower.childWith(bytes("l"))).isNull();
        assertThat(first.newer(lower)).isEqualTo(lower.newer(first)).isEqualTo(lower);
    }

    @Test
    void aRangeIsClippedToAShard() {
        KeyRange across = KeyRange.closedOpen(bytes("c"), bytes("x"));

        assertThat(lower.has(across)).isFalse();
        assertThat(upper.has(across)).isFalse();
        assertThat(lower.clip(across)).isEqualTo(KeyRange.closedOpen(bytes("c"), bytes("m")));
        assertThat(upper.clip(across)).isEqualTo(KeyRange.closedOpen(bytes("m"), bytes("x")));
        assertThat(lower.has(lower.clip(KeyRange.all()))).isTrue();
        assertThat(upper.has(upper.clip(KeyRange.all()))).isTrue();
    }

    @Test
    void aSplitNeedsAKeyInsideTheRange() {
        for (String key : List.of("m", "a")) {
            assertThatThrownBy(() -> upper.split(bytes(key), 3, MEMBERS)).hasMessageContaining("choose a key inside");
        }
        assertThatThrownBy(() -> lower.split(bytes(""), 3, MEMBERS)).hasMessageContaining("choose a key inside");
        assertThatThrownBy(() -> root.split(null, 3, MEMBERS)).hasMessageContaining("has shards already");
        assertThatThrownBy(() -> Descriptor.UNSHARDED.split(bytes("m"), 1, MEMBERS))
                .hasMessageContaining("varve shards enable");
    }

    @Test
    void theBytesStayAsTheyAre() {
        byte[] value = lower.encode();

        assertThat(HexFormat.of().formatHex(value))
                .isEqualTo("01" + "00000001" + "0000000000000002" + "00" + "01000000016d" + "00000000" + "00000001"
                        + "00000002" + "01000000016d" + "00" + "00000001" + "00000003613a31");
        assertThat(Descriptor.decode(value)).isEqualTo(lower);
        for (int length = 0; length < value.length; length++) {
            byte[] cut = Arrays.copyOf(value, length);
            assertThatThrownBy(() -> Descriptor.decode(cut)).isInstanceOf(StoreException.class);
        }
    }
}
