package dev.varve.cli.backup;

import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.tasks.Destination;
import dev.varve.cli.Console;
import dev.varve.cli.Sizes;
import dev.varve.cli.Usage;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.OptionalLong;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of the commands that make backups. */
final class CopyOptions {

    private static final Pattern INCARNATION = Pattern.compile("[0-9a-fA-F]{1,16}");

    @Option(
            names = "--accept",
            paramLabel = "INCARNATION",
            description = "Back up this incarnation, although the newest backup has another one. Needed once after a"
                    + " restore or --force-new-cluster.")
    private String accepted = "";

    @Option(
            names = "--bytes-per-second",
            paramLabel = "SIZE",
            converter = Sizes.class,
            description =
                    "The highest rate at which a node sends files: at least 64KiB, or 0 for no limit. A node sends more slowly while"
                            + " writers wait. Default: 32MiB.")
    private long bytesPerSecond = 32 << 20;

    @Option(
            names = "--work-dir",
            paramLabel = "DIR",
            description = "Where each file is checked before it is stored. Needs room for the largest file of the"
                    + " store. Default: the environment variable TMPDIR, or /tmp.")
    private @Nullable Path workDirectory;

    long bytesPerSecond() {
        return bytesPerSecond;
    }

    Path workDirectory(Console console) {
        return WorkDirectory.parent(workDirectory, console).toAbsolutePath();
    }

    /** An empty {@code --accept} counts as none, so that a unit file can always pass a variable. */
    Destination destination(Repository repository, @Nullable ObjectCipher cipher) {
        String text = accepted.strip();
        if (!text.isEmpty() && !INCARNATION.matcher(text).matches()) {
            throw new Usage(
                    "--accept is '" + accepted + "', but an incarnation has up to 16 hexadecimal digits, such as"
                            + " 677b0bfd6bec8399. 'varve status' shows it.");
        }
        return new Destination(
                repository,
                cipher,
                text.isEmpty() ? OptionalLong.empty() : OptionalLong.of(HexFormat.fromHexDigitsToLong(text)));
    }
}
