package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;

/** Asks the launcher for its JVM options, so that a test runs the classes of this build as users run the program. */
public final class LauncherOptions {

    /** Runs the launcher's own function, without jars or an AOT cache. It prints the command instead of starting it. */
    private static final String SCRIPT = """
            source "$1"
            class_path() { classpath= boot=(); }
            exec() { printf '%s\\n' "${@:2}"; }
            dist=/dev/null jdk=$2
            launch "${@:3}"
            """;

    private LauncherOptions() {}

    /** Returns the options for these arguments of {@code varve}. They include the size of the heap. */
    public static List<String> of(List<String> arguments) {
        List<String> command = new ArrayList<>(List.of(
                "bash",
                "-c",
                SCRIPT,
                "bash",
                Checkout.file("packaging/varve").toString(),
                System.getProperty("java.home")));
        command.addAll(arguments);
        try {
            Process bash = new ProcessBuilder(command).redirectErrorStream(true).start();
            List<String> words = new String(bash.getInputStream().readAllBytes(), UTF_8)
                    .lines()
                    .toList();
            assertThat(words).as("the launcher's command").contains("-cp");
            return words.subList(0, words.indexOf("-cp"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
