package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The JVM reads the settings of its cache only once, so each test has a process of its own. */
@Timeout(60)
@Tag("proof")
class NameCacheTest {

    /** Runs the program, and then prints the times that the JVM's cache really uses. */
    static final class Probe {

        private Probe() {}

        public static void main(String[] arguments) {
            Runtime.getRuntime().addShutdownHook(new Thread(Probe::print));
            Main.main(new String[] {"--version"});
        }

        private static void print() {
            try {
                Class<?> policy = Class.forName("sun.net.InetAddressCachePolicy");
                System.out.println("addresses " + policy.getMethod("get").invoke(null) + " s, failures "
                        + policy.getMethod("getNegative").invoke(null) + " s");
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException("this JDK has another cache", e);
            }
        }
    }

    private static String cacheTimes(String... jvmOptions) throws Exception {
        List<String> command = new ArrayList<>(List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "--add-exports=java.base/sun.net=ALL-UNNAMED"));
        command.addAll(List.of(jvmOptions));
        String classes =
                System.getProperty("java.class.path") + File.pathSeparator + System.getProperty("jdk.module.path", "");
        command.addAll(List.of("-cp", classes, Probe.class.getName()));
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        return new String(process.getInputStream().readAllBytes(), UTF_8);
    }

    @Test
    void theProgramCachesNamesForFiveSeconds() throws Exception {
        assertThat(cacheTimes()).contains("addresses 5 s, failures 5 s");
    }

    @Test
    void anOptionOfTheJvmSetsAnotherTime() throws Exception {
        assertThat(cacheTimes("-Dsun.net.inetaddr.ttl=60")).contains("addresses 60 s, failures 5 s");
    }
}
