package dev.varve.cli.shell;

import dev.varve.cli.KeyEncoding;
import dev.varve.cli.Paths;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Supplier;
import org.jline.reader.Candidate;
import org.jline.reader.Completer;
import org.jline.reader.LineReader;
import org.jline.reader.ParsedLine;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Proposes commands, options, their values, files and keys. Whatever fails, it proposes nothing. */
final class Completion implements Completer {

    /** How commands label parameters that are keys, or the beginning of keys. */
    private static final Set<String> KEYS = Set.of("KEY", "START", "END", "PREFIX");

    /** How they label files. */
    private static final Set<String> FILES = Set.of("FILE", "SOURCE", "TARGET", "DIR");

    private static final int FILES_MAX = 1_000;

    private final Supplier<CommandLine> program;
    private final KeySearch keys;
    private final Paths paths;

    /** @param program the commands, which are described when somebody asks for the first time */
    Completion(Supplier<CommandLine> program, KeySearch keys, Paths paths) {
        this.program = program;
        this.keys = keys;
        this.paths = paths;
    }

    @Override
    public void complete(LineReader reader, ParsedLine line, List<Candidate> candidates) {
        List<String> before = new ArrayList<>(line.words().subList(0, line.wordIndex()));
        if (!before.isEmpty() && Session.isProgram(before.getFirst())) {
            before.removeFirst();
        }
        candidates.addAll(propose(before, line.word()));
    }

    private List<Candidate> propose(List<String> before, String typed) {
        CommandSpec command = program.get().getCommandSpec();
        boolean help = !before.isEmpty() && before.getFirst().equals("help");
        OptionSpec open = null; // The option that waits for its value.
        boolean optionsEnded = false;
        int position = 0;
        for (String word : help ? before.subList(1, before.size()) : before) {
            CommandLine next = command.subcommands().get(word);
            if (open != null) {
                open = null;
            } else if (word.equals("--")) {
                optionsEnded = true;
            } else if (word.startsWith("-") && !optionsEnded) {
                OptionSpec option = command.findOption(word);
                open = option != null && option.arity().max() > 0 ? option : null;
            } else if (next != null) {
                command = next.getCommandSpec();
            } else {
                position++;
            }
        }
        int equals = typed.indexOf('=');
        if (open != null) {
            return values(open, "", typed, before);
        }
        if (typed.startsWith("-") && !optionsEnded) {
            OptionSpec named = equals < 0 ? null : command.findOption(typed.substring(0, equals));
            return named == null
                    ? options(command)
                    : values(named, typed.substring(0, equals + 1), typed.substring(equals + 1), before);
        }
        if (!command.subcommands().isEmpty()) {
            List<Candidate> names = new ArrayList<>(subcommands(command));
            if (before.isEmpty()) {
                names.add(candidate("help", "Describes the commands, or one of them."));
                names.add(candidate("exit", "Ends the shell."));
            }
            return names;
        }
        return help ? List.of() : values(parameter(command, position), "", typed, before);
    }

    private static @Nullable ArgSpec parameter(CommandSpec command, int position) {
        for (PositionalParamSpec parameter : command.positionalParameters()) {
            if (parameter.index().contains(position)) {
                return parameter;
            }
        }
        return null;
    }

    private static List<Candidate> subcommands(CommandSpec command) {
        return command.subcommands().entrySet().stream()
                .filter(entry -> !Session.ELSEWHERE.containsKey(entry.getKey()))
                .map(entry -> candidate(
                        entry.getKey(),
                        entry.getValue().getCommandSpec().usageMessage().description()))
                .toList();
    }

    private static List<Candidate> options(CommandSpec command) {
        return command.options().stream()
                .filter(option -> !option.hidden())
                .map(option -> candidate(option.longestName(), option.description()))
                .toList();
    }

    /** A word with the first sentence of its description. */
    private static Candidate candidate(String word, String... description) {
        String sentence = description.length == 0 ? "" : description[0].replaceFirst("(?s)[.:] .*|\\.$", "");
        return new Candidate(word, word, null, sentence, null, null, true);
    }

    /**
     * Proposes values.
     *
     * @param prefix what stands before the value in its word, such as {@code --prefix=}
     * @param typed the beginning of the value
     */
    private List<Candidate> values(@Nullable ArgSpec argument, String prefix, String typed, List<String> line) {
        if (argument == null) {
            return List.of();
        }
        List<String> values = new ArrayList<>();
        if (argument.type().isEnum()) {
            for (Object constant : argument.type().getEnumConstants()) {
                values.add(constant.toString().toLowerCase(Locale.ROOT));
            }
        } else if (FILES.contains(argument.paramLabel())) {
            return files(prefix, typed);
        } else if (KEYS.contains(argument.paramLabel()) && !namesServer(line)) {
            return keys.find(typed, encoding(line)).stream()
                    .map(key -> new Candidate(prefix + key.text(), key.text(), null, null, null, null, !key.folder()))
                    .toList();
        }
        return values.stream()
                .map(value -> new Candidate(prefix + value, value, null, null, null, null, true))
                .toList();
    }

    /** Whether the line asks another server than the shell does, or in another way. */
    private static boolean namesServer(List<String> line) {
        return line.stream().anyMatch(word -> word.matches("(-u|--(url|tls-ca|secret-file))(=.*)?"));
    }

    private static KeyEncoding encoding(List<String> line) {
        String given = "";
        for (int i = 0; i < line.size(); i++) {
            String word = line.get(i);
            if (word.startsWith("--key-encoding")) {
                given = word.contains("=")
                        ? word.substring(word.indexOf('=') + 1)
                        : i + 1 < line.size() ? line.get(i + 1) : "";
            }
        }
        for (KeyEncoding encoding : KeyEncoding.values()) {
            if (encoding.name().equalsIgnoreCase(given)) {
                return encoding;
            }
        }
        return KeyEncoding.UTF8;
    }

    private List<Candidate> files(String prefix, String typed) {
        String directory = typed.substring(0, typed.lastIndexOf('/') + 1);
        boolean hidden = typed.startsWith(".", directory.length());
        List<Candidate> files = new ArrayList<>();
        try (DirectoryStream<Path> entries =
                Files.newDirectoryStream(paths.convert(directory.isEmpty() ? "." : directory))) {
            for (Path entry : entries) {
                String name = String.valueOf(entry.getFileName());
                boolean folder = Files.isDirectory(entry);
                if (files.size() < FILES_MAX && (hidden || !name.startsWith("."))) {
                    String word = directory + name + (folder ? "/" : "");
                    files.add(new Candidate(prefix + word, name, null, null, null, null, !folder));
                }
            }
        } catch (IOException | RuntimeException unreadable) {
            return List.of();
        }
        files.sort(Comparator.comparing(Candidate::value));
        return files;
    }
}
