package dev.varve.cli.doctor;

import dev.varve.cli.Main;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;

/**
 * Runs this program in a process that reports another version. A package takes its version from the jar of the first
 * class that is loaded from it.
 */
final class OtherVersion {

    static final String VERSION = "99.0.0";

    /** A node reports the version of this class's package. */
    private static final String VERSIONED = "dev.varve.replication.members.ClusterView";

    private OtherVersion() {}

    /** Starts the process. The directory gets its jar and its output. */
    static Process start(Path directory, String... arguments) throws IOException {
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().put(Attributes.Name.IMPLEMENTATION_VERSION, VERSION);
        Path jar = directory.resolve("version.jar");
        String entry = VERSIONED.replace('.', '/') + ".class";
        try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest);
                InputStream in = Objects.requireNonNull(OtherVersion.class.getResourceAsStream("/" + entry))) {
            out.putNextEntry(new JarEntry(entry));
            in.transferTo(out);
        }
        List<String> line = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-XX:TieredStopAtLevel=1",
                "-Xmx128m",
                "-cp",
                jar + File.pathSeparator + System.getProperty("java.class.path"),
                OtherVersion.class.getName()));
        line.addAll(List.of(arguments));
        return new ProcessBuilder(line)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("version.out").toFile())
                .start();
    }

    public static void main(String[] arguments) throws ClassNotFoundException {
        Class.forName(VERSIONED);
        Main.main(arguments);
    }
}
