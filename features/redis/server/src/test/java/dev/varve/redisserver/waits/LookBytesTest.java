package dev.varve.redisserver.waits;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.Arguments;
import dev.varve.redis.Demand;
import dev.varve.redis.RedisCommands;
import dev.varve.redisserver.waits.KeyLooks.Question;
import dev.varve.redisserver.waits.KeyLooks.Sight;
import dev.varve.replication.rpc.Codec;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.testkit.GoldenFile;
import java.io.IOException;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Pins the message of looks. Released nodes read and write these bytes, so no line of the golden file changes. */
class LookBytesTest {

    private final StringBuilder lines = new StringBuilder();

    @Test
    void theBytesAreThoseThatReleasedNodesKnow() throws IOException {
        Arguments read = new Arguments(Stream.of("XREAD", "BLOCK", "0", "STREAMS", "k", "5-1")
                .map(word -> word.getBytes(UTF_8))
                .toArray(byte[][]::new));
        List<Demand> demands =
                List.of(requireNonNull(Demand.of(requireNonNull(RedisCommands.find(read.bytes(0))), read)));
        Tenant ann = new Tenant("ann", 3);
        BitSet ready = BitSet.valueOf(new byte[] {1});
        var look = KeyLooks.LOOK.rpc();

        note("question about a key", look.request(), new Question(ann, 17, new byte[] {'k'}, false, demands));
        note("sight", look.answer(), new FeedRpc.Answer<>(9, new Sight(KeyType.LIST, 3, ready, List.of())));
        note("question for a first look", look.request(), new Question(ann, 17, new byte[0], true, demands));
        note("first sight", look.answer(), new FeedRpc.Answer<>(9, new Sight(null, 0, ready, List.of(read))));

        GoldenFile.compare("looks.txt", lines.toString());
    }

    private <T> void note(String name, Codec<T> codec, T value) {
        byte[] bytes = codec.encoder().apply(value);
        lines.append("%s: %d %s\n"
                .formatted(name, KeyLooks.LOOK.rpc().number(), HexFormat.of().formatHex(bytes)));
        assertThat(codec.encoder().apply(codec.decoder().apply(bytes))).isEqualTo(bytes);
    }
}
