package dev.varve.transfer.importer;

import dev.varve.client.Entry;
import dev.varve.client.WriteBatch;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Marks the writes of an import, so that a reader of the server's log can tell them from those of other clients. */
public interface Signer {

    /** For an import whose writes nobody has to recognize. */
    Signer NONE = new Signer() {
        @Override
        public @Nullable Entry signature(List<byte[]> keys) {
            return null;
        }

        @Override
        public void announce(byte[] key, long valueBytes) {}

        @Override
        public void withdraw(byte[] key, long valueBytes) {}
    };

    /** Returns the entry that a write of these keys must also store, or null if it needs none. */
    @Nullable
    Entry signature(List<byte[]> keys);

    /** Call this before each attempt to store a string by a request that cannot carry a signature. */
    void announce(byte[] key, long valueBytes);

    /** Call this if an announced string was refused. Its announcement would cover the write of another client. */
    void withdraw(byte[] key, long valueBytes);

    /** Adds the signature to a batch that changes these keys. */
    default WriteBatch sign(WriteBatch batch, List<byte[]> keys) {
        Entry signature = signature(keys);
        return signature == null ? batch : batch.put(signature.key(), signature.value());
    }
}
