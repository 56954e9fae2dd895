package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The machines on which the commands of the manual run. They are directories and loopback addresses of this one, and
 * {@code ssh} changes to such a directory. The operator's own machine is called {@code own}.
 */
final class Machines implements AutoCloseable {

    private static final Path CLUSTER_PAGE = Checkout.file("docs/manual/cluster.md");

    private final Path directory;
    private final List<Process> processes = new ArrayList<>();

    /** The free port that takes the place of each port of the manual. */
    private final Map<String, Integer> ports = new HashMap<>();

    Machines(Path directory) throws IOException {
        this.directory = directory;
        Files.createFile(directory.resolve("127.0.0.1.err"));
        for (String port : List.of("8080", "7080", "6379", "6380", "9090")) {
            ports.put(port, FreePort.find());
        }
        String java = Program.command(List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"), List.of()).stream()
                .map(word -> "'" + word + "'")
                .collect(Collectors.joining(" "));
        program("varve", "exec " + java + " \"$@\"");
        program("ssh", "mkdir -p '" + directory + "'/\"$1\" && cd '" + directory + "'/\"$1\" && exec sh -c \"$2\"");
    }

    private void program(String name, String line) throws IOException {
        Path file = Files.createDirectories(directory.resolve("bin")).resolve(name);
        Files.writeString(file, "#!/bin/sh\n" + line + "\n");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    }

    int port(String ofManual) {
        return Objects.requireNonNull(ports.get(ofManual));
    }

    /** Returns a page's blocks in a language, with the addresses of this machine. */
    List<String> blocks(Path page, String language) throws IOException {
        return blocksIn(Files.readString(page), language);
    }

    /** Returns the blocks of one section of "Run a cluster". The section ends at the next heading. */
    List<String> section(String heading, String language) throws IOException {
        String section = Pattern.compile("(?m)^##+ ")
                .splitAsStream(Files.readString(CLUSTER_PAGE))
                .filter(text -> text.startsWith(heading + "\n"))
                .findFirst()
                .orElseThrow(() -> new AssertionError(CLUSTER_PAGE + " lacks the section " + heading));
        return blocksIn(section, language);
    }

    /** Returns the block of such a section that has only one in this language. */
    String block(String heading, String language) throws IOException {
        List<String> blocks = section(heading, language);
        assertThat(blocks).as(heading).hasSize(1);
        return blocks.getFirst();
    }

    private List<String> blocksIn(String markdown, String language) {
        String text = Pattern.compile("\\b(" + String.join("|", ports.keySet()) + ")\\b")
                .matcher(markdown.replace("10.0.0.", "127.0.0."))
                .replaceAll(port -> String.valueOf(ports.get(port.group())));
        return Pattern.compile("(?s)```" + language + "\n(.*?)```")
                .matcher(text)
                .results()
                .map(block -> block.group(1))
                .toList();
    }

    /** Follows "Create a cluster" until its cluster has TLS and two users. Returns the three nodes. */
    List<Process> startCluster() throws IOException, InterruptedException {
        await(block("Prepare the nodes", "sh"), "own");
        List<Process> nodes = new ArrayList<>();
        for (int machine = 1; machine <= 3; machine++) {
            nodes.add(run(block("Start the nodes by hand", "sh"), "127.0.0." + machine));
        }
        await(block("Use the cluster", "sh"), "own");
        return nodes;
    }

    /** Returns the lines that let commands reach that cluster as its administrator. */
    String variables() throws IOException {
        return block("Use the cluster", "sh")
                .lines()
                .filter(line -> line.startsWith("export "))
                .collect(Collectors.joining("\n", "", "\n"));
    }

    /** Starts a script. Its output is appended to the files MACHINE.out and MACHINE.err. */
    Process run(String script, String machine) throws IOException {
        Path place = Files.createDirectories(directory.resolve(machine));
        ProcessBuilder shell = new ProcessBuilder("bash", "-e", "-o", "pipefail", "-c", script)
                .directory(place.toFile())
                .redirectOutput(
                        Redirect.appendTo(directory.resolve(machine + ".out").toFile()))
                .redirectError(
                        Redirect.appendTo(directory.resolve(machine + ".err").toFile()));
        shell.environment().put("PATH", directory.resolve("bin") + ":" + System.getenv("PATH") + ":/usr/sbin");
        Process process = shell.start();
        processes.add(process);
        return process;
    }

    /** Runs a script, which must succeed. Returns what the machine has printed meanwhile. */
    String await(String script, String machine) throws IOException, InterruptedException {
        String out = machine + ".out";
        int before = Files.exists(directory.resolve(out)) ? said(out).length() : 0;
        Process process = run(script, machine);
        boolean ended = process.waitFor(5, TimeUnit.MINUTES);
        assertThat(ended && process.exitValue() == 0)
                .as("%s: %s; node 1: %s", script, said(machine + ".err"), said("127.0.0.1.err"))
                .isTrue();
        return said(out).substring(before);
    }

    String said(String file) throws IOException {
        return Files.readString(directory.resolve(file), UTF_8);
    }

    /** Kills a script and its programs. */
    static void kill(Process process) {
        process.descendants().forEach(ProcessHandle::destroyForcibly);
        process.destroyForcibly().onExit().join();
    }

    @Override
    public void close() {
        processes.forEach(Machines::kill);
    }
}
