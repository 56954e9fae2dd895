package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The advice about certificates, passwords and ports works. */
@Tag("proof")
class ConnectionAdviceTest extends AdviceFixture {

    /** Writes a self-signed certificate with its key, and returns the file. */
    private String certificate(String file, CertificateBuilder names) throws Exception {
        X509Bundle bundle = names.setIsCertificateAuthority(true).buildSelfSigned();
        write(file + ".crt", bundle.getCertificatePEM());
        return Files.setPosixFilePermissions(
                        write(file + ".pem", bundle.getCertificatePEM() + bundle.getPrivateKeyPEM()),
                        PosixFilePermissions.fromString("rw-------"))
                .toString();
    }

    private String startWithTls(String pem, String clients) throws Exception {
        int port = FreePort.find();
        RedisAddress redis = startRedis(
                NO_DELAY,
                "tls-port " + port,
                "tls-auth-clients " + clients,
                "tls-cert-file " + pem,
                "tls-key-file " + pem,
                "tls-ca-cert-file " + pem);
        send(redis, "SET city Turku");
        return "rediss://:s3cret@127.0.0.1:" + port;
    }

    @ParameterizedTest
    @CsvSource({"CN=redis,cache.example", "CN=*.cache.example,", "CN=Redis Server,"})
    @Follows("its certificate is for another name: ... give --redis-tls-name")
    void aCertificateForAnotherNameIsAcceptedByThatName(String subject, String host) throws Exception {
        CertificateBuilder names = new CertificateBuilder().subject(subject);
        String source = startWithTls(certificate("own", host == null ? names : names.addSanDnsName(host)), "no");
        certificate("other", new CertificateBuilder().subject("CN=other"));

        fails("import " + source + " --tls-ca ./own.crt");
        String name = advised("(--redis-tls-name '[^']*')");
        fails("import " + source + " --tls-ca ./own.crt --redis-tls-name wrong.example");
        fails("import " + source + " --tls-ca ./other.crt " + name);
        assertThat(said()).doesNotContain("--redis-tls-name");
        assertThat(stored()).isEmpty();

        new Import(source, words("--tls-ca ./own.crt " + name)).following().finish();
        assertThat(stored()).containsOnlyKeys("city");
        works("import " + source + " --tls-ca ./own.crt --verify " + name);
        worksOnlyWith("export " + source + " --tls-ca ./own.crt --overwrite", name);
    }

    @Test
    @Follows({
        "from the address or from REDISCLI_AUTH. If the two differ, name the master itself",
        "'SENTINEL masters' lists the names",
        "is a sentinel, and has no keys. Use ... +sentinel:// ... 'SENTINEL masters' lists."
    })
    void sentinelsLeadToTheirMaster() throws Exception {
        RedisAddress master = startRedis();
        send(master, "SET city Turku");
        int port = FreePort.find();
        Path settings = write("sentinel.conf", """
                port %d
                bind 127.0.0.1
                requirepass s3cret
                sentinel monitor shop 127.0.0.1 %d 1
                sentinel auth-pass shop s3cret
                """.formatted(port, master.port()));
        start(List.of("redis-server", settings.toString(), "--sentinel"));
        RedisAddress sentinel = RedisAddress.parse("redis://127.0.0.1:" + port, "s3cret");
        connect(sentinel).close();

        String line = "import redis+sentinel://127.0.0.1:" + port + "/";
        fails(line + "mymaster");
        shell.environment.put("REDISCLI_AUTH", "s3cret");
        fails(line + "mymaster");
        try (RedisConnection redis = connect(sentinel)) {
            assertThat(reply(redis, advised("'(SENTINEL [^']*)'"))).contains("shop");
        }
        works(line + "shop");
        fails("import redis://127.0.0.1:" + port);
        works("import " + advised("Use (\\S+/)NAME") + "shop");
        works("import redis://127.0.0.1:" + master.port());
        assertThat(stored()).containsOnlyKeys("city");
    }

    @Test
    @Follows({
        "from an authority that --tls-ca does not name",
        "With --redis-tls-cert and --redis-tls-key, give one",
        "--redis-tls-cert and --redis-tls-key must be given together.",
        "--redis-tls-cert, --redis-tls-key and --redis-tls-name need a rediss:// address.",
        "--redis-tls-name takes a name from the certificate",
        "Set the environment variable REDISCLI_AUTH to the password."
    })
    void eachErrorLeadsToTheNextOptionOfTls() throws Exception {
        String pem = certificate("own", new CertificateBuilder().subject("CN=a").addSanIpAddress("127.0.0.1"));
        String line = "import " + startWithTls(pem, "yes").replace(":s3cret@", "");
        fails(line);
        fails(line += " --tls-ca ./own.crt");
        fails(line += " --redis-tls-cert ./own.pem");
        fails(line += " --redis-tls-key ./own.pem");
        shell.environment.put("REDISCLI_AUTH", "s3cret");
        fails(line.replace("rediss:", "redis:"));
        fails(line + " --redis-tls-name ' '");
        works(line + " --redis-tls-name 127.0.0.1");
        works(line);
        assertThat(stored()).containsOnlyKeys("city");
    }
}
