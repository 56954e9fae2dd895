package dev.varve.transfer.follow;

import static dev.varve.transfer.follow.Move.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.Change;
import dev.varve.client.CollectionInfo;
import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import java.util.List;
import org.junit.jupiter.api.Test;

class ForeignKeysTest {

    private static final String STATE = Move.STATE_PREFIX + "one/p/";
    private static final List<RangeQuery> RANGES = List.of(RangeQuery.prefix(bytes("p")));

    private final Signatures signatures = new Signatures(STATE, _ -> {});
    private final ForeignKeys foreign = new ForeignKeys(RANGES, signatures, List.of());

    private static Change put(String key, String value) {
        return new Change.Put(bytes(key), bytes(value));
    }

    private void add(Change... line) {
        foreign.add(List.of(line), List.of());
    }

    /** With shards, unrelated writes can share a line. */
    @Test
    void aSignatureCoversOnlyItsOwnKeys() {
        Entry signature = signatures.signature(List.of(bytes("p1"), bytes("p2")));
        add(put("p1", ""), put("p3", ""), new Change.Put(signature.key(), signature.value()), put("p2", ""));
        assertThat(foreign.named()).containsExactly("'p3'");
    }

    @Test
    void anAnnouncementCoversOneStringOfItsLengthAlsoInTheNextRun() {
        add(put(STATE + "signature-next", Signatures.announcement(bytes("p1"), 9)));
        add(put(STATE + "signature-next", Signatures.announcement(bytes("p2"), 9)));
        ForeignKeys next = new ForeignKeys(RANGES, signatures, foreign.announced());
        List<CollectionInfo> upload = List.of(new CollectionInfo(bytes("p1"), "string", 9, null));
        next.add(List.of(), upload);
        assertThat(next.named()).isEmpty();
        next.add(List.of(put("p2", "short")), upload);
        assertThat(next.named()).containsExactly("'p1'", "'p2'");
    }

    @Test
    void aWithdrawnAnnouncementCoversNothing() {
        for (String key : List.of("p1", "p2", "p3")) {
            add(put(STATE + "signature-next", Signatures.announcement(bytes(key), 1)));
        }
        add(put(STATE + "signature-next", Signatures.WITHDRAWAL + Signatures.announcement(bytes("p1"), 1)));
        add(put("p1", "7"), put("p2", "7"));
        assertThat(foreign.named()).containsExactly("'p1'");
        add(put(STATE + "signature-next", Signatures.WITHDRAWAL));
        add(put("p3", "7"));
        assertThat(foreign.named()).containsExactly("'p1'", "'p3'");
    }

    @Test
    void otherKeysAndExpiryDoNotCount() {
        add(put("q", ""), new Change.Delete(bytes("p1"), true));
        add(new Change.DeleteRange(bytes("a"), bytes("p")), new Change.DeleteRange(bytes("q"), null));
        assertThat(foreign.named()).isEmpty();
        add(new Change.DeleteRange(bytes("a"), bytes("p0")));
        assertThat(foreign.named()).containsExactly("a deleted range from 'a'");
    }
}
