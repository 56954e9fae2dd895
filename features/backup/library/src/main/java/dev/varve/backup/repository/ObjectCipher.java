package dev.varve.backup.repository;

import dev.varve.backup.format.DamagedObjectException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/** Encrypts and authenticates the bytes of objects. Thread-safe. */
public interface ObjectCipher {

    /** Returns a stream that encrypts into the target. Closing it completes the ciphertext and closes the target. */
    OutputStream encrypt(OutputStream target, byte[] associatedData) throws IOException;

    /**
     * Returns a stream that decrypts the source. Closing it closes the source. This method and the stream throw
     * {@link DamagedObjectException} if key or associated data are wrong, or if the bytes were changed or truncated.
     *
     * @param name name of the object, for that exception
     */
    InputStream decrypt(String name, InputStream source, byte[] associatedData) throws IOException;
}
