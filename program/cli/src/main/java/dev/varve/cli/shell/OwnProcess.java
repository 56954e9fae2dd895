package dev.varve.cli.shell;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * Runs long commands in a process of their own, which Ctrl-C ends at any point as it does outside of the shell. They
 * also need the JVM's optimizing compiler, which the shell does without. {@code top} runs so because it needs the
 * terminal for itself.
 */
final class OwnProcess {

    private static final Set<String> COMMANDS =
            Set.of("import", "export", "backup", "restore", "bench", "inspect", "verify", "top");

    private OwnProcess() {}

    /** Whether this command line belongs into a process of its own. */
    static boolean isFor(List<String> words) {
        return COMMANDS.contains(words.getFirst()) && !words.contains("--help") && !words.contains("-h");
    }

    /** Runs a command line with the JVM, the class path and the environment of the shell. Returns its exit code. */
    static int run(Console console, List<String> words) throws IOException {
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        for (String option : ManagementFactory.getRuntimeMXBean().getInputArguments()) {
            if (!option.startsWith("-XX:AOTCache") && !option.startsWith("-XX:TieredStopAtLevel")) {
                command.add(option);
            }
        }
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
        command.addAll(words);
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectInput(Redirect.INHERIT).redirectError(Redirect.INHERIT);
        if (words.getFirst().equals("top") && console.outTerminal()) {
            builder.redirectOutput(Redirect.INHERIT);
        }
        builder.environment().clear();
        builder.environment().putAll(console.environment());
        Process process = builder.start();
        try (InputStream out = process.getInputStream()) {
            out.transferTo(console.out());
        } catch (IOException e) { // The reader of the output has gone.
            process.destroy();
        }
        return await(process);
    }

    /** Waits for a process of the same terminal, which Ctrl-C reaches, too, and returns its exit code. */
    static int await(Process process) {
        while (true) {
            try {
                return process.waitFor();
            } catch (InterruptedException e) {
                // It knows that as well, and decides when to end.
            }
        }
    }
}
