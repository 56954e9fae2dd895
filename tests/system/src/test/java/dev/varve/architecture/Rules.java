package dev.varve.architecture;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.properties.HasName;
import com.tngtech.archunit.lang.ArchCondition;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.lang.ConditionEvents;
import com.tngtech.archunit.lang.SimpleConditionEvent;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The rules, by name. Each one is checked against the real classes, and against classes that break it. */
final class Rules {
    /** The top packages of the modules that a node runs. */
    private static final List<String> NODE = List.of(
            "storage",
            "sequencer",
            "replication",
            "service",
            "http",
            "protocol",
            "lua",
            "redis",
            "redisserver",
            "sharding",
            "shardserver",
            "backupserver",
            "insight",
            "quotas",
            "server");

    /**
     * Packages of a module; each may use those before it. The empty name stands for the package of the module itself.
     */
    private static final Map<String, List<String>> LAYERS = Map.of(
            "storage",
            List.of(
                    "memory",
                    "io",
                    "format",
                    "log",
                    "index",
                    "manifest",
                    "compaction",
                    "files",
                    "versions",
                    "maintenance",
                    "engine",
                    ""),
            "replication",
            List.of(
                    "tls",
                    "messages",
                    "transport",
                    "rpc",
                    "raft",
                    "group",
                    "users",
                    "members",
                    "reconfiguration",
                    "levels",
                    "scans",
                    "transfer",
                    "repair",
                    "node"));

    /** The adapter between the engine and the machine. */
    private static final String ADAPTER = "dev.varve.storage.io..";

    /** What protocols may use below the service: the words of a command, but neither the sequencer nor a store. */
    private static final String VOCABULARY =
            "dev\\.varve\\.(sequencer\\.(events\\..*|failures\\..*|functions\\..*|operations\\..*|sharing\\..*|Write|Condition.*|WaitObserver.*|Consistency)|storage\\.(Durability|KeyRange|memory\\..*))";

    /** The parts of an event loop. Those for clients and for nodes are of the same kind. */
    private static final String EVENT_LOOP =
            "dev\\.varve\\.replication\\.transport\\.RestingIoHandler|dev\\.varve\\.storage\\.io\\.DeviceQueue";

    /** The classes that call the transport by callbacks. Most are on the path of each request. */
    private static final List<String> CALLBACKS = List.of(
            "replication.group.Forwarding", // writes
            "sharding.LeaderCalls", // locks and two-phase commit
            "sharding.ShardLeaders", // the leaders for both
            "replication.members.PeerStatusTable", // statuses
            "sharding.replicas.ShardStatuses",
            "replication.members.ClusterDiscovery", // joining
            "replication.members.JoinAdmission",
            "replication.members.JoinRequester",
            "replication.transfer.OfferedState"); // checkpoints

    private Rules() {}

    static Map<String, ArchRule> all() {
        Map<String, ArchRule> rules = new LinkedHashMap<>();
        LAYERS.forEach((module, layers) -> {
            for (int layer = 0; layer < layers.size() - 1; layer++) {
                rules.put("layer " + layers.get(layer), layer(module, layers, layer));
            }
        });
        rules.put("backup library", backupLibrary());
        rules.put("cycles", cycles());
        rules.put("protocols", protocols());
        rules.put("consensus engine", consensusEngine());
        rules.put("sockets", sockets());
        rules.put("clock", clock());
        rules.put("files", files());
        rules.put("private files", privateFiles());
        rules.put("threads", threads());
        rules.put("randomness", randomness());
        rules.put("terminal", terminal());
        rules.put("unsafe", unsafe());
        rules.put("heap", heap());
        rules.put("allocations", allocations(Allocations.exceptions()));
        rules.put("calls between nodes", callsBetweenNodes());
        rules.put("timers", timers());
        return rules;
    }

    private static ArchRule backupLibrary() {
        return noClasses()
                .that()
                .resideInAPackage(packagesOf("backup"))
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(packagesOf("sharding"), packagesOf("replication"))
                .because("a program that backs up an embedded store needs no Raft");
    }

    private static ArchRule layer(String module, List<String> layers, int layer) {
        String[] above = layers.subList(layer + 1, layers.size()).stream()
                .map(name -> name.isEmpty() ? "dev.varve." + module : packagesOf(module + "." + name))
                .toArray(String[]::new);
        return noClasses()
                .that()
                .resideInAPackage(packagesOf(module + "." + layers.get(layer)))
                .should()
                .dependOnClassesThat(resideInAnyPackage(above))
                .because("dependencies inside %s point one way: %s"
                        .formatted(module, String.join(" <- ", layers).stripTrailing()))
                .allowEmptyShould(true);
    }

    private static ArchRule cycles() {
        return slices().matching("dev.varve.(**)")
                .should()
                .beFreeOfCycles()
                // The commands use what they share from the root package, with the class that lists them.
                .ignoreDependency(resideInAnyPackage("dev.varve.cli.*"), resideInAPackage("dev.varve.cli"))
                .because("packages that use each other cannot be understood one after the other");
    }

    private static ArchRule protocols() {
        return noClasses()
                .that()
                .resideInAnyPackage("dev.varve.http.routes..", "dev.varve.redisserver.resp..", "dev.varve.http.net..")
                .or()
                .haveSimpleNameEndingWith("Endpoints")
                .should()
                .dependOnClassesThat(resideInAnyPackage(
                                packagesOf("storage"),
                                packagesOf("sequencer"),
                                packagesOf("replication"),
                                packagesOf("sharding"))
                        .and(DescribedPredicate.not(nameMatching(VOCABULARY)))
                        .and(DescribedPredicate.not(nameMatching(EVENT_LOOP))))
                .because("a protocol decodes, calls the service, and encodes; what a client can ask is defined there");
    }

    private static ArchRule consensusEngine() {
        return noClasses()
                .that()
                .resideOutsideOfPackage("dev.varve.replication..")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("com.alipay..")
                .because("only replication knows the consensus engine, so that it can be replaced");
    }

    private static ArchRule sockets() {
        return noClasses()
                .that()
                .resideInAnyPackage("dev.varve.storage..", "dev.varve.protocol..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("io.netty..", "java.net..", "java.net.http..")
                .because("the engine and the codecs know no network");
    }

    private static ArchRule clock() {
        return banned(
                calls("java.lang.System", "nanoTime|currentTimeMillis")
                        .or(calls("java.time.(Instant|.*Date|.*Time)", "now"))
                        .or(calls("java.time.(Clock|InstantSource)", "system.*")),
                "time comes in through dev.varve.storage.io.Ticker",
                ADAPTER,
                "dev.varve.bench..",
                "dev.varve.client..",
                "dev.varve.examples..");
    }

    private static ArchRule files() {
        return banned(
                calls("java.nio.file.Files", ".*")
                        .or(calls("java.nio.channels.(Asynchronous)?FileChannel", "open"))
                        .or(calls("java.io.(File(In|Out)putStream|File(Reader|Writer)|RandomAccessFile)", "<init>")),
                "the engine reaches files only through dev.varve.storage.io.FileSystem, which tests replace",
                ADAPTER,
                "dev.varve.bench..",
                "dev.varve.cli..",
                "dev.varve.client..",
                "dev.varve.examples..",
                "dev.varve.testkit..",
                "dev.varve.transfer..");
    }

    /** Temporary files of the JDK are for their owner only, so any class may create them. */
    private static ArchRule privateFiles() {
        return noClasses()
                .that()
                .resideOutsideOfPackages(ADAPTER, "dev.varve.bench..", "dev.varve.examples..", "dev.varve.testkit..")
                .and()
                // These write no values: the audit log with mode 0640, a chart of latencies, and an open descriptor.
                .haveNameNotMatching(".*\\.(AuditFile|BenchCommand|StandardOutput)")
                .should()
                .accessTargetWhere(calls(
                                "java.nio.file.Files",
                                "create(File|Director.*)|write(String)?|copy|new(OutputStream|BufferedWriter)")
                        .or(calls("java.nio.file.StandardOpenOption", "CREATE(_NEW)?"))
                        .or(calls("java.io.File", "mkdirs?|createNewFile|createTempFile"))
                        .or(calls("java.io.File(OutputStream|Writer)", "<init>")))
                .because("dev.varve.storage.io.PrivateFiles creates files, so that other users cannot read them");
    }

    private static ArchRule threads() {
        return banned(
                calls("java.lang.Thread", "<init>|ofPlatform|ofVirtual|startVirtualThread")
                        .or(calls("java.util.concurrent.Executors", "new.*"))
                        .or(calls("java.util.concurrent.(ThreadPoolExecutor|ForkJoinPool)", "<init>|commonPool")),
                "threads are started at the edge; the engine's come from dev.varve.storage.io.OwnedThread",
                ADAPTER,
                "dev.varve.http",
                "dev.varve.server",
                "dev.varve.insight",
                "dev.varve.replication.rpc",
                "dev.varve.bench..",
                "dev.varve.cli..",
                "dev.varve.client..",
                "dev.varve.database..",
                "dev.varve.testkit..",
                "dev.varve.transfer..");
    }

    private static ArchRule randomness() {
        return banned(
                calls("java.lang.(Strict)?Math", "random")
                        .or(calls("java.util.concurrent.ThreadLocalRandom", "current"))
                        .or(calls("java.util.UUID", "randomUUID"))
                        .or(calls("java.util.random.RandomGenerator", "getDefault|of"))
                        .or(calls("java.security.SecureRandom", "<init>|getInstance.*")),
                "randomness comes in by constructor, so that a seed repeats a run",
                ADAPTER,
                "dev.varve.bench..",
                "dev.varve.client..",
                "dev.varve.database..");
    }

    private static ArchRule terminal() {
        return banned(
                calls("java.lang.System", "out|err|in").or(calls("java.lang.Throwable", "printStackTrace")),
                "only the command line speaks to the terminal; everything else logs",
                "dev.varve.bench..",
                "dev.varve.cli..",
                "dev.varve.examples..");
    }

    private static ArchRule unsafe() {
        return noClasses()
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("sun..", "jdk.internal..")
                .because("the foreign memory API does it, and is checked");
    }

    private static ArchRule heap() {
        return noClasses()
                .that()
                .resideInAnyPackage(packagesOf("sequencer"), packagesOf("replication"), packagesOf("sharding"))
                .should()
                .accessTargetWhere(calls("java.lang.Runtime", "maxMemory"))
                .because("a replica takes its memory from the budget in its Environment, not from the whole heap");
    }

    /** @param exceptions how many allocations each class may have */
    static ArchRule allocations(Map<String, Integer> exceptions) {
        String[] node = NODE.stream().map(Rules::packagesOf).toArray(String[]::new);
        return classes()
                .that()
                .resideInAnyPackage(node)
                .and()
                .resideOutsideOfPackage(packagesOf("storage.memory"))
                .and()
                .areTopLevelClasses()
                .should(new ArchCondition<>("allocate bytes of a variable size only through an Account") {
                    @Override
                    public void check(JavaClass type, ConditionEvents events) {
                        List<Allocations.Site> sites = Allocations.in(type.getName());
                        int listed = exceptions.getOrDefault(type.getName(), 0);
                        if (sites.size() > listed) {
                            events.add(SimpleConditionEvent.violated(
                                    type,
                                    "%s allocates at %s, but %s lists %d such places"
                                            .formatted(type.getName(), sites, Allocations.LIST, listed)));
                        }
                    }
                })
                .because(
                        "no request may fill the heap; an exception needs a row with its bound in " + Allocations.LIST);
    }

    private static ArchRule callsBetweenNodes() {
        String transport = "dev.varve.replication.transport.RaftTransport";
        return noClasses()
                .that()
                .resideOutsideOfPackage(packagesOf("replication.rpc"))
                .and()
                .doNotHaveFullyQualifiedName(transport)
                .and()
                .haveNameNotMatching("dev.varve.(" + String.join("|", CALLBACKS) + ")(\\$.*)?")
                .should()
                .accessTargetWhere(calls(transport, "call|callUrgently"))
                .because("dev.varve.replication.rpc.Peers alone handles deadlines, old nodes and the shares of users");
    }

    private static ArchRule timers() {
        return noClasses()
                .that()
                .resideInAnyPackage(
                        packagesOf("replication"),
                        packagesOf("sharding"),
                        packagesOf("shardserver"),
                        packagesOf("insight.space"),
                        packagesOf("service"),
                        packagesOf("quotas"),
                        packagesOf("backupserver"),
                        packagesOf("redisserver.cluster"),
                        packagesOf("redisserver.waits"))
                .and()
                .haveSimpleNameNotEndingWith("Findings") // A check of doctor ends in real time.
                .should()
                .accessTargetWhere(calls(".*", "delayedExecutor|orTimeout|completeOnTimeout"))
                .because("these timers bypass the Ticker; a task waits with a Deadline");
    }

    private static ArchRule banned(DescribedPredicate<JavaAccess<?>> access, String reason, String... allowedPackages) {
        return noClasses()
                .that()
                .resideOutsideOfPackages(allowedPackages)
                .should()
                .accessTargetWhere(access)
                .because(reason);
    }

    /** An access to a member of these names, of classes of these names; both are regular expressions. */
    private static DescribedPredicate<JavaAccess<?>> calls(String owner, String member) {
        DescribedPredicate<HasName> memberName = nameMatching(member);
        return target(owner(nameMatching(owner)))
                .and(target(memberName))
                .forSubtype()
                .as("%s.%s", owner, member);
    }

    private static String packagesOf(String module) {
        return "dev.varve." + module + "..";
    }
}
