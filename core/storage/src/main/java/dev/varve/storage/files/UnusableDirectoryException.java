package dev.varve.storage.files;

import java.io.IOException;

/** The directory cannot hold the store: it contains other files, or a store of another kind or node. */
public final class UnusableDirectoryException extends IOException {

    private static final long serialVersionUID = 1L;

    public UnusableDirectoryException(String message) {
        super(message);
    }
}
