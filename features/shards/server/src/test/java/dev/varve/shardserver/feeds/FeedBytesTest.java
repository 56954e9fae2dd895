package dev.varve.shardserver.feeds;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadPool;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.RangeLogs;
import dev.varve.service.feeds.RecordReader;
import dev.varve.service.feeds.Refusal;
import dev.varve.sharding.Shards;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.GoldenFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Pins the messages of feeds. Released nodes read and write these bytes, so no line of the golden file changes. */
class FeedBytesTest {

    private static final int PAGE = PageCall.PAGE.rpc().number();
    private static final long USERS = 9;

    private final StringBuilder lines = new StringBuilder();

    @Test
    void theBytesAreThoseThatReleasedNodesKnow(@TempDir Path data) throws IOException {
        Interest some = Interest.of(Interest.Kind.CHANGES).with(bytes("k"));
        var first = new PageCall.Request(new Tenant("ann", 3), 0, 0, 4096, KeyRange.atLeast(bytes("a")), some);
        question("question for a page", PageCall.PAGE, first);
        answer("page", PageCall.PAGE, page(data, first));
        Interest none = Interest.of(Interest.Kind.MESSAGES);
        var later = new PageCall.Request(Tenant.SYSTEM, 5, 7, 1, new KeyRange(null, bytes("m")), none);
        question("question within a write", PageCall.PAGE, later);
        BodyWriter lineage = new BodyWriter(1);
        Descriptor split = new Descriptor(1, 1, KeyRange.all(), 0, List.of()).split(bytes("m"), 2, List.of("a:1"));
        new Lineage(split, 5, List.of(8L)).write(lineage);
        note("lineage", PAGE, lineage.bytes());
        refusal("refusal", new Refusal());
        refusal("log too short", new Refusal(12, true));
        question("question for a round", ShardRevisions.REVISION, ShardRevisions.CURRENT);
        question("question for a later revision", ShardRevisions.REVISION, 3L);
        answer("revision", ShardRevisions.REVISION, new RangeLogs.Confirmed(4, Descriptor.UNSHARDED));
        answer(
                "revision with keys in doubt",
                ShardRevisions.REVISION,
                new RangeLogs.Confirmed(4, Descriptor.UNSHARDED, List.of(new KeyRange(bytes("b"), null))));
        GoldenFile.compare("feeds.txt", lines.toString());
    }

    private static List<ByteBuffer> page(Path data, PageCall.Request asked) {
        Store store = Store.open(data, StoreOptions.defaults());
        List<List<ByteBuffer>> pages = new ArrayList<>();
        try (ServedStore served = new StandaloneStore(store, "a", Runnable::run)) {
            store.put(bytes("k1"), bytes("v"));
            store.put(bytes("other"), bytes("v"));
            store.delete(bytes("k1"));
            store.deleteRange(new KeyRange(bytes("k"), bytes("l")));
            ShardLogs logs = new ShardLogs(new NodeLogs(served, new ReadPool(Runnable::run, 1)), Shards.of(served));
            try (LocalLog log = new LocalLog(logs, served.replica(), asked.keys(), 0, 0, _ -> RecordReader.DIRECT)) {
                log.refresh();
                pages.add(LogPage.encode(log, asked.interest(), asked.bytesMax(), () -> 0));
            }
        }
        return pages.getFirst();
    }

    private <Q> void question(String name, FeedRpc<Q, ?> message, Q request) {
        note(name, message.rpc().number(), message.rpc().request(), request);
    }

    private <A> void answer(String name, FeedRpc<?, A> message, A value) {
        note(name, message.rpc().number(), message.rpc().answer(), new FeedRpc.Answer<>(USERS, value));
    }

    private void refusal(String name, Refusal refusal) {
        Codec<?> codec = PageCall.PAGE.rpc().answer();
        byte[] bytes = requireNonNull(codec.failures()).apply(refusal);
        note(name, PAGE, bytes);
        assertThatExceptionOfType(Refusal.class)
                .isThrownBy(() -> codec.decoder().apply(bytes))
                .matches(read -> read.oldest == refusal.oldest && read.isCompacted == refusal.isCompacted);
    }

    private <T> void note(String name, int number, Codec<T> codec, T value) {
        byte[] bytes = codec.encoder().apply(value);
        note(name, number, bytes);
        assertThat(codec.encoder().apply(codec.decoder().apply(bytes))).isEqualTo(bytes);
    }

    private void note(String name, int number, byte[] bytes) {
        lines.append("%s: %d %s\n".formatted(name, number, HexFormat.of().formatHex(bytes)));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
