package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Keeps docs/reference/cli.md in step with the commands; {@code -Dgolden.rewrite} generates its marked parts again. */
class ReferenceTest {

    private static final Path DOCUMENT = Path.of("..", "docs", "reference", "cli.md");
    private static final String OPTIONS = "<!-- generated: shared options -->\n";
    private static final String COMMANDS = "<!-- generated: commands -->\n";
    private static final String SERVER = "<!-- generated: server -->\n";
    private static final String END = "<!-- end of the generated part -->";
    private static final int WIDTH_CHARS = 100;

    /** The options that several commands have. The document describes them once. */
    private static final CommandSpec SHARED = CommandSpec.create()
            .mixinStandardHelpOptions(true)
            .addMixin("connection", CommandSpec.forAnnotatedObject(new ConnectionOptions()))
            .addMixin("keys", CommandSpec.forAnnotatedObject(new KeyOptions()))
            .addMixin("output", CommandSpec.forAnnotatedObject(new OutputOptions()));

    private static String generate(String document) {
        StringBuilder commands = new StringBuilder("| command | what it does |\n| --- | --- |\n");
        StringBuilder server = new StringBuilder();
        forEachCommand((name, command) -> {
            CommandSpec spec = command.getCommandSpec();
            commands.append("| `%s` | %s |\n".formatted(name, firstSentence(spec)));
            if (name.equals("varve server")) {
                List.copyOf(spec.options()).stream()
                        .filter(ReferenceTest::isShared)
                        .forEach(spec::remove);
                server.append(block(command.getHelp().optionList()));
            }
        });
        String options = block(
                new CommandLine(SHARED).setUsageHelpWidth(WIDTH_CHARS).getHelp().optionList());
        String page = replace(document, OPTIONS, options);
        return replace(replace(page, COMMANDS, commands.toString()), SERVER, server.toString());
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

    private static String block(String usage) {
        StringBuilder block = new StringBuilder("```\n");
        usage.lines().forEach(line -> block.append(line.stripTrailing()).append('\n'));
        return block.append("```\n").toString();
    }

    private static String replace(String document, String mark, String generated) {
        int from = document.indexOf(mark);
        assertThat(from).as(mark + " in " + DOCUMENT).isPositive();
        return document.substring(0, from + mark.length())
                + generated
                + document.substring(document.indexOf(END, from));
    }

    /** Calls the visitor with each command and its whole name, such as {@code varve cluster add}. */
    private static void forEachCommand(BiConsumer<String, CommandLine> visitor) {
        visitCommands(Main.commandLine(Console.system()), "varve ", visitor);
    }

    private static void visitCommands(CommandLine parent, String prefix, BiConsumer<String, CommandLine> visitor) {
        parent.getSubcommands().forEach((name, command) -> {
            visitor.accept(prefix + name, command.setUsageHelpAutoWidth(false).setUsageHelpWidth(WIDTH_CHARS));
            visitCommands(command, prefix + name + " ", visitor);
        });
    }

    @Test
    void theDocumentHasEveryCommandAndTheOptionsOfTheServer() throws IOException {
        String document = Files.readString(DOCUMENT);
        if (System.getProperty("golden.rewrite") != null) {
            Files.writeString(DOCUMENT, generate(document));
        } else {
            assertThat(document).isEqualTo(generate(document));
        }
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

    /** Scripts use what the released versions had. A line may never be taken out of the list. */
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
