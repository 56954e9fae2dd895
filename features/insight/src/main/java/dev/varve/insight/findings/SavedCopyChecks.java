package dev.varve.insight.findings;

import dev.varve.protocol.Finding;
import dev.varve.storage.files.SavedCopy;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Lists the copies that recoveries have left on one node. */
public final class SavedCopyChecks {

    private static final Logger logger = LoggerFactory.getLogger(SavedCopyChecks.class);

    private SavedCopyChecks() {}

    /** Lists one directory, and opens no file. */
    public static List<Finding> check(String node, FileSystem files, Path data) {
        List<Path> copies;
        try {
            copies = SavedCopy.list(files, data.toAbsolutePath().normalize());
        } catch (IOException e) { // The other findings of a node with a failing disk matter more.
            logger.debug("Cannot list the saved copies", e);
            return List.of();
        }
        if (copies.isEmpty()) {
            return List.of();
        }
        String names =
                copies.stream().map(copy -> String.valueOf(copy.getFileName())).collect(Collectors.joining(", "));
        return List.of(new Finding(
                "recovery-copy",
                Finding.Severity.NOTE,
                node,
                "Recoveries have left copies of replicas on " + node + ", in "
                        + copies.getFirst().getParent() + ": " + names + ".",
                "Compare a copy with the cluster by 'varve restore COPY --all --into URL', on that machine. When no write"
                        + " is missing, remove the directory of the copy to free its space."));
    }
}
