package dev.varve.backup.format;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A failure that a repetition does not cure. The message is made of whole sentences, with cause and remedy. */
public class BackupException extends IOException {

    private static final long serialVersionUID = 1L;

    public BackupException(String message) {
        super(message);
    }

    public BackupException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
