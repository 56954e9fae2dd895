package dev.varve.database;

import static java.util.Objects.requireNonNull;

import java.util.function.Function;

/**
 * Turns the values of a table into bytes and back. Both functions must be thread-safe.
 *
 * @param <V> the type of the values
 */
public final class Codec<V> {

    /** Stores copies of byte arrays. */
    public static final Codec<byte[]> BYTES = of(byte[]::clone, byte[]::clone);

    /** Stores text as UTF-8. */
    public static final Codec<String> STRING = of(Texts::encode, Texts::decode);

    /** Stores whole numbers as decimal text, which is also the form of counters. */
    public static final Codec<Long> LONG = ofText(Object::toString, Long::valueOf);

    /** Stores floating-point numbers as decimal text. */
    public static final Codec<Double> DOUBLE = ofText(Object::toString, Double::valueOf);

    private final Function<? super V, byte[]> encoder;
    private final Function<byte[], ? extends V> decoder;

    private Codec(Function<? super V, byte[]> encoder, Function<byte[], ? extends V> decoder) {
        this.encoder = requireNonNull(encoder, "encoder");
        this.decoder = requireNonNull(decoder, "decoder");
    }

    /** Returns the codec of two functions. Neither may return null, or keep or change an array. */
    public static <V> Codec<V> of(Function<? super V, byte[]> encoder, Function<byte[], ? extends V> decoder) {
        return new Codec<>(encoder, decoder);
    }

    /** Returns a codec that stores values as text. */
    public static <V> Codec<V> ofText(Function<? super V, String> encoder, Function<String, ? extends V> decoder) {
        return of(value -> Texts.encode(encoder.apply(value)), bytes -> decoder.apply(Texts.decode(bytes)));
    }

    /** Returns the bytes of a value. */
    public byte[] encode(V value) {
        return requireNonNull(encoder.apply(requireNonNull(value, "value")), "the encoder has returned null");
    }

    /** Returns the value of some bytes. */
    public V decode(byte[] bytes) {
        return requireNonNull(decoder.apply(bytes), "the decoder has returned null");
    }
}
