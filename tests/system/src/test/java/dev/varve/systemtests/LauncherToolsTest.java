package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The launcher looks for a JDK and Maven, on a system that has only the files that a test gives it. */
class LauncherToolsTest {

    @TempDir
    private Path system;

    private final Map<String, String> environment = new HashMap<>();

    private record Outcome(int exitCode, String out, String error) {}

    @BeforeEach
    void cloneOntoAnEmptySystem() throws IOException {
        system = system.toRealPath(); // On macOS it lies behind a symbolic link.
        write("clone/varve", Files.readString(Checkout.file("varve")));
        String installed = Files.readString(Checkout.file("packaging/varve"));
        write("clone/packaging/varve", installed.replaceAll("(?m)^ +(?=/)", "'" + system + "'"));
        Path bin = system.resolve("usr/bin");
        for (String tool : List.of("readlink", "sed", "mkdir", "ln", "rm", "date")) {
            program("usr/bin/" + tool, "exec '" + onPath(tool) + "' \"$@\"");
        }
        environment.putAll(Map.of("PATH", bin.toString(), "HOME", system + "/home", "OSTYPE", "linux-gnu"));
    }

    private static Path onPath(String tool) {
        return Stream.of(System.getenv("PATH").split(File.pathSeparator))
                .map(directory -> Path.of(directory, tool).toAbsolutePath())
                .filter(Files::isExecutable)
                .findFirst()
                .orElseThrow();
    }

    private Path write(String file, String text) throws IOException {
        Path path = system.resolve(file);
        Files.createDirectories(path.getParent());
        return Files.writeString(path, text);
    }

    private void program(String file, String script) throws IOException {
        assertThat(write(file, "#!/bin/sh\n" + script + "\n").toFile().setExecutable(true))
                .isTrue();
    }

    private Path jdk(String home, String version) throws IOException {
        program(home + "/bin/java", "echo \"    java.home = " + system.resolve(home) + "\" >&2");
        program(home + "/bin/javac", "echo javac " + version);
        write(home + "/release", "JAVA_VERSION=\"" + version + "\"\nJAVA_VERSION_DATE=\"2026-04-21\"\n");
        return system.resolve(home);
    }

    /** Adds Apple's stubs. The real ones run themselves for ever where these fail. */
    private void stubs(Path newest) throws IOException {
        for (String tool : List.of("java", "javac")) {
            program("usr/bin/" + tool, """
                [ "$JAVA_HOME" != '%s/usr' ] || exit 1
                exec "${JAVA_HOME:-%s}/bin/%s" "$@"
                """.formatted(system, newest, tool));
        }
    }

    private Outcome launch(String argument) throws Exception {
        ProcessBuilder process = new ProcessBuilder("bash", system + "/clone/varve", argument)
                .redirectOutput(system.resolve("out").toFile())
                .redirectError(system.resolve("error").toFile());
        process.environment().clear();
        process.environment().putAll(environment);
        return new Outcome(
                Program.exitCode(process.start()),
                Files.readString(system.resolve("out")),
                Files.readString(system.resolve("error")));
    }

    private void assertFinds(Path jdk) throws Exception {
        assertThat(launch("--find-jdk")).isEqualTo(new Outcome(0, jdk + "\n", ""));
    }

    private String refusal() throws Exception {
        Outcome outcome = launch("server");
        assertThat(outcome.exitCode()).isEqualTo(1);
        assertThat(outcome.out()).isEmpty();
        return outcome.error();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Library/Java/JavaVirtualMachines/temurin-25.jdk/Contents/Home",
                "opt/homebrew/opt/openjdk/libexec/openjdk.jdk/Contents/Home",
                "usr/local/opt/openjdk@25/libexec/openjdk.jdk/Contents/Home",
                "a place that only the stub knows"
            })
    void theStubsOfMacOsAreNoJdk(String home) throws Exception {
        Path jdk = jdk(home, "25.0.3");
        stubs(jdk);
        assertFinds(jdk);

        environment.put("JAVA_HOME", system + "/usr");
        assertFinds(jdk);
    }

    /** Homebrew's prefix has only links into the JDK. */
    @Test
    void aJavaHomeOfLinksLeadsToItsJdk() throws Exception {
        Path jdk = jdk("cellar/libexec", "25");
        Files.createSymbolicLink(system.resolve("cellar/bin"), jdk.resolve("bin"));
        environment.put("JAVA_HOME", system + "/cellar");

        assertFinds(jdk);
    }

    @ParameterizedTest
    @ValueSource(strings = {"25", "25.0.3", "26-ea", "27.0.1", "100"})
    void anyJdkFrom25OnWillDo(String version) throws Exception {
        jdk("usr/lib/jvm/a", "24.0.2");

        assertFinds(jdk("usr/lib/jvm/b", version));
    }

    @Test
    void javaHomeComesFirstAndThenThePath() throws Exception {
        jdk("usr/lib/jvm/installed", "25");
        Path onPath = jdk("on path", "26");
        Files.createSymbolicLink(system.resolve("usr/bin/java"), onPath.resolve("bin/java"));
        environment.put("JAVA_HOME", jdk("too old", "21").toString());
        assertFinds(onPath);

        Path chosen = jdk("chosen", "27");
        environment.put("JAVA_HOME", chosen.toString());
        assertFinds(chosen);
    }

    @Test
    void theErrorNamesEachJavaThatWasFoundOnce() throws Exception {
        Path old = jdk("usr/lib/jvm/a", "1.8.0_452");
        Files.createSymbolicLink(old.resolveSibling("default"), old);
        Path runtime = jdk("usr/lib/jvm/b", "25");
        Files.delete(runtime.resolve("bin/javac"));
        environment.put("JAVA_HOME", "/nowhere");
        program("usr/bin/mvn", "exit 1");

        assertThat(refusal())
                .startsWith("varve: needs a JDK 25 or later, and found no JDK in JAVA_HOME (/nowhere), Java 8 in " + old
                        + ", Java 25 without javac in " + runtime + ".\n")
                .doesNotContainIgnoringCase("maven");
    }

    @ParameterizedTest
    @CsvSource({
        "darwin24, none, brew install openjdk maven",
        "linux-gnu, apt-get, apt-get install openjdk-25-jdk-headless maven",
        "linux-gnu, dnf, dnf install java-25-openjdk-devel maven",
        "linux-gnu, zypper, zypper install java-25-openjdk-devel maven",
        "linux-gnu, pacman, pacman -S jdk-openjdk maven",
        "linux-musl, apk, apk add openjdk25-jdk maven",
        "freebsd14, none, set MAVEN_HOME to its directory."
    })
    void oneMessageNamesAllThatIsMissingAndHowToInstallIt(String type, String manager, String remedy) throws Exception {
        environment.put("OSTYPE", type);
        program("usr/bin/" + manager, "exit 1");
        stubs(system.resolve("no JDK"));

        assertThat(refusal())
                .contains("needs a JDK 25 or later, and found none.", "needs Maven 3.10 or later", remedy + "\n");
    }

    @Test
    void aToolThatIsThereIsNotInstalledAgain() throws Exception {
        program("usr/bin/dnf", "exit 1");
        program("usr/bin/mvn", "echo Apache Maven 3.9.9");
        assertThat(refusal()).contains("found none", "found Maven 3.9.9 in", "java-25-openjdk-devel maven\n");

        jdk("usr/lib/jvm/a", "25");
        assertThat(refusal())
                .contains("found Maven 3.9.9 in", "dnf install maven\n")
                .doesNotContain("JDK");

        program("usr/bin/mvn", "exit 1");
        assertThat(refusal()).contains("'mvn --version' fails");
    }
}
