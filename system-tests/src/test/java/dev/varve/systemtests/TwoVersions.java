package dev.varve.systemtests;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Starts each node in an older version until it is upgraded, and then in the present one.
 *
 * @param directory holds a file for each upgraded node, since the command of a node is made only once
 */
record TwoVersions(Path directory) implements ClusterProcesses.Starter {

    /** The property that names the launcher of a built checkout of the older version. */
    static final String OLDER = "varve.upgrade.from";

    /** Takes effect at the next start of the node, which gets these further options, and reads by a lease. */
    void upgrade(String name, String... options) throws IOException {
        Files.writeString(mark(name), "--reads=lease " + String.join(" ", options));
    }

    /** Takes effect at the next start of the node. */
    void downgrade(String name) throws IOException {
        Files.delete(mark(name));
    }

    private Path mark(String name) {
        return directory.resolve(name + ".upgraded");
    }

    @Override
    public List<String> command(String name, List<String> jvmOptions, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(
                "bash",
                "-c",
                "if [[ -e $0 ]]; then exec \"${@:3}\" $(<\"$0\"); else exec env VARVE_JAVA_OPTS=\"$2\" \"$1\" \"${@: -"
                        + arguments.size() + "}\"; fi",
                mark(name).toString(),
                System.getProperty(OLDER),
                String.join(" ", jvmOptions) + " -Dvarve.warm-up=false")); // The present version gets none either.
        command.addAll(Program.command(jvmOptions, arguments));
        return command;
    }
}
