package dev.varve.transfer.importer;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** What is to be imported: items in a fixed order. For one thread, but for the values of its items. */
public interface Source extends AutoCloseable {

    /** Names this state of the source: another text means that ordinals may mean other items. */
    String fingerprint();

    /** The sum of the items' steps; -1 if unknown. */
    long steps();

    /** The next item; null behind the last. */
    @Nullable
    Item next() throws IOException;

    /** Whether steps are keys, and not bytes. */
    default boolean countsKeys() {
        return false;
    }

    /** What the user should know about how the source is read, a sentence each. */
    default List<String> remarks() {
        return List.of();
    }

    /** What the user should know when all is read, a sentence each. */
    default List<String> findings() {
        return List.of();
    }

    /**
     * After the last item, returns the libraries of Redis functions: the code of each by its name.
     *
     * @throws dev.varve.transfer.TransferException if they cannot be read
     */
    default Map<String, byte[]> libraries() throws IOException {
        return Map.of();
    }

    /** After the last item, returns what is no item, and so does not reach the target. */
    default List<Loss> losses() {
        return List.of();
    }

    /** Whether the items that were read are all that there is to import. */
    default boolean isWhole() {
        return true;
    }

    @Override
    void close() throws IOException;
}
