package dev.varve.systemtests;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Starts each node in an older version until it is upgraded, and then in the present one.
 *
 * @param directory holds files with each node's version and options, since its command is made only once
 */
record TwoVersions(Path directory) implements ClusterProcesses.Starter {

    /** The property that names the launcher of a built checkout of the older version. */
    static final String OLDER = "varve.upgrade.from";

    /** Takes effect at the next start of the node, which gets these further options, and reads by a lease. */
    void upgrade(String name, String... options) throws IOException {
        Files.writeString(file(name, "upgraded"), "--reads=lease " + String.join(" ", options));
    }

    /** Takes effect at the next start of the node, which gets these further options. */
    void downgrade(String name, String... options) throws IOException {
        Files.deleteIfExists(file(name, "upgraded"));
        Files.writeString(file(name, "older"), String.join(" ", options));
    }

    private Path file(String name, String version) {
        return directory.resolve(name + "." + version);
    }

    @Override
    public List<String> command(String name, List<String> jvmOptions, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(
                "bash",
                "-c",
                """
                [[ ! -e $0.upgraded ]] || exec "${@:3}" $(<"$0.upgraded")
                [[ ! -e $0.older ]] || options=$(<"$0.older")
                exec env VARVE_JAVA_OPTS="$2" "$1" "${@: -%d}" $options
                """.formatted(arguments.size()),
                directory.resolve(name).toString(),
                System.getProperty(OLDER),
                String.join(" ", jvmOptions) + " -Dvarve.warm-up=false")); // The present version gets none either.
        command.addAll(Program.command(jvmOptions, arguments));
        return command;
    }
}
