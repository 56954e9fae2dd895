package dev.varve.storage.format;

import java.io.IOException;

/** A file has a format that this version cannot read. */
public final class UnsupportedVersionException extends IOException {

    private static final long serialVersionUID = 1L;

    public UnsupportedVersionException(String message) {
        super(message);
    }
}
