package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaFieldAccess;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import dev.varve.http.routes.offences.StoreReader;
import dev.varve.sequencer.offences.UnchargedCopies;
import dev.varve.sequencer.offences.WholeHeap;
import dev.varve.service.offences.OwnCall;
import dev.varve.storage.format.offences.Offences;
import dev.varve.storage.index.offences.Higher;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

@Execution(ExecutionMode.CONCURRENT)
class ArchitectureTest {
    private static final Map<String, ArchRule> RULES = Rules.all();
    private static final JavaClasses PRODUCT = new ClassFileImporter()
            .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
            .importPackages("dev.varve");
    private static final JavaClasses OFFENCES = new ClassFileImporter()
            .importPackagesOf(Offences.class, Higher.class, StoreReader.class, WholeHeap.class, OwnCall.class);

    static Stream<String> rules() {
        return RULES.keySet().stream();
    }

    @Test
    void everyModuleIsSeen() {
        assertThat(PRODUCT)
                .extracting(ArchitectureTest::module)
                .contains(
                        "storage",
                        "protocol",
                        "replication",
                        "service",
                        "http",
                        "redisserver",
                        "shardserver",
                        "backupserver",
                        "insight",
                        "quotas",
                        "server",
                        "client",
                        "cli",
                        "testkit");
    }

    /** The parts of the sequencer share this object, so that a write allocates no further one. */
    @Test
    void eachFieldOfAPendingCommandHasOneOwner() {
        String command = "dev.varve.sequencer.PendingCommand";
        Map<String, Set<String>> writers = PRODUCT.get(command).getFieldAccessesToSelf().stream()
                .filter(access -> access.getAccessType() == JavaFieldAccess.AccessType.SET)
                .filter(access -> !access.getOrigin().getFullName().startsWith(command + ".<init>"))
                .collect(Collectors.groupingBy(
                        JavaFieldAccess::getName,
                        Collectors.mapping(access -> access.getOriginOwner().getSimpleName(), Collectors.toSet())));

        assertThat(writers)
                .isNotEmpty()
                .allSatisfy((field, owners) -> assertThat(owners).as(field).hasSize(1));
    }

    @ParameterizedTest
    @MethodSource("rules")
    void theProductKeepsTheRule(String name) {
        rule(name).check(PRODUCT);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "layer format",
                "cycles",
                "protocols",
                "consensus engine",
                "sockets",
                "clock",
                "files",
                "private files",
                "threads",
                "randomness",
                "terminal",
                "heap",
                "allocations",
                "calls between nodes",
                "timers"
            })
    void aClassThatBreaksTheRuleIsFound(String name) {
        assertThat(rule(name).evaluate(OFFENCES).hasViolation()).as(name).isTrue();
    }

    @Test
    void eachKindOfUnchargedCopyIsFoundAlsoInAClassThatHasExceptions() {
        String name = UnchargedCopies.class.getName();
        List<Allocations.Site> sites = Allocations.in(name);

        assertThat(sites)
                .extracting(Allocations.Site::method)
                .containsExactly(
                        "array",
                        "largeConstant",
                        "oneOfTwoSizes",
                        "copyOf",
                        "copyOfRange",
                        "cloned",
                        "heapBuffer",
                        "directBuffer",
                        "netty",
                        "arena",
                        "growingStream",
                        "wholeStream",
                        "get");
        JavaClasses planted = new ClassFileImporter().importClasses(UnchargedCopies.class);
        assertThat(Rules.allocations(Map.of(name, sites.size() - 1))
                        .evaluate(planted)
                        .hasViolation())
                .isTrue();
        Rules.allocations(Map.of(name, sites.size())).check(planted);
    }

    private static ArchRule rule(String name) {
        return Objects.requireNonNull(RULES.get(name), name);
    }

    private static String module(JavaClass type) {
        String below = type.getPackageName().substring("dev.varve.".length());
        int dot = below.indexOf('.');
        return dot < 0 ? below : below.substring(0, dot);
    }
}
