package dev.varve.replication.rpc;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.sequencer.Outcome;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The bytes of a request or an answer.
 *
 * @param decoder throws an {@link IllegalArgumentException} for malformed bytes. For the bytes of a failure it throws
 *     that failure
 * @param failures encodes what a handler has thrown. Without it the caller learns only that the outcome is unknown
 */
public record Codec<T>(
        Function<T, byte[]> encoder,
        Function<byte[], T> decoder,
        @Nullable Function<RuntimeException, byte[]> failures) {

    public static final Codec<byte[]> BYTES = of(bytes -> bytes, bytes -> bytes);

    public static final Codec<Empty> EMPTY = of(_ -> new byte[0], _ -> Empty.EMPTY);

    /** One byte, which is 1 for true. */
    public static final Codec<Boolean> BOOLEAN = ofFields((out, yes) -> out.u8(yes ? 1 : 0), in -> in.u8() == 1);

    /** An answer that is a success or a failure, in the bytes of an {@link Outcome}. */
    public static final Codec<Empty> OUTCOME = new Codec<>(
            _ -> CommandCodec.encode(new Outcome.Committed(0)),
            Codec::decodeOutcome,
            failure -> CommandCodec.encode(new Outcome.Failed(Tasks.reason(failure))));

    private static final int EXPECTED_BYTES = 64;
    private static final int ANSWER = 0;
    private static final int FAILURE = 1;

    public static <T> Codec<T> of(Function<T, byte[]> encoder, Function<byte[], T> decoder) {
        return new Codec<>(encoder, decoder, null);
    }

    /** Returns a codec that writes and reads field by field. */
    public static <T> Codec<T> ofFields(BiFunction<BodyWriter, T, BodyWriter> writer, Function<BodyReader, T> reader) {
        return of(
                value -> writer.apply(new BodyWriter(EXPECTED_BYTES), value).bytes(),
                body -> reader.apply(new BodyReader(body)));
    }

    /** Returns a codec for an answer that has either such a value, or the failure of the handler. */
    public Codec<T> orFailure() {
        return orFailure(value -> List.of(encoder.apply(value)), in -> decoder.apply(in.longBytes()));
    }

    /**
     * Like {@link #orFailure()}, for a large value. It is copied once in each direction.
     *
     * @param pieces returns the bytes of a value
     * @param decoder gets these bytes as a slice of the message
     */
    public static <T> Codec<T> largeOrFailure(Function<T, List<byte[]>> pieces, Function<ByteBuffer, T> decoder) {
        return orFailure(pieces, in -> decoder.apply(in.longSlice()));
    }

    private static <T> Codec<T> orFailure(Function<T, List<byte[]>> pieces, Function<BodyReader, T> reader) {
        return new Codec<>(
                value -> tagged(ANSWER, pieces.apply(value)),
                body -> {
                    BodyReader in = new BodyReader(body);
                    if (in.u8() == FAILURE) {
                        var _ = decodeOutcome(in.longBytes());
                        throw new IllegalArgumentException("a failure has no cause");
                    }
                    return reader.apply(in);
                },
                failure -> tagged(FAILURE, List.of(CommandCodec.encode(new Outcome.Failed(Tasks.reason(failure))))));
    }

    private static byte[] tagged(int tag, List<byte[]> contents) {
        int length = contents.stream().mapToInt(piece -> piece.length).sum();
        ByteBuffer out = ByteBuffer.allocate(1 + Integer.BYTES + length).order(ByteOrder.LITTLE_ENDIAN);
        out.put((byte) tag).putInt(length);
        contents.forEach(out::put);
        return out.array();
    }

    private static Empty decodeOutcome(byte[] body) {
        if (CommandCodec.decodeAnswer(body) instanceof Outcome.Failed failed) {
            throw failed.failure();
        }
        return Empty.EMPTY;
    }
}
