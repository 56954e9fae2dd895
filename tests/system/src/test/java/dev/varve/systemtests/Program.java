package dev.varve.systemtests;

import dev.varve.testkit.Checkout;
import java.io.File;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The program under test as processes of their own: what the launcher starts, with the classes of this build. */
public final class Program {

    /** How long anything may take before a test gives up: long enough for a machine under any load. */
    public static final int PATIENCE_SECONDS = 120;

    /** That of the tests, without their own classes. */
    private static final List<String> CLASS_PATH = Stream.of(
                    System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(entry -> Files.exists(Path.of(entry)) && !Path.of(entry).equals(ownClasses()))
            .toList();

    private Program() {}

    private static Path ownClasses() {
        return Path.of(Program.class
                .getProtectionDomain()
                .getCodeSource()
                .getLocation()
                .getPath());
    }

    /** Whether the program is in jars, as it is from Maven's phase {@code package} on. */
    static boolean isPackaged() {
        return CLASS_PATH.stream().allMatch(entry -> entry.endsWith(".jar"));
    }

    /** Returns whether a file exists, and was written after all jars of the program. */
    static boolean isOlderThan(Path file) {
        long written = file.toFile().lastModified();
        return CLASS_PATH.stream().allMatch(entry -> new File(entry).lastModified() < written);
    }

    /** The command line that the launcher becomes. */
    public static List<String> command(List<String> jvmOptions, List<String> arguments) {
        return plainCommand(
                Stream.concat(AotCache.options().stream(), jvmOptions.stream()).toList(), arguments);
    }

    /** The same, without the AOT cache. */
    static List<String> plainCommand(List<String> jvmOptions, List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(
                javaHome().resolve("bin/java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "--sun-misc-unsafe-memory-access=allow",
                "-XX:+UseG1GC",
                "-XX:+ExitOnOutOfMemoryError"));
        if (Boolean.getBoolean("varve.test.portable")) {
            command.add("-Dvarve.test.portable=true");
        }
        command.addAll(jvmOptions);
        command.addAll(List.of("-cp", String.join(File.pathSeparator, CLASS_PATH), "dev.varve.cli.Main"));
        command.addAll(arguments);
        return command;
    }

    /**
     * Returns the launcher in the variable {@code VARVE}, or else that of this clone, which builds the program if
     * needed. A relative path starts at the root of the clone.
     */
    static String launcher() {
        String given = System.getenv().getOrDefault("VARVE", "");
        return Checkout.ROOT
                .resolve(given.isEmpty() ? "varve" : given)
                .toAbsolutePath()
                .normalize()
                .toString();
    }

    /** Returns the command line of the {@linkplain #launcher() launcher}, which becomes the JVM. */
    public static List<String> launcher(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(launcher()));
        command.addAll(arguments);
        return command;
    }

    /** The JDK of this run. */
    public static Path javaHome() {
        return Path.of(System.getProperty("java.home"));
    }

    /** Starts a process that appends all it prints to a file. */
    public static Process start(List<String> command, Path output) throws IOException {
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(Redirect.appendTo(output.toFile()))
                .start();
    }

    /** Waits for the end of a process. One that takes too long is killed, and the failure tells its processor time. */
    public static int exitCode(Process process) throws InterruptedException {
        if (!process.waitFor(PATIENCE_SECONDS, TimeUnit.SECONDS)) {
            String used = process.info()
                    .totalCpuDuration()
                    .map(time -> time.toSeconds() + " s")
                    .orElse("an unknown amount");
            process.destroyForcibly();
            throw new AssertionError("The process %d has not ended within %d s. It has used %s of processor time."
                    .formatted(process.pid(), PATIENCE_SECONDS, used));
        }
        return process.exitValue();
    }
}
