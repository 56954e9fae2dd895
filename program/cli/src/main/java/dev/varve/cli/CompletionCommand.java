package dev.varve.cli;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Prints the completion script. */
@Command(
        name = "completion",
        description = {
            "Prints a completion script for bash and zsh.",
            "To use it in this shell:  source <(varve completion)"
        })
final class CompletionCommand implements Callable<Integer> {

    /** How commands label parameters that are files. */
    private static final Set<String> FILES = Set.of("FILE", "SOURCE", "TARGET");

    private final Console console;

    CompletionCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        CommandLine root = Main.commandLine(console);
        root.getSubcommands().values().forEach(command -> completeFiles(command.getCommandSpec()));
        console.println(AutoComplete.bash("varve", root));
        return ExitCode.OK;
    }

    /**
     * The script completes files for parameters of type {@link Path} only. Where '-' is allowed, too, they are text.
     */
    private static void completeFiles(CommandSpec spec) {
        for (PositionalParamSpec parameter : List.copyOf(spec.positionalParameters())) {
            if (FILES.contains(parameter.paramLabel())) {
                spec.remove(parameter);
                spec.add(PositionalParamSpec.builder()
                        .index(parameter.index())
                        .arity(parameter.arity())
                        .type(Path.class)
                        .build());
            }
        }
    }
}
