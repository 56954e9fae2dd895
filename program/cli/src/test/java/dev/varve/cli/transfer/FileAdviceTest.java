package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The advice about files and journals works. */
@Tag("proof")
@Timeout(600)
class FileAdviceTest extends AdviceFixture {

    private static final String ENTRY = "{\"key\":\"a\",\"value\":\"1\"}\n";
    private static final String SET = "*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n";

    /** Checks the keys of Varve, and deletes them. */
    private void takeKeys(String... keys) throws Exception {
        assertThat(stored()).containsOnlyKeys(keys);
        send(varve(), "FLUSHALL");
    }

    @Test
    @Follows({
        "Say which are key and value, such as --columns 1,2",
        "Give their numbers, such as --columns 1,2.",
        "separates them, add --delimiter.",
        "Say which, such as --delimiter ';' or --delimiter tab.",
        "Add --header if the table begins with a header, or --no-header if",
        "If all lines are entries, add --no-header.",
        "name the columns of the header, such as --columns id,name."
    })
    void aboutCsv() throws Exception {
        write("wide.csv", "a,b,c\nd,e,f\n");
        fails("import ./wide.csv");
        fails("import ./wide.csv --no-header --columns key,value");
        works("import ./wide.csv --no-header --columns 1,2");
        takeKeys("a", "d");

        write("bars.csv", "a|b\nc|d\n");
        worksOnlyWith("import ./bars.csv --no-header", "--delimiter |");
        takeKeys("a", "c");
        works("import ./bars.csv --delimiter | --header");
        takeKeys("c");

        write("unclear.csv", "a,b;c\nd,e;f\n");
        worksOnlyWith("import ./unclear.csv --no-header", "--delimiter ';'");
        takeKeys("a,b", "d,e");

        write("ages.csv", "name,age\nann,7\nbob,8\n");
        worksOnlyWith("import ./ages.csv", "--header");
        takeKeys("ann", "bob");
        works("import ./ages.csv --no-header");
        takeKeys("name", "ann", "bob");

        write("words.csv", "door,Tür\nkey,value\n");
        worksOnlyWith("import ./words.csv", "--no-header");
        takeKeys("door", "key");

        write("staff.csv", "Staff\nid,name\n7,Ann\n");
        worksOnlyWith("import ./staff.csv --header", "--columns id,name");
        takeKeys("7");
    }

    @Test
    @Follows({
        "'varve batch' stores one object ... For CSV, add --format csv.",
        "Repeat etcdctl without --keys-only, or add --empty-values",
        "Repeat etcdctl without --limit.",
        "import the output of 'etcdctl get --prefix",
        "is a data directory of etcd. To store each file as a value, add --format dir.",
        "Use --keep-going to import the others."
    })
    void aboutJson() throws Exception {
        write("object.json", "{\"city\":\"Turku\"}");
        corrected("import ./object.json", "import ", "batch ");
        takeKeys("city");
        write("table.txt", "key,value\ncity,Turku\n");
        worksOnlyWith("import ./table.txt", "--format csv");
        takeKeys("city");

        String whole = "{\"header\":{\"cluster_id\":1},\"kvs\":[{\"key\":\"YQ==\",\"value\":\"MQ==\"}],\"count\":1}";
        write("keys.json", whole.replace(",\"value\":\"MQ==\"", ""));
        worksOnlyWith("import ./keys.json", "--empty-values");
        takeKeys("a");
        write("limited.json", whole.replace("\"count\":1", "\"more\":true,\"count\":2"));
        write("whole.json", whole);
        corrected("import ./limited.json", "limited", "whole");
        takeKeys("a");
        write("etcd/member/snap/db", "");
        worksOnlyWith("import ./etcd", "--format dir");
        takeKeys("member/snap/db");

        write("long.ndjson", ENTRY.replace("\"a\"", "\"" + "k".repeat(5000) + "\"") + ENTRY);
        fails("import ./long.ndjson");
        shell.run(words("import ./long.ndjson --keep-going"));
        assertThat(said()).contains("1 refused");
        takeKeys("a");
    }

    @Test
    @Follows({
        "Join them first ('zip -s 0 FILE --out WHOLE.zip')",
        "Nothing was imported. Use --keep-going to import the others."
    })
    void aboutZipFiles() throws Exception {
        byte[] noise = new byte[100_000];
        new Random(1).nextBytes(noise);
        Files.write(directory.resolve("large"), noise);
        write("small", "1");
        execute("", "zip -s 64k parts.zip large small");
        fails("import ./parts.zip");
        execute("", advised("'(zip [^']*)'").replace("FILE", "parts.zip"));
        works("import ./WHOLE.zip");
        assertThat(stored().get("large").value()).isEqualTo(noise);
        takeKeys("large", "small");

        execute("", "zip mixed.zip small");
        execute("", "zip -P secret mixed.zip large");
        fails("import ./mixed.zip");
        assertThat(stored()).isEmpty();
        shell.run(words("import ./mixed.zip --keep-going"));
        takeKeys("small");
    }

    @Test
    @Follows({
        "cut off that rest with 'redis-check-aof --fix'.",
        "give up all from there on with 'redis-check-aof --fix'."
    })
    void aboutDamagedLogs() throws Exception {
        for (String rest : List.of("*3\r\n$3\r\nSE", "*3\r\nrubbish\r\n" + SET)) {
            String name = rest.length() + ".aof";
            write(name, SET + rest);
            fails("import ./" + name + " --prefix " + name);
            execute("y\n", advised("'(redis-check-aof --fix)'") + " " + name);
            works("import ./" + name + " --prefix " + name);
            assertThat(stored()).containsKey(name + "a");
        }
    }

    @Test
    @Follows({
        "a log of Redis, and no snapshot. Leave out --format.",
        "a snapshot of Redis, and no log. Leave out --format."
    })
    void aboutTheWrongFormat() throws Exception {
        RedisAddress redis = startRedis();
        send(redis, "SET a 1", "SAVE");
        write("logs/appendonly.aof", SET);
        corrected("import ./logs --format rdb", "--format rdb", "");
        Files.createDirectory(directory.resolve("backup"));
        Files.copy(directory.resolve("redis-" + redis.port() + "/dump.rdb"), directory.resolve("backup/dump.rdb"));
        corrected("import ./backup --prefix p/ --format aof", "--format aof", "");
        takeKeys("a", "p/a");
    }

    /** The Redis of the tests lacks {@code ACKED}, so it only holds the entries that Redis 8 may keep. */
    @Test
    @Follows("--verify shows such streams.")
    void aboutAStreamThatIsTrimmedFurther() throws Exception {
        RedisAddress redis = startRedis();
        send(redis, "XADD s 1-0 n 1", "XADD s 2-0 n 2");
        StringBuilder log = new StringBuilder();
        for (String command : List.of("XADD s 1-0 n 1", "XADD s 2-0 n 2", "XTRIM s MAXLEN 1 ACKED")) {
            log.append("*" + words(command).length + "\r\n");
            for (String word : words(command)) {
                log.append("$" + word.length() + "\r\n" + word + "\r\n");
            }
        }
        write("trim.aof", log.toString());
        fails("import ./trim.aof");
        assertThat(said()).contains("--leave-out trimmed");
        works("import ./trim.aof --leave-out trimmed");
        fails("import " + as("", redis) + " --verify");
        assertThat(said()).contains("'s': 2 entries in Redis, 1 entry in Varve");
    }

    @Test
    @Follows("Import from redis://HOST without --follow, which works with any version.")
    void aboutANewerSnapshot() throws Exception {
        Files.write(directory.resolve("dump.rdb"), ("REDIS0099\140\1a\1b\377" + "\0".repeat(8)).getBytes(ISO_8859_1));
        fails("import ./dump.rdb");
        works("import " + mock(withInfo("redis_version:99.0.0")));
        takeKeys("a");
    }

    /** Leaves a journal that lists the key {@code a}. */
    private void interruptImport() throws Exception {
        write("in.ndjson", ENTRY + "?");
        fails("import ./in.ndjson --resume ./journal --restart");
        write("in.ndjson", ENTRY);
    }

    @Test
    @Follows({
        "or the key was deleted. Use --restart",
        "The server now has another store ... Use --restart",
        "has changed, or --prefix has ... Use --restart"
    })
    void aboutAJournalThatNoLongerHolds() throws Exception {
        String line = "import ./in.ndjson --resume ./journal";
        interruptImport();
        takeKeys("a");
        worksOnlyWith(line, "--restart");
        takeKeys("a");

        interruptImport();
        worksOnlyWith(line + " --prefix p/", "--restart");
        takeKeys("a", "p/a");

        interruptImport();
        try (VarveServer other = serve("other")) {
            worksOnlyWith(line + " --url " + url(other), "--restart");
            works("get a --url " + url(other));
        }
    }

    @Test
    @Follows({
        "is not an import journal. Name another file with --resume.",
        "Wait for it, or name another file with --resume.",
        "Use --resume FILE to name a journal.",
        ", with --resume"
    })
    void aboutThePlaceOfAJournal() throws Exception {
        write("in.ndjson", ENTRY);
        Path other = write("other", "the file of another program");
        corrected("import ./in.ndjson --resume ./other", "./other", "./journal");
        try (FileChannel channel = FileChannel.open(other, StandardOpenOption.WRITE);
                FileLock _ = channel.lock()) {
            corrected("import ./in.ndjson --resume ./other", "./other", "./journal");
        }

        shell.environment.remove("XDG_STATE_HOME");
        shell.environment.put("HOME", other.toString());
        works("import ./in.ndjson");
        interruptImport();
        works("import ./in.ndjson --resume ./journal");
        assertThat(said()).contains("1 was there from an earlier run");

        shell.input((ENTRY + "?").getBytes(UTF_8));
        fails("import -");
        shell.input((ENTRY + ENTRY.replace("\"a\"", "\"b\"")).getBytes(UTF_8));
        works("import - " + advised("with (--resume \\S+)\\.( |$)"));
        assertThat(said()).contains("1 was there from an earlier run");
        takeKeys("a", "b");
    }
}
