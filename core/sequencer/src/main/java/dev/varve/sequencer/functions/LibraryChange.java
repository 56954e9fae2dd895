package dev.varve.sequencer.functions;

import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A change of the libraries, which the leader decides. It is made completely or not at all.
 *
 * @param deleted the name of the library that {@link Mode#DELETE} removes; otherwise empty
 */
public record LibraryChange(Mode mode, List<Library> added, String deleted) {

    /** Redis's words. */
    public static final String NOT_FOUND = "Library not found";

    /** What happens to the present libraries. The names are sent between nodes. */
    public enum Mode {
        /** All stay, and no added one may have one of their names. */
        APPEND,
        /** Those with the names of added ones go. */
        REPLACE,
        /** All go. */
        FLUSH,
        /** One goes. */
        DELETE
    }

    /** Returns why the change cannot be made, in Redis's words if it has any; null if it can. */
    public @Nullable String refusal(Libraries present) {
        if (mode != Mode.FLUSH && present.trouble() != null) {
            return present.trouble();
        } else if (mode == Mode.DELETE) {
            return present.has(deleted) ? null : NOT_FOUND;
        }
        Set<String> replaced = added.stream().map(Library::name).collect(Collectors.toSet());
        List<Library> after = new ArrayList<>(present.all());
        after.removeIf(library -> mode == Mode.FLUSH || (mode == Mode.REPLACE && replaced.contains(library.name())));
        after.addAll(added);
        Set<String> libraries = new HashSet<>();
        Set<String> functions = new HashSet<>();
        long bytes = 0;
        for (Library library : after) {
            if (!libraries.add(library.name())) {
                return "Library '" + library.name() + "' already exists";
            }
            for (Library.Function function : library.functions()) {
                if (!functions.add(Libraries.folded(function.name()))) {
                    return "Function " + function.name() + " already exists";
                }
            }
            bytes += library.sizeBytes();
        }
        return bytes <= Libraries.BYTES_MAX ? null : tooLarge(bytes);
    }

    public static String tooLarge(long bytes) {
        return "the libraries would have " + bytes + " bytes, the limit is " + Libraries.BYTES_MAX
                + ". Delete a library, or pass data as arguments";
    }

    /** Adds the rows to the frames of a client write. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        if (mode == Mode.FLUSH) {
            byte[] end = {UserRows.LIBRARIES + 1};
            frames.add(FrameKind.RANGE_DELETE, frames.frames() == 0, Frames.SYSTEM, Library.key(""), end);
        } else if (mode == Mode.DELETE) {
            frames.add(FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, Library.key(deleted), new byte[0]);
        }
        for (Library library : added) {
            frames.add(
                    FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, Library.key(library.name()), library.encode());
        }
        return frames;
    }
}
