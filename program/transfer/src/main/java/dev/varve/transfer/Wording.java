package dev.varve.transfer;

import dev.varve.storage.io.IoErrors;
import java.io.EOFException;
import java.io.IOException;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.zip.ZipException;
import tools.jackson.core.JacksonException;

/** Numbers, durations and failures as messages show them. */
public final class Wording {

    /** As in "Unexpected character ('x' (code 120))". */
    private static final Pattern CHARACTER_CODE = Pattern.compile("\\(('.{1,2}') \\(code [^)]*\\)\\)");

    private static final Pattern TECHNICAL_END =
            Pattern.compile("((: was expecting)? \\((start marker|JSON String|not recognized)|: enable `).*");

    private Wording() {}

    /** A number with its noun, such as "1 key" or "1,200 keys". */
    public static String count(long number, String noun) {
        return count(number, noun, noun + "s");
    }

    /** The same for a noun with another plural. */
    public static String count(long number, String singular, String plural) {
        return String.format(Locale.ROOT, "%,d %s", number, number == 1 ? singular : plural);
    }

    /** Returns a number of entries. It has no separators, since scripts read the summary of a command. */
    public static String entries(long number) {
        return number + (number == 1 ? " entry" : " entries");
    }

    /** A duration as an option takes it. */
    public static String duration(Duration duration) {
        long millis = duration.toMillis();
        if (millis % 1000 != 0) {
            return millis + "ms";
        }
        long seconds = duration.toSeconds();
        return seconds % 3600 == 0 ? seconds / 3600 + "h" : seconds % 60 == 0 ? seconds / 60 + "m" : seconds + "s";
    }

    /** A time that something has taken, such as "0.4 s" or "3 min". */
    public static String elapsed(long nanos) {
        double seconds = nanos / 1e9;
        return seconds < 120
                ? String.format(Locale.ROOT, "%.1f s", seconds)
                : String.format(Locale.ROOT, "%.0f min", seconds / 60);
    }

    /** A name of 16 hexadecimal digits for a text. */
    public static String digest(String text) {
        try {
            byte[] hash = MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
            return HexFormat.of().formatHex(Arrays.copyOf(hash, 8));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** A sentence about a failure to read or write. */
    public static String failure(Exception failure) {
        return switch (failure) {
            case NoSuchFileException e -> "The file " + e.getFile() + " does not exist.";
            case AccessDeniedException e -> "No permission to access the file " + e.getFile() + ".";
            case EOFException _ -> "The input is incomplete: it ends unexpectedly.";
            case CharacterCodingException _ -> "The text is not valid in its encoding. Save it as UTF-8.";
            case ZipException e -> "The compressed data is damaged: " + e.getMessage() + ".";
            case IOException e -> IoErrors.describe(e);
            default -> String.valueOf(failure.getMessage());
        };
    }

    /** What is wrong with JSON, in a few words. The library's own words also name its classes and settings. */
    public static String json(JacksonException failure) {
        String message = String.valueOf(failure.getOriginalMessage());
        message = CHARACTER_CODE.matcher(message).replaceFirst("$1");
        return TECHNICAL_END.matcher(message).replaceFirst("");
    }
}
