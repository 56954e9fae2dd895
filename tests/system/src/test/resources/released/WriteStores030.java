import static dev.varve.systemtests.RedisContents.call;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.systemtests.RedisConnection;
import dev.varve.systemtests.RedisContents;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Writes stores of version 0.3.0: server.zip, cluster.zip, {@linkplain WriteEmbedded030 embedded.zip}, and
 * repository.zip, an encrypted repository with a log archive. The servers get all that those of {@link WriteStores020}
 * get, and {@linkplain RedisWrites030 every Redis type} in several databases.
 *
 * <p>Each Redis client keeps a journal of its acknowledged writes. A further server, which is never killed, repeats the
 * journals. Its keys before and after the write that had no answer are the two states that a store may have.
 *
 * <p>The archives have these further lists:
 *
 * <pre>
 * redis    DATABASE:KEY, then for each state that it may have the length and CRC32C of its RedisContents, or "none"
 * moment   only in repository.zip: revision and time of the state that the lists describe. The lists of an earlier
 *          moment are in the folder "earlier"
 * key      only in repository.zip: the key of the encryption
 * </pre>
 */
class WriteStores030 extends WriteStores020 {

    private static final Pattern ARCHIVED = Pattern.compile("\"archive\":\"([^\"]+)\"");

    private final int referencePort;
    private final List<Journal> journals = new ArrayList<>();

    WriteStores030(String varve, int port, List<String> nodes) {
        super(varve, port, nodes);
        this.referencePort = port + 3 * nodes.size();
    }

    public static void main(String[] arguments) throws Exception {
        Path target = Files.createDirectories(Path.of(arguments[1]));
        int port = Integer.parseInt(arguments[2]);
        List<String> single = List.of("server");
        new WriteStores030(arguments[0], port, single).write(target.resolve("server.zip"));
        new WriteStores030(arguments[0], port, List.of("n1", "n2", "n3")).write(target.resolve("cluster.zip"));
        new WriteStores030(arguments[0], port, single).writeRepository(target.resolve("repository.zip"));
        WriteEmbedded020.write(target.resolve("embedded.zip"), WriteEmbedded030.class);
        WriteRanks030.main(new String[] {target.toString()});
    }

    /** Writes every type into two databases, and returns clients that go on changing these keys until the kill. */
    @Override
    List<Callable<Void>> furtherWriters(String phase, boolean last) throws Exception {
        for (Journal earlier : journals) { // Changes, in the log, collections that are in tables by now.
            earlier.writeRounds(2);
        }
        List<Journal> added = switch (phase) {
            case "first" -> List.of(new Journal(phase, 3, true), new Journal(phase, 0, false));
            case "second" -> List.of(new Journal(phase, 0, true), new Journal(phase, 15, false));
            default -> List.of(new Journal(phase, 1, false));
        };
        List<Callable<Void>> writers = new ArrayList<>();
        for (Journal journal : added) {
            journals.add(journal);
            journal.write(firstWrites(journal.prefix, journal.large));
            journal.noteDeadlines();
            journal.writeRounds(2);
            if (last) {
                writers.add(journal::writeUntilKilled);
            }
        }
        return writers;
    }

    /** Returns the commands that create the keys of a journal. */
    List<String[]> firstWrites(String prefix, boolean large) {
        return RedisWrites030.first(prefix, large);
    }

    /** These collections end before the strings, for which the tests wait. */
    @Override
    void overdue() throws Exception {
        try (RedisConnection redis = connect(0)) {
            call(redis, "HSET", "overdue/small", "field", "ends");
            call(redis, RedisWrites030.repeated("RPUSH overdue/large", 70, "ends-%d"));
            call(redis, "EXPIRE", "overdue/small", Integer.toString(OVERDUE_SECONDS));
            call(redis, "EXPIRE", "overdue/large", Integer.toString(OVERDUE_SECONDS));
        }
        super.overdue();
    }

    /** Repeats the journals on a further server, and lists its keys. */
    @Override
    void completeLists() throws Exception {
        WriteStores030 reference = new WriteStores030(varve, referencePort, List.of("reference"));
        try {
            reference.start(Files.createTempDirectory("varve-reference"));
            try (RedisConnection redis = new RedisConnection(reference.redisPort(0))) {
                lists.clear("redis");
                for (Journal journal : journals) {
                    journal.repeat(redis);
                }
            }
        } finally {
            reference.kill();
        }
    }

    /** The backup has the first phase, and only the log archive has the two others. */
    void writeRepository(Path archive) throws Exception {
        Path directory = Files.createTempDirectory("varve-released");
        String key = new String(new ProcessBuilder(varve, "secret").start().getInputStream().readAllBytes(), ISO_8859_1);
        Path keyFile = Files.createTempFile(
                "varve", "key", PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(keyFile, key);
        Process backup = null;
        try {
            start(Files.createTempDirectory("varve-source"));
            firstPhase();
            ProcessBuilder run = new ProcessBuilder(
                            varve,
                            "backup",
                            "run",
                            directory.resolve("repository").toString(),
                            "--interval=1s",
                            "--encryption-key-file=" + keyFile,
                            "--url=http://127.0.0.1:" + port)
                    .inheritIO();
            run.environment().put("VARVE_SECRET", admin);
            backup = run.start();
            awaitArchive(backup);
            load("second", false);
            overdue();
            Thread.sleep((OVERDUE_SECONDS + 1) * 1000L);
            noteMoment(backup);
            lists.copyTo("earlier/");
            furtherMoments(backup);
            load("third", false);
            expect(204, admin, "DELETE", "/v1/keys?prefix=second/large", "");
            stored("second/large", null);
            noteMoment(backup);
            backup.destroy();
            backup.waitFor();
        } finally {
            if (backup != null) {
                backup.destroyForcibly();
            }
            kill();
        }
        lists.add("key", key.strip());
        lists.pack(archive, directory);
    }

    /** Lets a later version do more between the earlier and the newest moment of a repository. */
    void furtherMoments(Process backup) throws Exception {}

    /** Returns a revision that no write so far exceeds. */
    String newestRevision() throws Exception {
        return send(0, admin, "", "GET", "/v1/key?key=first/late", "")
                .headers()
                .firstValue("Varve-Revision")
                .orElseThrow();
    }

    void noteMoment(Process backup) throws Exception {
        String revision = newestRevision();
        lists.clear("moment");
        lists.add("moment", revision + " " + Instant.now());
        completeLists();
        awaitArchive(backup);
    }

    /** Waits until the log archive has every write so far. */
    private void awaitArchive(Process backup) throws Exception {
        Instant now = Instant.now();
        while (true) {
            Matcher archived = ARCHIVED.matcher(expect(200, admin, "GET", "/v1/backup/status", ""));
            if (archived.find() && Instant.parse(archived.group(1)).isAfter(now)) {
                return;
            }
            require(backup.isAlive(), "'backup run' has ended");
            Thread.sleep(200);
        }
    }

    RedisConnection connect(int node) throws IOException {
        RedisConnection redis = new RedisConnection(redisPort(node));
        if (!admin.isEmpty()) {
            call(redis, "AUTH", admin);
        }
        return redis;
    }

    /** The writes of one Redis client, whose keys have one prefix. */
    private final class Journal {

        final String prefix;
        final boolean large;
        private final int database;
        private int rounds;
        private final List<String[]> acknowledged = new ArrayList<>();
        private String[] unanswered;

        /** @param large whether it also has large collections. They take most of the space of an archive */
        Journal(String phase, int database, boolean large) {
            this.prefix = "types/" + phase + "/" + database + "/";
            this.database = database;
            this.large = large;
        }

        void writeRounds(int count) throws IOException {
            for (int i = 0; i < count; i++) {
                rounds++;
                write(RedisWrites030.round(prefix, rounds, large && rounds % 2 == 1));
            }
        }

        void write(List<String[]> commands) throws IOException {
            try (RedisConnection redis = connect(rounds % nodes.size())) {
                call(redis, "SELECT", Integer.toString(database));
                for (String[] command : commands) {
                    unanswered = command;
                    call(redis, command);
                    acknowledged.add(command);
                    unanswered = null;
                }
            }
        }

        Void writeUntilKilled() throws IOException {
            try {
                writeRounds(Integer.MAX_VALUE);
            } catch (IOException | IllegalStateException e) {
                if (!killed) {
                    throw e;
                }
            }
            return null;
        }

        void noteDeadlines() throws IOException {
            try (RedisConnection redis = connect(0)) {
                for (String name : RedisContents.read(redis, prefix + "*").keySet()) {
                    byte[] key = RedisContents.storeKey(name);
                    String deadline = call(redis, "PEXPIRETIME", new String(key, ISO_8859_1));
                    if (!deadline.equals(":-1")) {
                        lists.add("deadlines", StoreArchive.hex(key) + " " + deadline.substring(1));
                    }
                }
            }
        }

        void repeat(RedisConnection reference) throws IOException {
            List<Map<String, String>> states = new ArrayList<>(List.of(after(reference, acknowledged)));
            if (unanswered != null) {
                states.add(after(reference, List.<String[]>of(unanswered)));
            }
            Set<String> names = new TreeSet<>();
            states.forEach(state -> names.addAll(state.keySet()));
            for (String name : names) {
                List<String> contents =
                        states.stream().map(state -> state.get(name)).distinct().toList();
                lists.add("redis", name + " " + String.join(" ", contents.stream().map(this::summary).toList()));
                if (contents.stream().anyMatch(each -> each != null && each.startsWith("string"))) {
                    lists.keys.put(
                            StoreArchive.hex(RedisContents.storeKey(name)),
                            contents.stream().map(this::value).map(this::summary).toList());
                }
            }
            System.out.printf("%s: %d writes, %d unanswered%n", prefix, acknowledged.size(), states.size() - 1);
        }

        private Map<String, String> after(RedisConnection reference, List<String[]> commands) throws IOException {
            call(reference, "SELECT", Integer.toString(database));
            for (String[] command : commands) {
                call(reference, command);
            }
            return RedisContents.read(reference, prefix + "*");
        }

        private String value(String contents) {
            return contents == null ? null : contents.substring(contents.indexOf('"') + 1, contents.lastIndexOf('"'));
        }

        private String summary(String text) {
            return text == null ? "none" : StoreArchive.text(text.getBytes(ISO_8859_1));
        }
    }
}
