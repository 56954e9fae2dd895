package dev.varve.insight.console;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Finds the files of the console by name. Each file is read on first use, and then kept. Thread-safe. */
public final class ConsoleFiles {

    /** The name of the page. */
    public static final String INDEX = "index.html";

    /** The only dot is the one before the extension, so no name leads out of the console's directory. */
    private static final Pattern OWN_NAME = Pattern.compile("([\\w-]{1,40}/){0,3}[\\w-]{1,40}\\.(html|js|css|svg)");

    private static final Map<String, String> MEDIA_TYPES = Map.of(
            "html", "text/html; charset=utf-8",
            "js", "text/javascript; charset=utf-8",
            "css", "text/css; charset=utf-8",
            "svg", "image/svg+xml");

    /** Holds only files that exist, so requests cannot make it grow beyond the size of the console. */
    private static final Map<String, ConsoleFile> LOADED = new ConcurrentHashMap<>();

    private ConsoleFiles() {}

    /**
     * Returns a file, or null if the console has none of this name.
     *
     * @param name the path below {@code /console/}, such as {@code pages/keys.js}
     */
    public static @Nullable ConsoleFile find(String name) {
        return LOADED.computeIfAbsent(name, ConsoleFiles::load);
    }

    private static @Nullable ConsoleFile load(String name) {
        byte[] bytes = switch (name) {
            case "uplot/uPlot.js" -> uplotModule();
            case "uplot/uPlot.min.css" -> uplot("dist/uPlot.min.css");
            case "uplot/LICENSE" -> uplot("LICENSE");
            default -> OWN_NAME.matcher(name).matches() ? resource("dev/varve/insight/console/" + name) : null;
        };
        String extension = name.substring(name.lastIndexOf('.') + 1);
        return bytes == null
                ? null
                : ConsoleFile.of(MEDIA_TYPES.getOrDefault(extension, "text/plain; charset=utf-8"), bytes);
    }

    /** uPlot's own ES module is not minified and has 140 KB. Its minified script needs only an export to be one. */
    private static byte[] uplotModule() {
        return (new String(uplot("dist/uPlot.iife.min.js"), UTF_8) + "\nexport default uPlot;\n").getBytes(UTF_8);
    }

    /** Reads a file of the WebJar, whose directory is named after its version. */
    private static byte[] uplot(String name) {
        Properties jar = new Properties();
        try {
            jar.load(new ByteArrayInputStream(required("META-INF/maven/org.webjars.npm/uplot/pom.properties")));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return required("META-INF/resources/webjars/uplot/" + jar.getProperty("version") + "/" + name);
    }

    private static byte[] required(String path) {
        return Objects.requireNonNull(resource(path), path);
    }

    private static byte @Nullable [] resource(String path) {
        try (InputStream file = ConsoleFiles.class.getClassLoader().getResourceAsStream(path)) {
            return file == null ? null : file.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
