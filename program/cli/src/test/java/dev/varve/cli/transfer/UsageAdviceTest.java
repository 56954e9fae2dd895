package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.transfer.redis.RedisAddress;
import java.nio.file.Files;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The errors about options that do not fit lead to a command that works. */
@Tag("proof")
@Timeout(600)
class UsageAdviceTest extends AdviceFixture {

    @Test
    @Follows({
        "--allow-empty-source and --replace-live-data are for Redis and its files.",
        "--check, --verify, --mirror and --resp are for Redis and its files.",
        "--match, --all-databases, --ask-replica, --redis-tls-cert, --redis-tls-key and --redis-tls-name are for Redis",
        "--columns, --header and --delimiter are for CSV.",
        "--columns takes two or three columns, such as --columns id,name",
        "--delimiter takes one character",
        "so --format ... cannot read it.",
        "Standard input and pipes support only --format ndjson and csv.",
        "--follow needs a running Redis as its source"
    })
    void ofFiles() throws Exception {
        write("files/a", "1");
        write("a.csv", "id;name\n7;Ann\n");
        for (String option :
                List.of("--replace-live-data", "--verify", "--all-databases", "--header", "--format csv", "--follow")) {
            corrected("import ./files " + option, option, "");
        }
        corrected("import ./a.csv --columns id", "--columns id", "--columns id,name");
        corrected("import ./a.csv --columns id,name --delimiter semicolon", "semicolon", "';'");
        shell.input("key,value\nb,2\n".getBytes(UTF_8));
        corrected("import - --format zip", "zip", "csv");
        assertThat(stored()).containsOnlyKeys("a", "7", "b");
    }

    @Test
    @Follows({
        "--check, --verify and --output cannot be combined with --follow or an AOF file.",
        "--follow and AOF files cannot be combined with --keep-going or --resume.",
        "--follow and AOF files cannot be combined with --match",
        "--format, --columns, --header and --delimiter are for files, not for Redis.",
        "Use only one of --check, --verify and --mirror.",
        "--tolerance needs --verify.",
        "--yes needs --mirror.",
        "Use --all-databases or the number of a database, not both.",
        "--resp takes the Redis port of Varve as HOST:PORT",
        "--resp must name the Redis port of the server of --url."
    })
    void ofRedis() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String line = "import " + as("", redis);
        send(redis, "SET a 1");
        corrected(line + " --follow --check", "--follow", "");
        corrected(line + " --follow --match a*", "--follow", "");
        corrected(line + " --format csv", "--format csv", "");
        corrected(line + " --check --verify", "--check", "");
        worksOnlyWith(line + " --tolerance 1m", "--verify");

        corrected(line + "/3 --all-databases", "/3 ", " ");
        corrected(line + " --resp 6380", "--resp 6380", "--resp " + resp());
        corrected(line + " --resp 127.0.0.1:" + redis.port(), "--resp 127.0.0.1:" + redis.port(), "--resp " + resp());
        fails(line + " --follow --prefix p/ --keep-going");
        new Import(as("", redis), "--prefix", "p/").following().finish();
        assertThat(stored()).containsOnlyKeys("a", "p/a");
        worksOnlyWith(line + " --prefix m/ --yes", "--mirror");
    }

    @Test
    @Follows({
        "--format is for files, not for Redis.",
        "--resp, --redis-tls-cert, --redis-tls-key and --redis-tls-name are for Redis, not for files.",
        "--strip-prefix needs --prefix.",
        "Standard output supports only --format ndjson and csv.",
        "does not indicate a format. Add --format ndjson, csv, dir or zip.",
        "is a directory. Name a file, or use --format dir.",
        "is not empty. Use --overwrite to replace files in it.",
        "exists already. Use --overwrite to replace it."
    })
    void ofExport() throws Exception {
        works("put app/a 1");
        corrected("export " + as("", startRedis()) + " --format csv", "--format csv", "");
        corrected("export - --resp " + resp(), "--resp " + resp(), "");
        worksOnlyWith("export - --strip-prefix", "--prefix app/");
        corrected("export - --format zip", "zip", "csv");
        worksOnlyWith("export ./keys.dat", "--format csv");
        worksOnlyWith("export ./keys.dat --format csv", "--overwrite");
        Files.createDirectory(directory.resolve("out"));
        corrected("export ./out --format zip", "--format zip", "--format dir");
        worksOnlyWith("export ./out", "--overwrite");
        assertThat(directory.resolve("out/app/a")).hasContent("1");
    }
}
