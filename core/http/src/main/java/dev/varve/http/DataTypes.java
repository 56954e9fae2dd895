package dev.varve.http;

import dev.varve.sequencer.UploadStep;
import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.NumberedRead;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The types of values that a {@link Feature} adds to the store, with their operations. As a decoder, it reads all
 * operations that other nodes forward: those of the core, and those of the feature.
 *
 * @param operations reads the feature's operations
 * @param collections reads and writes the feature's types for HTTP
 * @param stackBytes the stack that a thread needs to run the operations; 0 for the default of the JVM
 */
public record DataTypes(EncodedOperation.Decoder operations, CollectionTypes collections, int stackBytes)
        implements EncodedOperation.Decoder {

    /** Only plain values. */
    public static final DataTypes NONE = new DataTypes(EncodedOperation.Decoder.NONE, CollectionTypes.NONE, 0);

    /** Returns the types of the one feature that has some. An encoded operation does not name its feature. */
    static DataTypes of(List<Feature> features) {
        return features.stream()
                .map(Feature::types)
                .filter(types -> !types.equals(NONE))
                .reduce((_, _) -> {
                    throw new IllegalArgumentException("two features add types of values");
                })
                .orElse(NONE);
    }

    @Override
    public EncodedOperation decode(byte[] bytes) {
        return decode(ByteBuffer.wrap(bytes));
    }

    @Override
    public EncodedOperation decode(ByteBuffer in) {
        boolean isUpload = in.hasRemaining() && in.get(in.position()) == UploadStep.TAG;
        return isUpload ? UploadStep.decode(in.position(in.position() + 1)) : operations.decode(in);
    }

    @Override
    public NumberedRead decodeRead(byte kind, long first, long second, byte[] key) {
        return operations.decodeRead(kind, first, second, key);
    }
}
