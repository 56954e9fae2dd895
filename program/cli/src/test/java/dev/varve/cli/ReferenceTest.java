package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Generates docs/reference/options.md from the help of the commands, and keeps the released options. */
class ReferenceTest {

    private static final String INTRODUCTION = """
            # Commands and options

            This page lists every command of `varve` with its arguments and options. `varve help COMMAND` prints the
            same text. [The command line](../manual/command-line.md) has examples and the exit codes.

            """;

    /** The options that several commands have. The document describes them once. */
    private static final CommandSpec SHARED = CommandSpec.create()
            .mixinStandardHelpOptions(true)
            .addMixin("connection", CommandSpec.forAnnotatedObject(new ConnectionOptions()))
            .addMixin("keys", CommandSpec.forAnnotatedObject(new KeyOptions()))
            .addMixin("output", CommandSpec.forAnnotatedObject(new OutputOptions()));

    private static String page() {
        StringBuilder index = new StringBuilder("| command | what it does |\n| --- | --- |\n");
        StringBuilder sections = new StringBuilder();
        forEachCommand((name, command) -> {
            CommandSpec spec = command.getCommandSpec();
            index.append(Markdown.row(
                    "[`%s`](#%s)".formatted(name, Markdown.anchor(name)), Markdown.escape(firstSentence(spec))));
            sections.append(section(name, spec));
        });
        return INTRODUCTION + index + "\n## Shared options\n\n"
                + "Every command takes `--help`. The sections below say which other shared options a command takes.\n"
                + table(SHARED.options()) + sections;
    }

    private static String section(String name, CommandSpec command) {
        String arguments = command.positionalParameters().stream()
                .filter(argument -> !argument.hidden())
                .map(argument -> " " + label(argument))
                .collect(joining());
        List<OptionSpec> options =
                command.options().stream().filter(option -> !option.hidden()).toList();
        List<ArgSpec> own = new ArrayList<>(command.positionalParameters());
        own.removeIf(ArgSpec::hidden);
        options.stream()
                .filter(option -> !isShared(option))
                .sorted(Comparator.comparing(OptionSpec::longestName))
                .forEach(own::add);
        String shared = options.stream()
                .filter(option -> isShared(option) && !option.usageHelp() && !option.versionHelp())
                .map(option -> "`" + option.longestName() + "`")
                .sorted()
                .collect(joining(", "));
        return "\n## " + name + "\n"
                + (arguments.isEmpty() ? "" : "\n`" + name + " [OPTIONS]" + arguments + "`\n")
                + text(command.usageMessage().description())
                + (own.isEmpty() ? "" : table(own))
                + (shared.isEmpty() ? "" : Markdown.paragraph("[Shared options](#shared-options): " + shared + "."))
                + text(command.usageMessage().footer());
    }

    private static String table(List<? extends ArgSpec> arguments) {
        StringBuilder table = new StringBuilder("\n| option | meaning |\n| --- | --- |\n");
        for (ArgSpec argument : arguments) {
            String meaning = plain(argument.description()).replace('\n', ' ');
            boolean required = argument.isOption() && argument.required() && argument.group() == null;
            table.append(Markdown.row(
                    argument instanceof OptionSpec option ? label(option) : "`" + argument.paramLabel() + "`",
                    (required ? "**Required.** " : "") + Markdown.escape(meaning)));
        }
        return table.toString();
    }

    private static String label(PositionalParamSpec argument) {
        String label = argument.paramLabel() + (argument.isMultiValue() ? "..." : "");
        return argument.arity().min() == 0 ? "[" + label + "]" : label;
    }

    private static String label(OptionSpec option) {
        String value = option.paramLabel();
        if (option.arity().max() == 0) {
            value = "";
        } else {
            value = option.arity().min() == 0 ? "[=" + value + "]" : " " + value;
        }
        return "`" + option.longestName() + value + "`"
                + Arrays.stream(option.names())
                        .filter(name -> !name.equals(option.longestName()))
                        .map(name -> ", `" + name + "`")
                        .collect(joining());
    }

    private static String plain(String[] help) {
        return String.join("\n", help).replace("%n", "\n").replace("%%", "%");
    }

    /** Turns the lines of a help text into paragraphs. Indented lines, such as examples, become blocks of code. */
    private static String text(String[] help) {
        StringBuilder text = new StringBuilder();
        StringBuilder code = new StringBuilder();
        for (String line : (plain(help) + "\n").split("\\R", -1)) {
            if (line.startsWith("  ")) {
                code.append(line.substring(2).stripTrailing()).append('\n');
                continue;
            }
            text.append(code.isEmpty() ? "" : "\n```\n" + code + "```\n");
            code.setLength(0);
            text.append(line.isBlank() ? "" : Markdown.paragraph(Markdown.escape(line)));
        }
        return text.toString();
    }

    private static String firstSentence(CommandSpec command) {
        String description = String.join(" ", command.usageMessage().description());
        int end = description.indexOf(". ");
        return end < 0 ? description : description.substring(0, end + 1);
    }

    private static boolean isShared(OptionSpec option) {
        OptionSpec shared = SHARED.findOption(option.longestName());
        return shared != null && Arrays.equals(shared.description(), option.description());
    }

    /** Calls the visitor with each command and its whole name, such as {@code varve cluster add}. */
    private static void forEachCommand(BiConsumer<String, CommandLine> visitor) {
        visitCommands(Main.commandLine(Console.system()), "varve ", visitor);
    }

    private static void visitCommands(CommandLine parent, String prefix, BiConsumer<String, CommandLine> visitor) {
        parent.getSubcommands().forEach((name, command) -> {
            visitor.accept(prefix + name, command);
            visitCommands(command, prefix + name + " ", visitor);
        });
    }

    @Test
    void thePageHasEveryCommandAndOption() throws IOException {
        GoldenFile.comparePage("options.md", page());
    }

    @Test
    void everyOptionIsDescribed() {
        forEachCommand((name, command) -> command.getCommandSpec()
                .options()
                .forEach(option -> assertThat(String.join(" ", option.description()))
                        .as(name + " " + option.longestName())
                        .hasSizeGreaterThan(10)
                        .endsWith(".")));
    }

    /** Scripts use what the released versions had. Taking a line out of the list needs an upgrade step. */
    @Test
    void everyReleasedOptionIsThere() throws IOException {
        Set<String> present = new TreeSet<>();
        forEachCommand((name, command) -> {
            present.add(name);
            command.getCommandSpec()
                    .options()
                    .forEach(option ->
                            Arrays.stream(option.names()).forEach(spelling -> present.add(name + " " + spelling)));
        });
        try (InputStream released =
                Objects.requireNonNull(ReferenceTest.class.getResourceAsStream("/released/options.txt"))) {
            assertThat(present)
                    .containsAll(
                            new String(released.readAllBytes(), UTF_8).lines().toList());
        }
    }
}
