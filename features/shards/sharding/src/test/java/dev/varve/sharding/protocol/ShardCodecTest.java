package dev.varve.sharding.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class ShardCodecTest {

    private static final byte[] A = "a".getBytes(UTF_8);
    private static final byte[] B = "bb".getBytes(UTF_8);
    private static final AttemptId ATTEMPT = new AttemptId(1, 2, 3);
    private static final LockId LOCK = new LockId(4, 5);
    private static final Descriptor DESCRIPTOR = Descriptor.UNSHARDED.split(null, 1, List.of("a:17", "b:18"));
    private static final Stored HEAD = new Stored(6, 7, true, 2, B);

    private static final EncodedOperation.Decoder NO_OPERATIONS = _ -> {
        throw new IllegalArgumentException("no operation is expected");
    };

    private static final ShardRequest THREE_KEYS = new ShardRequest.Lock(
            ATTEMPT, Tenant.connection(9), List.of(A, B, A), List.of(KeyRange.all(), KeyRange.closedOpen(A, B)), true);

    private static final ShardRequest PREPARE = new ShardRequest.Prepare(
            ATTEMPT, LOCK, Slice.of(new FrameEncoder(0).add(FrameKind.PUT, true, Frames.USER, A, B), true));

    private static final List<ShardRequest> REQUESTS = List.of(
            THREE_KEYS,
            new ShardRequest.Extend(ATTEMPT, LOCK, List.of(B)),
            new ShardRequest.Get(ATTEMPT, LOCK, true, A, 8),
            new ShardRequest.Walk(ATTEMPT, LOCK, A, B, true, 8),
            new ShardRequest.Scan(Tenant.user("ann"), KeyRange.atLeast(A), true, 8),
            new ShardRequest.Renew(ATTEMPT, ShardRequest.NEVER),
            new ShardRequest.Confirm(ATTEMPT, LOCK),
            new ShardRequest.Unlock(ATTEMPT, LOCK),
            new ShardRequest.Unlock(new AttemptId(AttemptId.READ, -2, 3), null),
            PREPARE,
            new ShardRequest.Piece(
                    ATTEMPT, LOCK, 8, Slice.of(new FrameEncoder(0).add(FrameKind.PUT, true, Frames.ROWS, A, B), false)),
            new ShardRequest.Finish(ATTEMPT, 8),
            new ShardRequest.Ask(ATTEMPT),
            new ShardRequest.Raise(8),
            new ShardRequest.Check(ATTEMPT, LOCK, List.of(new UnchangedSince(KeyRange.atLeast(A), 8, false))));

    private static final List<ShardReply> REPLIES = List.of(
            new ShardReply.Locked(
                    LOCK, DESCRIPTOR, 8, Arrays.asList(null, Stored.COLD, HEAD), BitSet.valueOf(new long[] {4})),
            new ShardReply.Waiting(8),
            new ShardReply.Entries(
                    List.of(new ShardReply.Item(A, HEAD), new ShardReply.Item(B, new Stored(6, 0, false, 900, null))),
                    true),
            new ShardReply.Done(8),
            new ShardReply.Busy(),
            new ShardReply.Lost(),
            new ShardReply.Moved(DESCRIPTOR),
            new ShardReply.Unavailable("no leader"),
            new ShardReply.Failed(new StoreException(StoreException.Kind.DISK_FULL, "the disk is full")));

    @Test
    void everyRequestArrivesAsItWasSent() {
        assertThat(REQUESTS.stream().<Class<?>>map(Object::getClass))
                .contains(ShardRequest.class.getPermittedSubclasses());
        for (ShardRequest request : REQUESTS) {
            assertThat(ShardCodec.decodeRequest(ShardCodec.encode(request)))
                    .hasSameClassAs(request)
                    .usingRecursiveComparison()
                    .isEqualTo(request);
        }
    }

    @Test
    void aScanArrivesWithItsSender() {
        CheckedScan scan =
                new CheckedScan(ATTEMPT, 7, new ShardRequest.Scan(Tenant.user("ann"), KeyRange.atLeast(A), true, 8));

        assertThat(ShardCodec.decodeScan(ShardCodec.encode(scan)))
                .usingRecursiveComparison()
                .isEqualTo(scan);
    }

    @Test
    void everyReplyArrivesAsItWasSent() {
        assertThat(REPLIES.stream().<Class<?>>map(Object::getClass))
                .contains(ShardReply.class.getPermittedSubclasses());
        for (ShardReply reply : REPLIES) {
            assertThat(ShardCodec.decodeReply(ShardCodec.encode(reply), THREE_KEYS))
                    .hasSameClassAs(reply)
                    .usingRecursiveComparison()
                    .withEqualsForType(
                            (one, other) -> one.kind() == other.kind()
                                    && String.valueOf(one.getMessage()).equals(other.getMessage()),
                            StoreException.class)
                    .isEqualTo(reply);
        }
    }

    @Test
    void theBytesAreThoseOfTheFormat() {
        assertThat(HexFormat.of().formatHex(ShardCodec.encode(new ShardRequest.Finish(ATTEMPT, 8))))
                .isEqualTo("0a" + "01000000" + "0200000000000000" + "0300000000000000" + "0800000000000000");
        assertThat(REQUESTS.stream().map(request -> (int) ShardCodec.encode(request)[0]))
                .containsExactly(1, 2, 3, 4, 5, 6, 7, 8, 8, 9, 13, 10, 11, 12, 14);
        assertThat(REPLIES.stream().map(reply -> (int) ShardCodec.encode(reply)[0]))
                .containsExactly(1, 2, 3, 4, 5, 6, 7, 8, 9);
    }

    @Test
    void theLimitForTheThrottleIsAnOptionalLastFieldOfALock() {
        ShardRequest.Lock plain = new ShardRequest.Lock(ATTEMPT, Tenant.ANONYMOUS, List.of(), List.of(), false);
        ShardRequest.Lock limited = new ShardRequest.Lock(ATTEMPT, Tenant.ANONYMOUS, List.of(), List.of(), false, 7);

        assertThat(HexFormat.of().formatHex(ShardCodec.encode(limited)))
                .isEqualTo(HexFormat.of().formatHex(ShardCodec.encode(plain)) + "07000000");
        assertThat(ShardCodec.decodeRequest(ShardCodec.encode(plain))).isEqualTo(plain);
        assertThat(ShardCodec.decodeRequest(ShardCodec.encode(limited))).isEqualTo(limited);
    }

    @Test
    void theTimesForFieldsAreOptionalLastFields() {
        ShardRequest.Prepare plain = new ShardRequest.Prepare(ATTEMPT, LOCK, Slice.EMPTY, 9);
        ShardRequest.Prepare live = new ShardRequest.Prepare(ATTEMPT, LOCK, Slice.EMPTY, 9, null, 7);
        ShardRequest confirm = new ShardRequest.Confirm(ATTEMPT, LOCK, 7);
        ShardRequest lock = new ShardRequest.Lock(ATTEMPT, Tenant.ANONYMOUS, List.of(), List.of(), false);
        Descriptor shard = new Descriptor(5, 1, KeyRange.all(), 4, List.of());
        byte[] locked = ShardCodec.write(
                        new ShardReply.Locked(LOCK, shard, 3, List.of(), new BitSet(), 7, 0, Long.MAX_VALUE))
                .bytes();

        assertThat(HexFormat.of().formatHex(ShardCodec.encode(live)))
                .isEqualTo(HexFormat.of().formatHex(ShardCodec.encode(plain)) + "000700000000000000");
        assertThat(ShardCodec.decodeRequest(ShardCodec.encode(live.at(9))))
                .usingRecursiveComparison()
                .isEqualTo(live);
        assertThat(HexFormat.of().formatHex(ShardCodec.encode(confirm)))
                .isEqualTo(HexFormat.of().formatHex(ShardCodec.encode(new ShardRequest.Confirm(ATTEMPT, LOCK)))
                        + "0700000000000000");
        assertThat(ShardCodec.decodeRequest(ShardCodec.encode(confirm))).isEqualTo(confirm);
        assertThat(ShardCodec.decodeReply(locked, lock)).hasFieldOrPropertyWithValue("timeMicros", 7L);
        assertThat(ShardCodec.decodeReply(Arrays.copyOf(locked, locked.length - Long.BYTES), lock))
                .hasFieldOrPropertyWithValue("timeMicros", 0L);

        byte[] recovered = ShardCodec.write(
                        new ShardReply.Locked(LOCK, shard, 3, List.of(), new BitSet(), 7, 2, Long.MAX_VALUE))
                .bytes();
        assertThat(HexFormat.of().formatHex(recovered))
                .isEqualTo(HexFormat.of().formatHex(locked) + "0200000000000000");
        assertThat(ShardCodec.decodeReply(recovered, lock)).hasFieldOrPropertyWithValue("lostEnd", 2L);

        byte[] due = ShardCodec.write(new ShardReply.Locked(LOCK, shard, 3, List.of(), new BitSet(), 7, 2, 9))
                .bytes();
        assertThat(HexFormat.of().formatHex(due)).isEqualTo(HexFormat.of().formatHex(recovered) + "0900000000000000");
        assertThat(ShardCodec.decodeReply(due, lock)).hasFieldOrPropertyWithValue("dueMicros", 9L);
        ShardRequest later = new ShardRequest.Extend(ATTEMPT, LOCK, List.of(), 7);
        assertThat(ShardCodec.decodeRequest(ShardCodec.encode(later))).isEqualTo(later);
    }

    @Test
    void aPrepareOfAMergeHasTheRetiredDescriptor() {
        Descriptor source = new Descriptor(5, 1, KeyRange.atLeast(new byte[] {'m'}), 4, List.of());
        Descriptor target = new Descriptor(4, 2, new KeyRange(null, new byte[] {'m'}), 0, List.of());
        Descriptor retired = source.retiredAsSource(target.mergeWith(source, 9));
        ShardRequest.Prepare freeze = new ShardRequest.Prepare(ATTEMPT, LOCK, Slice.EMPTY, 9, retired);

        assertThat(ShardCodec.decodeRequest(ShardCodec.encode(freeze.at(9))))
                .usingRecursiveComparison()
                .isEqualTo(freeze);
    }

    @Test
    void aPrepareNamesTheLevelOfItsHomeButAtLeastTheBaseLevel() {
        byte[] plain = ShardCodec.encode(new ShardRequest.Prepare(ATTEMPT, LOCK, Slice.EMPTY));
        byte[] atNine = ShardCodec.encode(new ShardRequest.Prepare(ATTEMPT, LOCK, Slice.EMPTY).at(8));

        assertThat(plain).hasSize(42);
        assertThat(HexFormat.of().formatHex(atNine)).isEqualTo(HexFormat.of().formatHex(plain) + "09000000");
        assertThat(((ShardRequest.Prepare) ShardCodec.decodeRequest(plain)).level())
                .isZero();
        assertThat(((ShardRequest.Prepare) ShardCodec.decodeRequest(atNine)).level())
                .isEqualTo(9);
    }

    @Test
    void damagedMessagesAreRefusedInOneWay() {
        REQUESTS.forEach(request -> damage(ShardCodec.encode(request), ShardCodec::decodeRequest));
        REPLIES.forEach(reply -> damage(ShardCodec.encode(reply), body -> ShardCodec.decodeReply(body, THREE_KEYS)));
    }

    private static void damage(byte[] whole, Consumer<byte[]> decoder) {
        for (int i = 0; i < whole.length; i++) {
            byte[] beginning = Arrays.copyOf(whole, i);
            assertThatIllegalArgumentException().isThrownBy(() -> decoder.accept(beginning));
            for (int bits : new int[] {1, 0x7f, 0x80, 0xff}) {
                byte[] changed = whole.clone();
                changed[i] ^= (byte) bits;
                try {
                    decoder.accept(changed);
                } catch (IllegalArgumentException refused) {
                    assertThat(refused).message().isNotBlank();
                }
            }
        }
    }

    @Test
    void aSliceWithDamagedFramesIsNotPrepared() {
        byte[] body = ShardCodec.encode(PREPARE);
        body[body.length - 1] ^= 1;

        assertThatIllegalArgumentException().isThrownBy(() -> ShardCodec.decodeRequest(body));
    }

    @Test
    void aLockMustShowTheKeysOfItsRequest() {
        byte[] body = ShardCodec.encode(REPLIES.getFirst());

        assertThatIllegalArgumentException().isThrownBy(() -> ShardCodec.decodeReply(body, REQUESTS.get(1)));
        assertThatIllegalArgumentException().isThrownBy(() -> ShardCodec.decodeReply(body, PREPARE));
    }

    @Test
    void aForwardedWriteCarriesItsFloorAndKeepsItsTenant() {
        Command put = Commands.put(A, B);
        byte[] plain = CommandCodec.encode(new CommandCodec.Forwarded(1, put));
        byte[] body = CommandCodec.encode(new CommandCodec.Forwarded(1, put, 77));

        CommandCodec.Forwarded received = CommandCodec.decode(body, NO_OPERATIONS);

        assertThat(body).startsWith(plain).hasSize(plain.length + 2 * Long.BYTES);
        assertThat(received.floor()).isEqualTo(77);
        assertThat(received.command().sender()).isEqualTo(put.sender());
        assertThat(CommandCodec.decode(plain, NO_OPERATIONS).floor()).isZero();
        byte[] tooHigh = CommandCodec.encode(new CommandCodec.Forwarded(1, put, Long.MAX_VALUE));
        assertThatIllegalArgumentException().isThrownBy(() -> CommandCodec.decode(tooHigh, NO_OPERATIONS));
    }

    @Test
    void theRefusalOfAForeignKeyCarriesTheDescriptor() {
        Outcome answer =
                CommandCodec.decodeAnswer(CommandCodec.encode(new Outcome.Failed(WrongShard.failure(DESCRIPTOR))));

        assertThat(WrongShard.of(((Outcome.Failed) answer).failure())).isEqualTo(DESCRIPTOR);
    }
}
