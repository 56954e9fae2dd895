package dev.varve.cli.user;

import dev.varve.cli.Console;
import dev.varve.cli.Prefixes;
import dev.varve.protocol.UserRight;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine.Option;

/** The options that name rights. */
final class RightOptions {

    @Option(
            names = "--read",
            paramLabel = "PREFIX",
            description = "The right to read the keys that begin with PREFIX; \"\" means all keys. May be repeated.")
    private List<String> read = List.of();

    @Option(
            names = "--write",
            paramLabel = "PREFIX",
            description =
                    "The right to read and write the keys that begin with PREFIX; \"\" means all keys. May be repeated.")
    private List<String> write = List.of();

    @Option(names = "--monitor", description = "The right to see metrics and the state of the cluster.")
    private boolean monitor;

    @Option(names = "--admin", description = "The right to do everything.")
    private boolean admin;

    /** Checks the prefixes of rights that are to be given. */
    void check(Console console) {
        for (UserRight right : rights()) {
            Prefixes.checked(right.prefix().getBytes(StandardCharsets.UTF_8), console);
        }
    }

    Set<UserRight> rights() {
        Set<UserRight> rights = new LinkedHashSet<>();
        read.forEach(prefix -> rights.add(new UserRight("read", prefix)));
        write.forEach(prefix -> rights.add(new UserRight("write", prefix)));
        if (monitor) {
            rights.add(new UserRight("monitor", ""));
        }
        if (admin) {
            rights.add(new UserRight("admin", ""));
        }
        return rights;
    }
}
