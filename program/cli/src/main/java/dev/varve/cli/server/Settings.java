package dev.varve.cli.server;

import dev.varve.cli.Paths;
import dev.varve.cli.Spelling;
import dev.varve.cli.Usage;
import dev.varve.storage.io.IoErrors;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.TextInput;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.snakeyaml.engine.v2.api.LoadSettings;
import org.snakeyaml.engine.v2.composer.Composer;
import org.snakeyaml.engine.v2.exceptions.Mark;
import org.snakeyaml.engine.v2.exceptions.MarkedYamlEngineException;
import org.snakeyaml.engine.v2.exceptions.ScannerException;
import org.snakeyaml.engine.v2.exceptions.YamlEngineException;
import org.snakeyaml.engine.v2.nodes.MappingNode;
import org.snakeyaml.engine.v2.nodes.Node;
import org.snakeyaml.engine.v2.nodes.NodeTuple;
import org.snakeyaml.engine.v2.nodes.ScalarNode;
import org.snakeyaml.engine.v2.parser.ParserImpl;
import org.snakeyaml.engine.v2.scanner.StreamReader;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.TypeConversionException;

/**
 * Fills the options that the command line leaves out: {@code --max-value} comes from the environment variable {@code
 * VARVE_MAX_VALUE}, else from the line {@code max-value:} of the configuration file, else it keeps its default.
 */
final class Settings {

    private static final String ENVIRONMENT_PREFIX = "VARVE_";
    /** What the launcher and the commands of clients read. */
    private static final Set<String> OTHER_VARIABLES = Set.of(
            "VARVE_JAVA_OPTS", "VARVE_SECRET", "VARVE_SECRET_FILE", "VARVE_TIMEOUT", "VARVE_TLS_CA", "VARVE_URL");

    private static final Pattern SERVICE_VARIABLE =
            Pattern.compile("_SERVICE_HOST$|_SERVICE_PORT(_|$)|_PORT_[0-9]+_(TCP|UDP|SCTP)(_|$)");

    /** Copied from a web page or saved by Windows, a path with one of these would name another, new directory. */
    private static final Pattern STRAY =
            Pattern.compile("[\\p{Cc}\\u00A0\\u200B\\u202F\\uFEFF]|^[\\u2018\\u201C\\u201E]");

    private static final Pattern NO_BREAK_SPACE = Pattern.compile("^[ \\w-]*:?([\\u00A0\\u202F])", Pattern.MULTILINE);
    private static final Set<String> YAML_NULLS = Set.of("~", "null", "Null", "NULL");
    private static final String CONFIG = "config";
    private static final int FILE_BYTES_MAX = 1 << 20;

    private final CommandSpec spec;
    private final ParseResult commandLine;
    private final Map<String, String> environment;

    private Settings(CommandSpec spec, ParseResult commandLine, Map<String, String> environment) {
        this.spec = spec;
        this.commandLine = commandLine;
        this.environment = environment;
    }

    /**
     * Sets the options of a command whose line has been parsed.
     *
     * @throws Usage if the environment or the file holds something wrong; the message names the place
     */
    static void fill(CommandSpec spec, Map<String, String> environment) {
        new Settings(spec, spec.commandLine().getParseResult(), environment).fill();
    }

    /**
     * A warning for each variable that looks like an option of the command and is none: the server starts without it.
     * Kubernetes sets variables of such names in every container beside a service that is called varve; nobody is
     * warned of those.
     */
    static List<String> unreadVariables(CommandSpec spec, Map<String, String> environment) {
        Set<String> known = new TreeSet<>(OTHER_VARIABLES);
        spec.options().forEach(option -> known.add(variable(option)));
        return environment.keySet().stream()
                .filter(name -> name.startsWith(ENVIRONMENT_PREFIX) && !known.contains(name))
                .filter(name -> !isOfKubernetes(name, String.valueOf(environment.get(name))))
                .sorted()
                .map(name -> "varve: The environment variable " + name + " has no effect. Did you mean "
                        + Spelling.nearest(known, name) + "? Otherwise remove it.")
                .toList();
    }

    private static boolean isOfKubernetes(String name, String value) {
        return SERVICE_VARIABLE.matcher(name).find() || (name.endsWith("_PORT") && value.contains("://"));
    }

    private void fill() {
        OptionSpec config = Objects.requireNonNull(spec.findOption("--" + CONFIG));
        if (!commandLine.hasMatchedOption(config)) {
            setFromEnvironment(config);
        }
        Path file = config.getValue();
        Map<String, Setting> settings = file == null ? Map.of() : read(file);
        for (OptionSpec option : configurable()) {
            String name = name(option);
            if (!commandLine.hasMatchedOption(option) && !setFromEnvironment(option)) {
                Setting setting = settings.get(name);
                if (setting != null && option.type() == Path.class && YAML_NULLS.contains(setting.value)) {
                    throw new Usage(setting.place + ": " + name + ": " + setting.value + " means no value in YAML."
                            + " Leave the line out for the default, or give a path such as ./null or ~/.");
                }
                if (setting != null) {
                    set(option, setting.value, setting.place + ": " + name);
                }
            }
        }
    }

    private boolean setFromEnvironment(OptionSpec option) {
        String variable = variable(option);
        String value = environment.get(variable);
        if (value == null || value.isEmpty()) {
            return false;
        }
        set(option, value, "environment variable " + variable);
        return true;
    }

    private void set(OptionSpec option, String text, String place) {
        Matcher stray = STRAY.matcher(text);
        if (stray.find()) {
            throw new Usage(place + ": the value has " + character(stray.group()) + ". Remove it.");
        }
        try {
            option.setValue(convert(option, text));
        } catch (Exception e) {
            // The converters' messages are for people; those of the JDK's (numbers, enums) are not.
            String why = e instanceof TypeConversionException ? e.getMessage() : "'" + text + "' is not valid";
            throw new Usage(place + ": " + why + ".");
        }
    }

    private static String character(String text) {
        int code = text.codePointAt(0);
        return String.format(Locale.ROOT, "the character U+%04X, %s", code, Character.getName(code));
    }

    private Object convert(OptionSpec option, String text) throws Exception {
        for (ITypeConverter<?> converter : option.converters()) {
            return Objects.requireNonNull(converter.convert(text));
        }
        Class<?> type = option.type();
        if (type == boolean.class) {
            return switch (text.toLowerCase(Locale.ROOT)) {
                case "true" -> true;
                case "false" -> false;
                default -> throw new TypeConversionException("'" + text + "' is neither true nor false");
            };
        }
        if (type == int.class) {
            return Integer.valueOf(text);
        }
        if (type == Path.class) {
            return new Paths(environment).convert(text);
        }
        if (type == String.class) {
            return text;
        }
        if (type == List.class) {
            return List.of(text.split(option.splitRegex(), -1));
        }
        if (type.isEnum()) {
            return constant(type.getEnumConstants(), text);
        }
        throw new IllegalStateException("no conversion to " + type);
    }

    private static Object constant(Object[] constants, String text) {
        for (Object constant : constants) {
            if (constant.toString().equalsIgnoreCase(text)) {
                return constant;
            }
        }
        throw new TypeConversionException(
                "'" + text + "' is not one of " + Arrays.toString(constants).toLowerCase(Locale.ROOT));
    }

    /** The options that a file may set: all but those about the command line itself. */
    private List<OptionSpec> configurable() {
        List<OptionSpec> options = new ArrayList<>();
        for (OptionSpec option : spec.options()) {
            if (!option.usageHelp() && !option.versionHelp() && !name(option).equals(CONFIG)) {
                options.add(option);
            }
        }
        return options;
    }

    private static String variable(OptionSpec option) {
        return ENVIRONMENT_PREFIX + name(option).replace('-', '_').toUpperCase(Locale.ROOT);
    }

    private static String name(OptionSpec option) {
        return option.longestName().substring("--".length());
    }

    /** A value of the configuration file, and where it stands, such as {@code varve.yaml, line 3}. */
    private record Setting(String place, String value) {}

    private Map<String, Setting> read(Path file) {
        Node document = parse(file, text(file));
        if (document == null) {
            return Map.of();
        }
        if (!(document instanceof MappingNode mapping)) {
            throw new Usage(place(file, document.getStartMark()) + ": expected lines of the form 'name: value'.");
        }
        Map<String, Setting> settings = new LinkedHashMap<>();
        for (NodeTuple line : mapping.getValue()) {
            String place = place(file, line.getKeyNode().getStartMark());
            String name = checked(place, scalar(place, line.getKeyNode()));
            Setting earlier = settings.put(name, new Setting(place, scalar(place + ": " + name, line.getValueNode())));
            if (earlier != null) {
                throw new Usage(place + ": " + name + " is already set (" + earlier.place + ").");
            }
        }
        return settings;
    }

    private static String text(Path file) {
        try {
            return TextInput.read(file, FILE_BYTES_MAX);
        } catch (IOException e) {
            throw new Usage("The configuration file " + file + " cannot be read: " + IoErrors.describe(e) + ".");
        } catch (TransferException e) {
            throw new Usage(String.valueOf(e.getMessage()));
        }
    }

    /** Returns null if the file is empty. */
    private static @Nullable Node parse(Path file, String text) {
        // YAML takes such a space as a part of the name, and reports an error only in the next line, if at all.
        Matcher space = NO_BREAK_SPACE.matcher(text);
        if (space.find()) {
            throw new Usage(
                    file + ", line " + text.substring(0, space.end()).lines().count() + ": replace "
                            + character(space.group(1)) + " by a space.");
        }
        try {
            LoadSettings settings =
                    LoadSettings.builder().setLabel(file.toString()).build();
            // Not constructed as Java objects: values stay as they are written, since the name 1.10 is no number.
            return new Composer(settings, new ParserImpl(settings, new StreamReader(settings, text)))
                    .getSingleNode()
                    .orElse(null);
        } catch (MarkedYamlEngineException e) {
            // A colon or quotation mark is missed only after the line that lacks it.
            Optional<Mark> mark =
                    e instanceof ScannerException ? e.getContextMark().or(e::getProblemMark) : e.getProblemMark();
            throw new Usage(place(file, mark) + ": this is not valid YAML: " + e.getProblem() + ".");
        } catch (YamlEngineException e) {
            throw new Usage("The configuration file " + file + " is not valid YAML: " + e.getMessage());
        }
    }

    private static String place(Path file, Optional<Mark> mark) {
        return file + mark.map(at -> ", line " + (at.getLine() + 1)).orElse("");
    }

    private String checked(String place, String name) {
        List<String> names = configurable().stream().map(Settings::name).toList();
        if (!names.contains(name)) {
            throw new Usage(place + ": unknown option '" + name + "'. Did you mean '" + Spelling.nearest(names, name)
                    + "'? Otherwise remove it.");
        }
        return name;
    }

    private static String scalar(String place, Node node) {
        if (node instanceof ScalarNode scalar && !scalar.getValue().isEmpty()) {
            return scalar.getValue();
        }
        throw new Usage(place + ": expected one value.");
    }
}
