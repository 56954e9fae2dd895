package dev.varve.backup.format;

import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The object that makes a directory or bucket a repository. It is never encrypted.
 *
 * @param id 32 random hexadecimal digits
 * @param keyCheck an empty message, encrypted with the repository's key, in base64; empty if there is no key
 */
public record Marker(String id, String keyCheck) {

    /** The name of the object. */
    public static final String OBJECT = "varve-repository";

    /** The version of the repository's layout. */
    private static final int FORMAT = 1;

    public boolean isEncrypted() {
        return !keyCheck.isEmpty();
    }

    /** Writes the marker as JSON. */
    public void writeTo(OutputStream out) throws IOException {
        out.write(JsonFields.encode(json -> {
            json.writeNumberProperty("format", FORMAT);
            json.writeStringProperty("id", id);
            json.writeStringProperty("keyCheck", keyCheck);
        }));
    }

    /**
     * Reads a marker to the end of the stream.
     *
     * @throws UnsupportedVersionException if the repository has a newer format
     */
    public static Marker read(InputStream in) throws IOException {
        JsonFields json = JsonFields.read(OBJECT, in);
        long format = json.number("format");
        if (format != FORMAT) {
            throw new UnsupportedVersionException("The repository needs a newer Varve: it has format " + format
                    + ", and this program reads format " + FORMAT + ".");
        }
        String id = json.text("id");
        if (!id.matches("[0-9a-f]{32}")) { // A restore makes the name of a file from it.
            throw new DamagedObjectException(OBJECT, "its id is not valid");
        }
        return new Marker(id, json.text("keyCheck"));
    }
}
