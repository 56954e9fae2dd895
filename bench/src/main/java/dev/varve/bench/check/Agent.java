package dev.varve.bench.check;

import com.sun.management.ThreadMXBean;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.lang.instrument.ClassDefinition;
import java.lang.instrument.Instrumentation;
import java.lang.instrument.UnmodifiableClassException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A Java agent for servers of any build. It answers each line on the server's standard input with the bytes that the
 * server has allocated. The line may list {@link Patch}es to apply first, and so may the agent's argument. Or it
 * asks for the live heap instead.
 */
public final class Agent {

    private static final String JAR = "agent.jar";
    private static final String MARK = "bytes ";
    private static final String LIVE_HEAP = "live heap";

    private Agent() {}

    /** Runs in the server, before its main method. */
    public static void premain(@Nullable String patches, Instrumentation instrumentation) throws Exception {
        apply(Objects.requireNonNullElse(patches, ""), instrumentation);
        Thread.ofPlatform().name("bench-agent").daemon().start(() -> answer(instrumentation));
    }

    private static void answer(Instrumentation instrumentation) {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.US_ASCII));
        try {
            for (String line; (line = in.readLine()) != null; ) {
                if (line.equals(LIVE_HEAP)) {
                    MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
                    memory.gc();
                    System.out.println(MARK + memory.getHeapMemoryUsage().getUsed());
                } else {
                    apply(line, instrumentation);
                    System.out.println(MARK + threads.getTotalThreadAllocatedBytes());
                }
            }
        } catch (Exception | LinkageError e) {
            System.err.println("The agent failed: " + e);
            Runtime.getRuntime().halt(1); // Otherwise the check would wait for the answer.
        }
    }

    private static void apply(String patches, Instrumentation instrumentation)
            throws IOException, ClassNotFoundException, UnmodifiableClassException {
        for (String name : patches.isEmpty() ? new String[0] : patches.split(",", -1)) {
            Patch patch = Patch.valueOf(name);
            Class<?> target = Class.forName(patch.className, false, ClassLoader.getSystemClassLoader());
            instrumentation.redefineClasses(new ClassDefinition(target, patch.apply(classFile(target))));
        }
    }

    /** Writes the agent's jar into the working directory of the servers. */
    static void install(Path directory) throws IOException {
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().putValue("Premain-Class", Agent.class.getName());
        manifest.getMainAttributes().putValue("Can-Redefine-Classes", "true");
        try (JarOutputStream jar = new JarOutputStream(Files.newOutputStream(directory.resolve(JAR)), manifest)) {
            for (Class<?> host : List.of(Agent.class, Patch.class)) {
                for (Class<?> member : host.getNestMembers()) {
                    jar.putNextEntry(new JarEntry(fileName(member)));
                    jar.write(classFile(member));
                }
            }
        }
    }

    /** Returns the option of the JVM that loads the installed agent. */
    static String option(List<Patch> patches) {
        return "-javaagent:" + JAR + (patches.isEmpty() ? "" : "=" + names(patches));
    }

    private static String names(List<Patch> patches) {
        return patches.stream().map(Patch::name).collect(Collectors.joining(","));
    }

    /** Applies patches to a running server with this agent. */
    static void patch(Process server, List<Patch> patches) throws IOException {
        var _ = ask(server, names(patches));
    }

    /** Returns the bytes that all threads of a server with this agent have allocated so far. */
    static long allocatedBytes(Process server) throws IOException {
        return ask(server, "");
    }

    /** Returns the heap that a server with this agent uses after a full collection. */
    static long liveBytes(Process server) throws IOException {
        return ask(server, LIVE_HEAP);
    }

    private static long ask(Process server, String question) throws IOException {
        server.getOutputStream().write((question + "\n").getBytes(StandardCharsets.US_ASCII));
        server.getOutputStream().flush();
        for (String line; (line = server.inputReader().readLine()) != null; ) {
            if (line.startsWith(MARK)) {
                return Long.parseLong(line.substring(MARK.length()));
            }
        }
        throw new IOException("the server has ended");
    }

    static byte[] classFile(Class<?> type) throws IOException {
        try (InputStream in = Objects.requireNonNull(type.getResourceAsStream("/" + fileName(type)))) {
            return in.readAllBytes();
        }
    }

    private static String fileName(Class<?> type) {
        return type.getName().replace('.', '/') + ".class";
    }
}
