package dev.varve.sequencer.operations;

/**
 * A read of one key that a module above this one defines. It travels to other nodes as its kind, two numbers and its
 * key, which {@link EncodedOperation.Decoder#decodeRead} turns into the operation again.
 */
public interface NumberedRead extends Operation.OnKey {

    /** Returns its number in {@code docs/formats/shard-reads.md}. */
    byte kind();

    /** Returns its first argument. */
    long first();

    /** Returns its second argument. */
    long second();
}
