package dev.varve.transfer.files;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Counts what a directory or zip file holds besides files of the user. */
final class PassedOver {

    private static final String MAC_FOLDER = "__MACOSX/";
    private static final String MAC_FILE = ".DS_Store";

    private int special;
    private int ofMac;

    /** Counts a link, a socket or a device. */
    void special() {
        special++;
    }

    /** Whether macOS has made the file for itself, which is counted then. */
    boolean isOfMac(byte[] key) {
        String name = new String(key, StandardCharsets.ISO_8859_1);
        boolean is = name.startsWith(MAC_FOLDER) || name.equals(MAC_FILE) || name.endsWith("/" + MAC_FILE);
        ofMac += is ? 1 : 0;
        return is;
    }

    /** What was counted, in a sentence; none if there was nothing. */
    List<String> remarks() {
        List<String> parts = new ArrayList<>();
        if (special > 0) {
            parts.add(special + " symbolic links and special files");
        }
        if (ofMac > 0) {
            parts.add(ofMac + " files that macOS adds (" + MAC_FILE + ", " + MAC_FOLDER + ")");
        }
        return parts.isEmpty() ? List.of() : List.of("Skipping " + String.join(" and ", parts) + ".");
    }
}
