package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.spi.ToolProvider;
import java.util.stream.Stream;

/**
 * The examples and documented calls of the last release, compiled unchanged against the present classes. Each program
 * has a method {@code run} whose last parameter takes its output.
 */
record ReleasedPrograms(Path classes) {

    private static final Path SOURCES = Path.of("src/test/resources/released", ReleasedLists.VERSION, "programs");

    static ReleasedPrograms compile(Path classes) throws IOException {
        List<String> arguments = new ArrayList<>(
                List.of("-proc:none", "-cp", System.getProperty("java.class.path"), "-d", classes.toString()));
        try (Stream<Path> sources = Files.list(SOURCES)) {
            sources.map(Path::toString).forEach(arguments::add);
        }
        StringWriter messages = new StringWriter();
        PrintWriter out = new PrintWriter(messages);
        int exitCode = ToolProvider.findFirst("javac").orElseThrow().run(out, out, arguments.toArray(String[]::new));
        assertThat(exitCode).as(messages::toString).isZero();
        return new ReleasedPrograms(classes);
    }

    /** Runs a program, and returns its output. */
    String run(String name, Object... arguments) throws IOException, ReflectiveOperationException {
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        try (URLClassLoader loader =
                new URLClassLoader(new URL[] {classes.toUri().toURL()})) {
            Method run = Stream.of(
                            loader.loadClass("dev.varve.examples." + name).getDeclaredMethods())
                    .filter(method -> method.getName().equals("run"))
                    .findFirst()
                    .orElseThrow();
            run.setAccessible(true);
            run.invoke(
                    null,
                    Stream.concat(Stream.of(arguments), Stream.of(new PrintStream(output, true, UTF_8)))
                            .toArray());
        }
        return output.toString(UTF_8);
    }
}
