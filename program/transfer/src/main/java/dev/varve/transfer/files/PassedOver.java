package dev.varve.transfer.files;

import dev.varve.client.Keys;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Counts what a directory or zip file holds besides files of the user. */
final class PassedOver {

    private static final String MAC_FOLDER = "__MACOSX/";
    private static final String MAC_FILE = ".DS_Store";

    private static final int NAMED_MAX = 5;

    private final List<String> examples = new ArrayList<>();
    private int special;
    private int ofMac;

    /** Counts a link, a socket or a device. */
    void special(byte[] key) {
        if (++special <= NAMED_MAX) {
            examples.add(Keys.show(key));
        }
    }

    /** Whether macOS has made the file for itself, which is counted then. */
    boolean isOfMac(byte[] key) {
        boolean is = isNameOfMac(key);
        ofMac += is ? 1 : 0;
        return is;
    }

    static boolean isNameOfMac(byte[] key) {
        String name = new String(key, StandardCharsets.ISO_8859_1);
        return name.startsWith(MAC_FOLDER) || name.equals(MAC_FILE) || name.endsWith("/" + MAC_FILE);
    }

    /** The files of macOS hold no data of the user, so a remark is enough. */
    List<String> remarks() {
        return ofMac == 0
                ? List.of()
                : List.of("Skipping " + ofMac + (ofMac == 1 ? " file" : " files") + " that macOS adds (" + MAC_FILE
                        + ", " + MAC_FOLDER + ").");
    }

    List<Loss> losses() {
        String count = Wording.count(special, "symbolic link or special file", "symbolic links and special files");
        String names = (special > NAMED_MAX ? ", such as " : ": ") + String.join(", ", examples);
        return special == 0 ? List.of() : List.of(new Loss(Loss.Kind.LINKS, "Left out " + count + names + "."));
    }
}
