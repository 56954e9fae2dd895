package dev.varve.storage.io;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import org.jspecify.annotations.Nullable;

/** Distinguishes the errors of the operating system that are handled in different ways. */
public final class IoErrors {

    private IoErrors() {}

    /** No disk space or quota is left, according to the error's code or to the free space. */
    public static final class DiskFullException extends IOException {

        private static final long serialVersionUID = 1L;

        public DiskFullException(String message) {
            super(message);
        }

        DiskFullException(IOException cause) {
            super(describe(cause), cause);
        }
    }

    /** An existing file cannot be opened, as without a free descriptor. That says nothing about its contents. */
    public static final class NotOpenedException extends IOException {

        private static final long serialVersionUID = 1L;

        public NotOpenedException(IOException cause) {
            super(describe(cause), cause);
        }
    }

    /** True if the error or one of its causes is a lack of disk space or quota. */
    public static boolean isDiskFull(@Nullable Throwable error) {
        for (Throwable t = error; t != null; t = t.getCause()) {
            if (t instanceof DiskFullException) {
                return true;
            }
        }
        return false;
    }

    /** Describes an error in a sentence for users. The message of a file system error is often only a path. */
    public static String describe(IOException error) {
        String message = error.getMessage();
        return switch (error) {
            case AccessDeniedException denied -> "permission denied for " + denied.getFile();
            case NoSuchFileException missing -> missing.getFile() + " does not exist";
            case NotDirectoryException wrong -> wrong.getFile() + " is not a directory";
            case FileAlreadyExistsException there ->
                there.getFile() + " is in the way: it exists and is not a directory";
            default -> message == null ? error.toString() : message;
        };
    }
}
