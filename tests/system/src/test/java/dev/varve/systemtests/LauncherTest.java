package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The launcher, with a build that is there already and a JVM that only shows its arguments. */
class LauncherTest {

    @TempDir
    private Path directory;

    private Path root = Path.of("");
    private Path error = Path.of("");

    @BeforeEach
    void build() throws IOException {
        directory = directory.toRealPath(); // On macOS it lies behind a symbolic link.
        root = Files.createDirectories(directory.resolve("clone"));
        error = directory.resolve("error");
        Files.copy(Checkout.file("varve"), root.resolve("varve"));
        // The launcher sees only the memory that a test describes.
        Files.writeString(
                Files.createDirectory(root.resolve("packaging")).resolve("varve"),
                Files.readString(Checkout.file("packaging/varve"))
                        .replace("getconf PAGESIZE", "cat '" + directory.resolve("page-size") + "'")
                        .replace("PROC=/proc", "PROC='" + directory.resolve("proc") + "'")
                        .replace("CGROUPS=/sys/fs/cgroup", "CGROUPS='" + directory.resolve("cgroup") + "'"));
        Files.writeString(root.resolve("pom.xml"), "");
        Path build = Files.createDirectories(root.resolve("target/launcher/build-1"));
        Files.writeString(build.resolve("classpath"), "varve-cli.jar\n");
        Files.writeString(build.resolveSibling("current"), "build-1\n");
        Path jdk = Files.createDirectories(directory.resolve("jdk/bin"));
        for (String tool : List.of("java", "javac")) {
            Files.writeString(jdk.resolve(tool), "#!/bin/sh\nprintf '%s\\n' \"$@\"\n");
            assertThat(jdk.resolve(tool).toFile().setExecutable(true)).isTrue();
        }
        Files.writeString(directory.resolve("jdk/release"), "JAVA_VERSION=\"25\"\n");
    }

    /** The arguments of the JVM. */
    private List<String> launch(Map<String, String> environment, String... arguments)
            throws IOException, InterruptedException {
        List<String> command =
                new ArrayList<>(List.of("bash", root.resolve("varve").toString()));
        command.addAll(List.of(arguments));
        Path output = directory.resolve("output");
        ProcessBuilder process =
                new ProcessBuilder(command).redirectOutput(output.toFile()).redirectError(error.toFile());
        process.environment().keySet().removeIf(name -> name.matches("VARVE_.*|.*JAVA.*_OPTIONS"));
        process.environment().put("JAVA_HOME", directory.resolve("jdk").toString());
        process.environment().putAll(environment);
        assertThat(Program.exitCode(process.start())).isZero();
        return Files.readAllLines(output);
    }

    /**
     * Makes a file or directory of the clone one minute newer than the build, and sees the launcher begin another,
     * which this Maven refuses to make.
     */
    private void assertBuildsAnew(Path newer) throws Exception {
        FileTime built = Files.getLastModifiedTime(root.resolve("target/launcher/current"));
        FileTime before = Files.getLastModifiedTime(newer);
        Files.setLastModifiedTime(newer, FileTime.from(built.toInstant().plusSeconds(60)));
        ProcessBuilder process =
                new ProcessBuilder("bash", root.resolve("varve").toString(), "server").redirectError(error.toFile());
        process.environment().put("JAVA_HOME", directory.resolve("jdk").toString());
        process.environment().put("MAVEN_HOME", directory.resolve("maven").toString());
        assertThat(Program.exitCode(process.start())).as(newer + " is newer").isEqualTo(1);
        assertThat(error).content().contains("building", "the build failed");
        Files.setLastModifiedTime(newer, before);
    }

    private String heap(Map<String, String> environment, String... arguments) throws Exception {
        return String.join(
                " ",
                launch(environment, arguments).stream()
                        .filter(argument -> argument.startsWith("-Xmx"))
                        .toList());
    }

    @Test
    void threeEighthsOfTheMemoryAreTheHeap() throws Exception {
        assertThat(heap(Map.of(), "server", "--memory", "512MiB")).isEqualTo("-Xmx192m");
        assertThat(heap(Map.of(), "server", "--memory=4g")).isEqualTo("-Xmx1536m");
        assertThat(heap(Map.of(), "server", "--memory=1073741824")).isEqualTo("-Xmx384m");
        assertThat(heap(Map.of(), "server", "--memory=8MiB", "--max-value-bytes=1MiB", "--max-batch-bytes", "1MiB"))
                .as("what a JVM needs to start")
                .isEqualTo("-Xmx32m");
    }

    /** The JVM would round the heap up to 512 pages. */
    @ParameterizedTest
    @CsvSource({"4096, -Xmx150m", "16384, -Xmx144m", "65536, -Xmx128m"})
    void largePagesDoNotLiftTheHeapAboveItsShare(String pageBytes, String heap) throws Exception {
        describe("page-size", pageBytes);

        assertThat(heap(Map.of(), "server", "--memory=400MiB")).isEqualTo(heap);
        assertThat(heap(Map.of(), "server", "--memory=1GiB")).isEqualTo("-Xmx384m");
    }

    /** Four puts of 8 MB at once do not fit into 48 MiB. */
    @Test
    void aSmallHeapCanGrowForTheLargestWrites() throws Exception {
        assertThat(launch(Map.of(), "server", "--memory=128MiB")).contains("-Xms48m", "-Xmx96m");
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-Xmx40m"), "server", "--memory=128MiB"))
                .doesNotContain("-Xms48m");
        assertThat(heap(Map.of("VARVE_MAX_VALUE_BYTES", "64MiB"), "server", "--memory=1GiB"))
                .isEqualTo("-Xmx768m");
        Path config = Files.writeString(directory.resolve("varve.yaml"), "memory: 256MiB\nmax-batch-bytes: 16MiB\n");
        assertThat(heap(Map.of(), "server", "--config", config.toString())).isEqualTo("-Xmx192m");
    }

    @Test
    void theCommandLineWinsThenTheEnvironmentThenTheFile() throws Exception {
        Path config = Files.writeString(directory.resolve("varve.yaml"), "http: 127.0.0.1:0\nmemory: 1GiB # enough\n");
        assertThat(heap(Map.of(), "server", "--config", config.toString())).isEqualTo("-Xmx384m");
        assertThat(heap(Map.of("VARVE_CONFIG", config.toString()), "server")).isEqualTo("-Xmx384m");
        Map<String, String> environment = Map.of("VARVE_MEMORY", "2GiB", "VARVE_CONFIG", config.toString());
        assertThat(heap(environment, "server")).isEqualTo("-Xmx768m");
        assertThat(heap(environment, "server", "--memory=512MiB")).isEqualTo("-Xmx192m");
    }

    /** Its nodes get the options of its JVM. */
    @Test
    void aDevClusterHasTheHeapOfAServer() throws Exception {
        assertThat(heap(Map.of("VARVE_MEMORY", "512MiB"), "dev-cluster")).isEqualTo("-Xmx192m");
        Path config = Files.writeString(directory.resolve("varve.yaml"), "memory: 256MiB\n");
        assertThat(launch(Map.of("VARVE_CONFIG", config.toString()), "dev-cluster"))
                .contains("-Xmx96m", "-XX:CICompilerCount=2");
        assertThat(launch(Map.of(), "dev-cluster")).contains("-Xms32m");
    }

    @Test
    void withoutABudgetOrAServerTheJvmDecides() throws Exception {
        assertThat(heap(Map.of(), "server")).isEmpty();
        assertThat(heap(Map.of("VARVE_MEMORY", "512MiB"), "get", "key")).isEmpty();
        assertThat(heap(Map.of(), "server", "--memory=much"))
                .as("of which the program complains")
                .isEmpty();
    }

    @Test
    void optionsOfTheUserWin() throws Exception {
        assertThat(heap(Map.of("VARVE_JAVA_OPTS", "-Xmx1g"), "server", "--memory=512MiB"))
                .isEqualTo("-Xmx192m -Xmx1g");
    }

    private void describe(String file, String text) throws IOException {
        Path path = directory.resolve(file);
        Files.createDirectories(path.getParent());
        Files.writeString(path, text + "\n");
    }

    private void beInContainer(long mebibytes) throws IOException {
        describe("proc/meminfo", "MemTotal:       16777216 kB\nMemFree:         1024 kB");
        describe("proc/self/cgroup", "0::/");
        describe("cgroup/memory.max", Long.toString(mebibytes << 20));
    }

    /** DefaultMemoryTest expects the same heaps. */
    @ParameterizedTest
    @CsvSource({"128, -Xmx64m", "192, -Xmx96m", "256, -Xmx96m", "320, -Xmx120m", "511, -Xmx128m", "512, ''"})
    void aSmallContainerBoundsTheHeapOfAServerWithoutABudget(long mebibytes, String heap) throws Exception {
        beInContainer(mebibytes);

        assertThat(heap(Map.of(), "server")).isEqualTo(heap);
        assertThat(heap(Map.of("VARVE_JAVA_OPTS", "-Xms150m"), "server")).isEmpty();
        assertThat(heap(Map.of(), "server", "--memory=1GiB")).isEqualTo("-Xmx384m");
    }

    @Test
    void theHeapInASmallContainerFollowsTheLargestWrites() throws Exception {
        beInContainer(256);

        assertThat(heap(Map.of(), "server", "--max-value-bytes=10MiB")).isEqualTo("-Xmx120m");
        assertThat(heap(Map.of("VARVE_MAX_BATCH_BYTES", "64MiB"), "server")).isEqualTo("-Xmx128m");
        assertThat(heap(Map.of("_JAVA_OPTIONS", "-Xms128m"), "server")).isEmpty();
    }

    @Test
    void theLowestLimitOfMachineAndControlGroupsCounts() throws Exception {
        describe("proc/meminfo", "MemTotal:         458752 kB");
        assertThat(heap(Map.of(), "server")).isEqualTo("-Xmx128m");

        describe("proc/self/cgroup", "0::/a b/c");
        describe("cgroup/a b/c/memory.max", "max");
        describe("cgroup/a b/memory.max", Long.toString(320 << 20));
        assertThat(heap(Map.of(), "server")).as("an ancestor").isEqualTo("-Xmx120m");

        describe("proc/self/cgroup", "5:cpu:/x\n4:memory:/docker/1\n0::/");
        describe("cgroup/memory/memory.limit_in_bytes", "9223372036854771712");
        assertThat(heap(Map.of(), "server")).as("cgroups v1 without a limit").isEqualTo("-Xmx128m");
        describe("cgroup/memory/memory.limit_in_bytes", Long.toString(256 << 20));
        assertThat(heap(Map.of(), "server")).as("the group is mounted as root").isEqualTo("-Xmx96m");
    }

    @Test
    void onlyAServerWithLittleMemoryBoundsTheCompilerAndMalloc() throws Exception {
        Files.writeString(
                directory.resolve("jdk/bin/java"),
                "#!/bin/sh\nprintf '%s\\n' \"$@\" \"malloc $MALLOC_ARENA_MAX $MALLOC_MMAP_THRESHOLD_\"\n");
        Map<String, String> unset = Map.of("MALLOC_ARENA_MAX", "", "MALLOC_MMAP_THRESHOLD_", "");
        String[] bounds = {"-XX:CICompilerCount=2", "-XX:CompileCommand=MemLimit,*.*,16m", "malloc 2 131072"};
        assertThat(launch(unset, "server")).as("unknown memory").doesNotContain(bounds);
        assertThat(launch(unset, "server", "--memory=256MiB")).contains(bounds);

        beInContainer(1024);
        assertThat(launch(unset, "server")).doesNotContain(bounds);
        for (String memory : List.of("--memory=512MiB", "--memory=1023MiB")) {
            assertThat(launch(unset, "server", memory)).contains(bounds[2]).doesNotContain(bounds[0], bounds[1]);
        }

        beInContainer(512);
        assertThat(launch(unset, "server")).contains(bounds[2]).doesNotContain(bounds[0], bounds[1]);
        assertThat(launch(unset, "server", "--memory=511MiB")).contains(bounds);

        beInContainer(256);
        assertThat(launch(unset, "server")).contains(bounds);
        assertThat(launch(unset, "server", "--memory=1GiB")).contains(bounds);
        assertThat(launch(Map.of("MALLOC_ARENA_MAX", "4", "MALLOC_MMAP_THRESHOLD_", "1"), "server"))
                .contains("malloc 4 1");
    }

    @Test
    void onlyANodeOfAClusterWithLittleMemoryHasNoOptimizingCompiler() throws Exception {
        String quickOnly = "-XX:TieredStopAtLevel=1";
        Path config = Files.writeString(directory.resolve("node.yaml"), "memory: 256MiB\nraft: \"[::1]:7000\"\n");
        assertThat(launch(Map.of(), "server", "--config", config.toString())).contains(quickOnly);
        assertThat(launch(Map.of(), "server", "--memory=383MiB", "--raft", "n1:7000"))
                .contains(quickOnly, "-XX:ReservedCodeCacheSize=18m");
        assertThat(launch(Map.of(), "server", "--memory=384MiB", "--raft=n1:7000"))
                .doesNotContain(quickOnly);
        assertThat(launch(Map.of(), "server", "--memory=256MiB")).doesNotContain(quickOnly);

        beInContainer(256);
        assertThat(launch(Map.of("VARVE_RAFT", "n1:7000"), "server")).contains(quickOnly);
        assertThat(launch(Map.of(), "server")).doesNotContain(quickOnly);
    }

    /** A JVM does not start if its initial heap exceeds its largest. */
    @Test
    void aServerStartsWithASmallHeapUnlessTheUserSizesIt() throws Exception {
        assertThat(launch(Map.of(), "server"))
                .contains("-Xms32m", "-Dvarve.collect-when-idle=true")
                .doesNotContain("-XX:G1PeriodicGCInterval=10000");
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-Xlog:gc"), "server")).contains("-Xms32m");
        assertThat(launch(Map.of(), "server", "--memory=4g")).doesNotContain("-Xms32m");
        for (String option : List.of("-Xmx24m", "-XX:MaxRAMPercentage=50", "-XX:+UseZGC")) {
            assertThat(launch(Map.of("VARVE_JAVA_OPTS", option), "server")).doesNotContain("-Xms32m");
        }
    }

    @Test
    void aServerWithEnoughMemoryAsksForHugePagesWhereTheSystemWaitsForThat() throws Exception {
        String option = "-XX:+UseTransparentHugePages";
        Path setting = directory.resolve("huge-pages");
        Path launcher = root.resolve("packaging/varve");
        Files.writeString(
                launcher,
                Files.readString(launcher).replace("/sys/kernel/mm/transparent_hugepage/enabled", setting.toString()));
        Files.setLastModifiedTime(
                root.resolve("target/launcher/current"),
                FileTime.from(Instant.now().plusSeconds(10)));
        assertThat(launch(Map.of(), "server")).as("not Linux").doesNotContain(option);
        for (String other : List.of("[always] madvise never\n", "always madvise [never]\n")) {
            Files.writeString(setting, other);
            assertThat(launch(Map.of(), "server")).as(other).doesNotContain(option);
        }

        Files.writeString(setting, "always [madvise] never\n");
        assertThat(launch(Map.of(), "server", "--memory=1GiB")).contains(option);
        assertThat(launch(Map.of(), "server", "--memory=1023MiB")).doesNotContain(option);
        assertThat(launch(Map.of(), "get", "key")).doesNotContain(option);
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-XX:-UseTransparentHugePages"), "server"))
                .containsSubsequence(option, "-XX:-UseTransparentHugePages");

        for (long mebibytes : List.of(512, 32, 2)) {
            describe("hpage_pmd_size", Long.toString(mebibytes << 20));
            assertThat(launch(Map.of(), "server", "--memory=1GiB").contains(option))
                    .as("huge pages of %d MiB", mebibytes)
                    .isEqualTo(mebibytes == 2);
        }

        beInContainer(1024);
        assertThat(launch(Map.of(), "server")).contains(option);
        beInContainer(1023);
        assertThat(launch(Map.of(), "server")).doesNotContain(option);
    }

    /** A JVM warns of an option with an old name, and does not start with an unknown one. */
    @ParameterizedTest
    @CsvSource({
        "25.0.3, InitiatingHeapOccupancyPercent, false",
        "26, InitiatingHeapOccupancyPercent, false",
        "27.0.1, G1IHOP, false",
        "99-ea, G1IHOP, true"
    })
    void theOptionsFitTheVersionOfTheJdk(String version, String marking, boolean untested) throws Exception {
        describe("jdk/release", "JAVA_VERSION=\"" + version + "\"");

        List<String> options = launch(Map.of(), "server");

        assertThat(options).filteredOn(option -> option.endsWith("=55")).containsExactly("-XX:" + marking + "=55");
        assertThat(options.contains("-XX:+IgnoreUnrecognizedVMOptions")).isEqualTo(untested);
    }

    /** The nodes of {@code dev-cluster} get the options of its JVM, and would compete for the processors. */
    @Test
    void onlyAServerWarmsUpAndTheUserCanTurnThatOff() throws Exception {
        assertThat(launch(Map.of(), "server")).contains("-Dvarve.warm-up=true");
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-Dvarve.warm-up=false"), "server"))
                .containsSubsequence("-Dvarve.warm-up=true", "-Dvarve.warm-up=false");
        assertThat(launch(Map.of(), "dev-cluster")).noneMatch(argument -> argument.contains("warm-up"));
    }

    /** A JVM does not start if its options select two collectors. */
    @Test
    void anotherCollectorOfTheUserReplacesOurs() throws Exception {
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-Xlog:gc -XX:+UseZGC"), "server"))
                .containsSubsequence("-XX:+UseG1GC", "-XX:-UseG1GC", "-XX:+UseZGC");
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-XX:+UseNUMA"), "server")).doesNotContain("-XX:-UseG1GC");
    }

    /** Returns the collectors that a JVM is left with after these options. */
    private static Set<String> collectors(String options) {
        Set<String> selected = new TreeSet<>();
        Matcher option = Pattern.compile("([+-])Use(\\w+)GC").matcher(options);
        while (option.find()) {
            var _ = option.group(1).equals("+") ? selected.add(option.group(2)) : selected.remove(option.group(2));
        }
        return selected;
    }

    @ParameterizedTest
    @ValueSource(strings = {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "VARVE_JAVA_OPTS", "_JAVA_OPTIONS"})
    void aCollectorInAnyVariableOfTheJvmIsTheOnlyOneOfEachCommand(String variable) throws Exception {
        for (String collector : List.of("Parallel", "G1", "Serial")) {
            String option = "-XX:+Use" + collector + "GC";
            for (String command : List.of("server", "get key", "backup run")) {
                List<String> options = launch(Map.of(variable, "-Xss1m\n\"" + option + '"'), command.split(" "));
                assertThat(collectors(option + options)).as(command).containsExactly(collector);
            }
        }
    }

    @Test
    void theCollectorThatTheJvmReadsLastWinsAlsoFromAFile() throws Exception {
        String all = "-XX:+UseParallelGC";
        List<String> options = launch(Map.of("JAVA_TOOL_OPTIONS", all, "VARVE_JAVA_OPTS", "-XX:+UseZGC"), "server");
        assertThat(collectors(all + options)).containsExactly("Z");

        Path file = Files.writeString(directory.resolve("options"), all + "\r\n# -XX:+UseZGC\r\n");
        for (String option : List.of("@" + file, "-XX:VMOptionsFile=" + file)) {
            options = launch(Map.of("JDK_JAVA_OPTIONS", option), "server");
            assertThat(collectors(all + options)).containsExactly("Parallel");
        }
        for (String none : List.of("-XX:+UseZGC -XX:-UseZGC", "-Dnote=-XX:+UseZGC", "@missing")) {
            assertThat(collectors(
                            launch(Map.of("JDK_JAVA_OPTIONS", none), "server").toString()))
                    .containsExactly("G1");
        }
    }

    /** Makes a build, and runs a command. Returns the arguments of each JVM that has started. */
    private List<String> buildAndRun(String toolOptions) throws Exception {
        beUnbuilt();
        Files.writeString(
                directory.resolve("maven/bin/mvn"),
                "touch program/cli/target/quick/dist/lib/picocli-4.jar\necho \"$_JAVA_OPTIONS\" >'" + root
                        + "/last-options'\n",
                StandardOpenOption.APPEND);
        Path seen = directory.resolve("seen");
        Files.writeString(directory.resolve("jdk/bin/java"), """
            #!/bin/sh
            for argument; do
                case $argument in -XX:AOTCacheOutput=*) touch "${argument#*=}" ;; esac
            done
            echo "$*" >>'""" + seen + "'\n");
        launch(Map.of("MAVEN_HOME", directory + "/maven", "JAVA_TOOL_OPTIONS", toolOptions), "get", "key");
        return Files.readAllLines(seen);
    }

    @Test
    void theBuildAndItsCachesAreMadeWithTheCollectorOfTheUser() throws Exception {
        assertThat(buildAndRun("-XX:+UseParallelGC"))
                .anyMatch(line -> line.contains("-XX:AOTCacheOutput="))
                .allSatisfy(line -> assertThat(collectors(line)).containsExactly("Parallel"));
        String maven =
                Files.readString(Checkout.file(".mvn/jvm.config")) + Files.readString(root.resolve("last-options"));
        assertThat(collectors(maven)).containsExactly("Parallel");
    }

    /** Such code can crash the JVM on another processor. */
    @Test
    void machineCodeIsNeitherRecordedInACacheNorTakenFromOne() throws Exception {
        assertThat(buildAndRun(""))
                .anyMatch(line -> line.matches(".*AOTCacheOutput=[^ ]*/varve.aot .*"))
                .anyMatch(line -> line.matches(".*AOTCacheOutput=[^ ]*/varve-cluster.aot .*"))
                .anyMatch(line -> line.matches(".*AOTCacheOutput=[^ ]*/varve-short.aot .*"))
                .anyMatch(line -> line.matches(".*AOTCache=.* get key"))
                .allSatisfy(line -> assertThat(line).contains("-XX:-AOTAdapterCaching", "-XX:-AOTStubCaching"));
    }

    /** The next start makes another build, of nothing. */
    private void beUnbuilt() throws IOException {
        Files.delete(root.resolve("target/launcher/current"));
        Path maven = Files.createDirectories(directory.resolve("maven/bin")).resolve("mvn");
        Files.writeString(maven, """
            #!/bin/sh
            echo Apache Maven 3.10.3
            mkdir -p program/cli/target/quick/dist/lib && touch program/cli/target/quick/varve-cli-1.jar
            """);
        assertThat(maven.toFile().setExecutable(true)).isTrue();
    }

    /** This JVM writes a cache on request, and crashes with the cache of a single server. */
    @Test
    void aCacheOfWhichTheJvmDiesIsNotUsed() throws Exception {
        beUnbuilt();
        Files.writeString(directory.resolve("jdk/bin/java"), """
            #!/bin/sh
            for argument; do
                case $argument in
                    -XX:AOTCacheOutput=*) touch "${argument#*=}" ;;
                    -XX:AOTCache=*/varve.aot) exit 134 ;;
                esac
            done
            printf '%s\\n' "$@"
            """);
        Map<String, String> environment =
                Map.of("MAVEN_HOME", directory.resolve("maven").toString());

        assertThat(launch(environment, "server")).contains("server").noneMatch(LauncherTest::isCache);
        assertThat(launch(environment, "server", "--raft", "10.0.0.1:7080")).anyMatch(LauncherTest::isCache);
    }

    private static boolean isCache(String argument) {
        return argument.startsWith("-XX:AOTCache=");
    }

    /**
     * The options of the JVM show which servers a build trains. On the machine of a node, they must not join its
     * cluster.
     */
    @Test
    void theSettingsOfTheUserDoNotReachTheServersThatABuildTrains() throws Exception {
        beUnbuilt();
        Path seen = directory.resolve("seen");
        Files.writeString(
                directory.resolve("jdk/bin/java"),
                "#!/bin/sh\necho \"$* with $(env | grep ^VARVE_ | sort | tr '\\n' ' ')\" >>'" + seen + "'\n");

        Map<String, String> environment = Map.of(
                "MAVEN_HOME", directory.resolve("maven").toString(),
                "VARVE_RAFT", "10.0.0.1:7080",
                "VARVE_CONFIG", "/etc/varve.yaml");
        launch(environment, "get", "key");

        assertThat(Files.readAllLines(seen))
                .filteredOn(line -> line.contains(" server "))
                .isNotEmpty()
                .allSatisfy(line -> assertThat(line).endsWith(" with "));
        assertThat(Files.readAllLines(seen))
                .last()
                .asString()
                .endsWith("get key with VARVE_CONFIG=/etc/varve.yaml VARVE_RAFT=10.0.0.1:7080 ");
    }

    @Test
    void whatABuildWasMadeFromMakesItStaleAndNothingElse() throws Exception {
        Path maven = Files.createDirectories(directory.resolve("maven/bin")).resolve("mvn");
        Files.writeString(
                maven, "#!/bin/sh\ncase \"$*\" in *--version*) echo Apache Maven 3.10.3 ;; *) exit 1 ;; esac\n");
        assertThat(maven.toFile().setExecutable(true)).isTrue();
        Path sources = Files.createDirectories(root.resolve("core/storage/src/main/java"));
        Path source = Files.writeString(sources.resolve("Store.java"), "");
        Path module = Files.writeString(root.resolve("core/storage/pom.xml"), "");
        Path tests = Files.createDirectories(root.resolve("core/storage/src/test"));
        Path testkit = Files.writeString(
                Files.createDirectories(root.resolve("tests/testkit")).resolve("pom.xml"), "");
        FileTime built = FileTime.from(Instant.now().plusSeconds(10));
        Files.setLastModifiedTime(root.resolve("target/launcher/current"), built);
        for (Path other : List.of(tests, testkit)) {
            Files.setLastModifiedTime(other, FileTime.from(built.toInstant().plusSeconds(60)));
        }
        assertThat(launch(Map.of(), "get", "key")).contains("get", "key");

        assertBuildsAnew(root.resolve("varve"));
        assertBuildsAnew(root.resolve("packaging/varve"));
        assertBuildsAnew(root.resolve("pom.xml"));
        assertBuildsAnew(module);
        assertBuildsAnew(source);
        assertBuildsAnew(sources); // Something is gone from it.
        assertThat(launch(Map.of(), "get", "key")).contains("get", "key");
    }

    /** A Maven that is too old, or none at all: nothing can be built. */
    private Map<String, String> withoutMaven() throws IOException {
        Path maven = Files.createDirectories(directory.resolve("old-maven/bin")).resolve("mvn");
        Files.writeString(maven, "#!/bin/sh\necho Apache Maven 3.0.5\n");
        assertThat(maven.toFile().setExecutable(true)).isTrue();
        return Map.of("MAVEN_HOME", directory.resolve("old-maven").toString());
    }

    /** {@code cp -r} gives all files new times, in any order; {@code tar} and {@code rsync} keep old ones. */
    @Test
    void theBytesOfTheSourcesDecideWhetherABuildIsFreshNotTheirTimes() throws Exception {
        Path source = Files.writeString(
                Files.createDirectories(root.resolve("core/storage/src/main/java"))
                        .resolve("Store.java"),
                "class Store {}");
        Files.writeString(root.resolve("core/storage/pom.xml"), "");
        beUnbuilt();
        launch(Map.of("MAVEN_HOME", directory.resolve("maven").toString()), "get", "key");
        FileTime built = Files.getLastModifiedTime(root.resolve("target/launcher/current"));

        Files.setLastModifiedTime(source, FileTime.from(built.toInstant().plusSeconds(60)));
        assertThat(launch(withoutMaven(), "get", "key")).contains("get", "key");
        assertThat(error).as("a copy").isEmptyFile();

        Files.writeString(source, "class Store { }");
        Files.setLastModifiedTime(source, FileTime.from(built.toInstant().minusSeconds(3600)));
        assertThat(launch(withoutMaven(), "get", "key")).contains("get", "key");
        assertThat(error).as("other bytes, and an old time").content().contains("sources may have changed");
    }

    @Test
    void theHeapFollowsTheMemoryInEachFormOfTheConfigurationFile() throws Exception {
        for (String text : List.of(
                "  http: 127.0.0.1:0\n  memory: 1GiB\n",
                "http: 127.0.0.1:0\rmemory : '1GiB'\r",
                "# before, memory: 2GiB\n{\"http\": \"127.0.0.1:0\", \"memory\": \"1GiB\"}")) {
            Path config = Files.writeString(directory.resolve("varve.yaml"), text);
            assertThat(heap(Map.of(), "server", "--config", config.toString()))
                    .as(text)
                    .isEqualTo("-Xmx384m");
        }
    }

    @Test
    void aConfigurationFileMayComeFromWindowsOrFromTheHomeDirectory() throws Exception {
        Path config = directory.resolve("varve.yaml");
        String text = "memory: 1GiB\r\nhttp: 127.0.0.1:0\r\n";
        for (String marked : List.of("\uFEFF" + text, text)) {
            Files.writeString(config, marked);
            assertThat(heap(Map.of(), "server", "--config", config.toString())).isEqualTo("-Xmx384m");
        }
        for (Charset encoding : List.of(StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
            Files.writeString(config, "\uFEFF" + text, encoding);
            assertThat(heap(Map.of("HOME", directory.toString()), "server", "--config=~/varve.yaml"))
                    .isEqualTo("-Xmx384m");
        }
    }

    @Test
    void aCommandThatIsOverInAMomentDoesWithoutTheOptimizingCompiler() throws Exception {
        String compiler = "-XX:TieredStopAtLevel=1";
        assertThat(launch(Map.of(), "get", "key")).contains(compiler, "-XX:+UseSerialGC");
        for (String longer : List.of("server", "import", "backup", "restore", "bench")) {
            assertThat(launch(Map.of(), longer)).doesNotContain(compiler, "-XX:+UseSerialGC");
        }
    }

    @Test
    void aRestoreCompilesTheSameMethodsApartAndPrintsNothingAboutIt() throws Exception {
        assertThat(launch(Map.of(), "restore"))
                .containsSubsequence(
                        "-XX:CompileCommand=quiet",
                        "-XX:CompileCommand=dontinline,dev.varve.storage.index.Memtable::add");
    }

    /** The JVM says nothing if such a method has got another name. */
    @Test
    void theMethodsThatAServerCompilesApartExist() throws Exception {
        String option = "-XX:CompileCommand=dontinline,";
        List<String> named = launch(Map.of(), "server").stream()
                .filter(argument -> argument.startsWith(option))
                .toList();

        assertThat(named).isNotEmpty();
        for (String argument : named) {
            String[] names = argument.substring(option.length()).split("::", -1);
            assertThat(Class.forName(names[0], false, getClass().getClassLoader())
                            .getDeclaredMethods())
                    .extracting(Method::getName)
                    .contains(names[1]);
        }
    }

    /** Bash 3.2, which macOS has, expands the braces first, and then assigns once for each name in them. */
    @Test
    void noDeclarationOfAnArrayHasAListInBraces() throws Exception {
        for (String launcher : List.of("varve", "packaging/varve")) {
            assertThat(root.resolve(launcher))
                    .content()
                    .doesNotContainPattern("(readonly|local|declare)( -\\w+)* \\w+=\\([^)]*(?<!\\$)\\{[^})]*,");
        }
    }

    /** A newer bash accepts these even in its mode for 3.2. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "\\b(mapfile|readarray|coproc|globstar|lastpipe|EPOCHSECONDS|EPOCHREALTIME)\\b",
                "\\b(declare|local|readonly) -\\w*[Agnlu]|\\bwait -n|\\[\\[ (! )?-v |\\bread( -\\w+)* -[Ni]",
                "\\$\\{\\w+(\\[[^]]*])?([,^]|@[A-Za-z])|\\$\\{\\w+\\[-\\d|%\\([^)]*\\)T",
                "&>>|\\|&|;;?&|\\{\\w+}[<>]"
            })
    void theLaunchersUseNothingThatCameAfterBash32(String newer) throws Exception {
        for (String launcher : List.of("varve", "packaging/varve")) {
            assertThat(root.resolve(launcher)).content().doesNotContainPattern(newer);
        }
    }

    @Test
    void backupsAndRestoresHaveTheSameHeapOnEveryMachine() throws Exception {
        assertThat(launch(Map.of(), "backup", "run")).contains("-Xmx320m");
        assertThat(launch(Map.of(), "backup", "run", "repository"))
                .contains("-Xmx320m", "-XX:+UseSerialGC")
                .doesNotContain("-XX:TieredStopAtLevel=1");
        assertThat(launch(Map.of("VARVE_JAVA_OPTS", "-Xmx128m"), "restore"))
                .containsSubsequence("-Xmx320m", "-Xmx128m");
        assertThat(launch(Map.of(), "restore", "repository", "--into", "url")).contains("-Xmx768m");
    }

    /** The JVM passes over a cache that was made with another boot class path. */
    @Test
    void everyCacheIsMadeAndUsedWithPicocliOnTheBootClassPath() throws Exception {
        assertThat(buildAndRun(""))
                .filteredOn(line -> line.contains("-XX:AOTCache"))
                .anyMatch(line -> line.endsWith(" get key"))
                .allMatch(line -> line.matches(".* -Xbootclasspath/a:[^:]*/lib/picocli-4.jar .*"));
    }

    /** Installed programs have no JDK and no sources, and a link to the launcher stands on the PATH. */
    @Test
    void anInstalledProgramStartsWithItsOwnRuntimeAlsoByALink() throws Exception {
        Path installed = Files.createDirectories(directory.resolve("opt/varve 1"));
        Path launcher = Files.createDirectory(installed.resolve("bin")).resolve("varve");
        Files.copy(Checkout.file("packaging/varve"), launcher);
        Files.writeString(installed.resolve("classpath"), "a.jar\nb.jar\n");
        Path java = Files.createDirectories(installed.resolve("runtime/bin")).resolve("java");
        Files.writeString(java, "#!/bin/sh\nprintf '%s\\n' installed \"$@\"\n");
        assertThat(java.toFile().setExecutable(true)).isTrue();
        Files.delete(root.resolve("varve"));
        Files.createSymbolicLink(root.resolve("varve"), Path.of("../opt/varve 1/bin/varve"));

        assertThat(launch(Map.of(), "server", "--memory=512MiB"))
                .startsWith("installed")
                .contains("-Xmx192m", installed.resolve("lib/a.jar") + ":" + installed.resolve("lib/b.jar"))
                .endsWith("dev.varve.cli.Main", "server", "--memory=512MiB");
    }

    @ParameterizedTest
    @CsvSource({"a:b, has a colon", "\\303\\251, LC_ALL=C.UTF-8"})
    void aPathFromWhichJavaCannotRunIsRefusedWithTheRemedy(String name, String remedy) throws Exception {
        ProcessBuilder process = new ProcessBuilder(
                        "bash",
                        "-c",
                        "to=$(printf \"$1\") && mv clone \"$to\" && bash \"$to/varve\" server; code=$?;"
                                + " mv \"$to\" clone; exit $code",
                        "bash",
                        name)
                .directory(directory.toFile())
                .redirectError(error.toFile());
        process.environment().putAll(Map.of("JAVA_HOME", directory + "/jdk", "LC_ALL", "C", "OSTYPE", "linux-gnu"));
        assertThat(Program.exitCode(process.start())).isEqualTo(1);
        assertThat(error).content(UTF_8).contains(remedy);
    }
}
