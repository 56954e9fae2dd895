package dev.varve.cli;

import dev.varve.client.RefusedException;
import dev.varve.client.VarveException;
import dev.varve.protocol.ReceivedProblem;
import dev.varve.protocol.UnexpectedAnswerException;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.InvalidPathException;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.exc.JacksonIOException;

/**
 * Failures as sentences for people. The exceptions of the JDK and of libraries often say no more than a path, or the
 * name of a class. Only this class and {@link Wording} word them.
 */
public final class ErrorMessage {

    private static final int MIB_SHIFT = 20;

    private ErrorMessage() {}

    /** A sentence about any failure, also about one that nobody has foreseen. */
    public static String of(Throwable failure) {
        String message = ofKnown(failure);
        return message != null ? message : "Unexpected error: " + failure + ".";
    }

    /** A sentence about a failure that users and machines cause; null for a defect of the program. */
    static @Nullable String ofKnown(Throwable failure) {
        return switch (failure) {
            case Usage e -> e.getMessage();
            case Failure e -> e.getMessage();
            case TransferException _, InvalidOptionException _ -> failure.getMessage();
            case RefusedException e -> ofRefusal(e.code(), e.detail(), String.valueOf(e.getMessage()));
            case VarveException e -> e.getMessage();
            case UnexpectedAnswerException e -> e.getMessage();
            case UncheckedIOException e when e.getCause() != null -> ofKnown(e.getCause());
            case JacksonIOException e when e.getCause() != null -> ofKnown(e.getCause());
            case JacksonException e -> "This is not valid JSON: " + Wording.json(e) + ".";
            case IOException e -> Wording.failure(e);
            case InvalidPathException e ->
                "The path '" + e.getInput() + "' is not valid: " + e.getReason()
                        + ". If the locale cannot represent it, set LC_ALL=C.UTF-8.";
            case OutOfMemoryError _ ->
                "Out of memory. The heap is limited to " + (Runtime.getRuntime().maxMemory() >> MIB_SHIFT)
                        + " MiB; set a higher limit, such as VARVE_JAVA_OPTS=-Xmx2g.";
            default -> null;
        };
    }

    /** Returns the detail and remedy from an error response, or the whole text if it is not from a Varve server. */
    public static String ofPage(String text) {
        ReceivedProblem problem = ReceivedProblem.parse(0, text.getBytes(StandardCharsets.UTF_8));
        return problem.code().isEmpty() ? text.strip() : ofRefusal(problem.code(), problem.detail(), problem.message());
    }

    /** The server names headers and parameters where a command has options. */
    private static String ofRefusal(String code, String detail, String message) {
        return switch (code) {
            case "unauthenticated" ->
                "The server requires the secret of a user. Give one with --secret-file or VARVE_SECRET. If you did, it is"
                        + " wrong, has expired or was removed.";
            case "last-admin" ->
                detail + " First add a secret that stays to a user with the right admin, or add --force; nothing was"
                        + " changed.";
            default -> message;
        };
    }
}
