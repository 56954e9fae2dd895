package dev.varve.backup.format;

import dev.varve.storage.format.FileName;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A file of a store. Its name alone does not identify it: a directory that was restored with {@code cp} uses the same
 * names for other contents.
 *
 * @param name its name in the store
 * @param sizeBytes its size in the store
 * @param modifiedMicros when it was last written, in microseconds since 1970
 */
public record BackupFile(FileName name, long sizeBytes, long modifiedMicros) {

    /** The folder of all files. */
    public static final String FOLDER = "files";

    private static final Pattern OBJECT = Pattern.compile(FOLDER + "/([^-/]+)-(\\d{1,18})-(-?\\d{1,18})");

    /** Returns the name of the file's object. */
    public String object() {
        return FOLDER + "/" + name + "-" + sizeBytes + "-" + modifiedMicros;
    }

    /** Parses the name of an object. Returns null if it is not that of a file. */
    public static @Nullable BackupFile parse(String object) {
        Matcher parts = OBJECT.matcher(object);
        if (!parts.matches()) {
            return null;
        }
        return FileName.parse(parts.group(1))
                .map(name -> new BackupFile(name, Long.parseLong(parts.group(2)), Long.parseLong(parts.group(3))))
                .filter(file -> file.object().equals(object))
                .orElse(null);
    }
}
