package dev.varve.storage.io;

import java.io.IOException;
import java.nio.file.Path;

/** The path of a store no longer leads to the directory that the store has locked; see {@link OwnedFiles}. */
public final class DirectoryLostException extends IOException {

    private static final long serialVersionUID = 1L;

    /** @param observation what was found in place of the directory or its lock file */
    DirectoryLostException(Path directory, String observation) {
        super("the directory " + directory + " or its lock file was moved, replaced or deleted while the store was"
                + " open (" + observation + ")");
    }
}
