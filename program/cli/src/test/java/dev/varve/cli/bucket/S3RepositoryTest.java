package dev.varve.cli.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.Headers;
import com.sun.net.httpserver.HttpHandler;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.repository.Repository;
import io.netty.pkitesting.CertificateBuilder;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("proof")
class S3RepositoryTest {

    private static final int ATTEMPTS = 6;
    private static final Patience QUICK = new Patience(ATTEMPTS, Duration.ofMillis(1), Duration.ofSeconds(60));

    private final Map<String, String> environment = new HashMap<>(FakeBucket.KEYS);
    private Path temporary;
    private FakeBucket bucket;
    private Repository repository;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        temporary = directory;
        environment.put("TMPDIR", directory.toString());
        bucket = new FakeBucket();
        repository = open(bucket, QUICK);
    }

    @AfterEach
    void stop() throws IOException {
        repository.close();
        bucket.close();
    }

    private Repository open(FakeBucket store, Patience patience) {
        return S3Repository.open(
                BucketAddress.parse("s3://bucket/kv"), store.endpoint(), environment, DefaultChains.NONE, patience);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 1 << 20, (1 << 20) + 1})
    void anObjectIsStoredUnderThePrefixAndLeavesNoTemporaryFile(int size) throws IOException {
        byte[] contents = bytes(size);
        repository.put("files/a", out -> {
            out.write(contents, 0, size / 2);
            out.write(contents, size / 2, size - size / 2);
            assertThat(temporary).isEmptyDirectory();
        });
        assertThat(bucket.objects).containsOnlyKeys("kv/files/a");
        assertThat(get("files/a")).isEqualTo(contents);
        assertThat(repository.list("files"))
                .containsExactly(new Repository.Listed("files/a", size, FakeBucket.MODIFIED));
        repository.delete("files/a");
        assertThatThrownBy(() -> get("files/a")).isInstanceOf(NoSuchFileException.class);
    }

    @Test
    void aPutHasAnMd5AndNothingThatOtherStoresRefuse() throws IOException {
        environment.putAll(Map.of("AWS_REGION", "garage\n", "AWS_SESSION_TOKEN", "token"));
        try (Repository other = open(bucket, QUICK)) {
            other.put("a", out -> out.write("abc".getBytes(UTF_8)));
        }
        Headers headers = bucket.requests.getFirst();
        assertThat(headers.getFirst("Content-MD5")).isEqualTo("kAFQmDzST7DWlj99KOF/cg==");
        assertThat(headers.getFirst("Authorization")).containsPattern("Credential=test-id/\\d+/garage/s3/");
        assertThat(headers.getFirst("X-Amz-Security-Token")).isEqualTo("token");
        assertThat(String.join(" ", headers.keySet()))
                .doesNotContainIgnoringCase("checksum", "trailer", "expect", "content-encoding");
    }

    @Test
    void aConditionalPutKeepsAnObjectAndWorksInStoresThatRefuseTheCondition() throws IOException {
        bucket.faults.addAll(List.of(
                FakeBucket.error(409, "ConditionalRequestConflict"), FakeBucket.error(412, "PreconditionFailed")));
        repository.putIfAbsent("a", out -> out.write(1));
        assertThat(bucket.objects).isEmpty();

        bucket.faults.add(FakeBucket.error(501, "NotImplemented"));
        repository.putIfAbsent("ab", out -> out.write(1));
        assertThat(bucket.requests)
                .extracting(headers -> headers.getFirst("If-None-Match"))
                .containsExactly("*", "*", "*", null);
        assertThat(repository.isListed("ab")).isTrue();
        assertThat(repository.isListed("a")).isFalse();
    }

    @Test
    void aFullBucketIsNamed() {
        bucket.faults.add(FakeBucket.error(403, "QuotaExceeded"));
        assertThatThrownBy(() -> repository.put("a", out -> {})).hasMessageContaining("The bucket is full");
    }

    @Test
    void contentsThatFailAreNotStored() {
        assertThatThrownBy(() -> repository.put("a", out -> {
                    out.write(1);
                    throw new IOException("the source failed");
                }))
                .hasMessage("the source failed");
        assertThat(bucket.requests).isEmpty();
    }

    @Test
    void aListingHasAllPagesOfOneFolder() throws IOException {
        List<String> names = IntStream.range(0, 1_100).mapToObj(i -> "log/" + i).toList();
        for (String name : names) {
            bucket.objects.put("kv/" + name, new byte[1]);
            bucket.objects.put("kv/" + name + "0/piece", new byte[1]);
        }
        for (String other : List.of("kv/log/", "kv/logbook", "kv2/log/1")) {
            bucket.objects.put(other, new byte[0]);
        }
        assertThat(repository.list("log").stream()
                        .map(Repository.Listed::name)
                        .sorted()
                        .toList())
                .isEqualTo(names.stream().sorted().toList());
        assertThat(repository.folders("log")).hasSize(1_100).contains("00", "10990");
        assertThat(repository.folders("")).containsExactly("log");
        assertThat(repository.list("")).extracting(Repository.Listed::name).containsExactly("logbook");
        assertThat(repository.list("locks")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "<html><body>Welcome</body></html>",
                "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"
            })
    void anAnswerThatIsNoWholeListingIsNotTakenForAnEmptyFolder(String page) {
        bucket.faults.add(FakeBucket.page(200, page));
        assertThatThrownBy(() -> repository.list("backups")).hasMessageContaining("not a valid listing");
    }

    @Test
    void everyRequestOutlastsErrorsAndBrokenConnections() throws IOException {
        List<HttpHandler> faults = List.of(
                FakeBucket.error(500, "InternalError"),
                FakeBucket.error(503, "SlowDown"),
                FakeBucket.page(502, "Bad Gateway"),
                FakeBucket.hangUp(),
                bucket.half());
        byte[] contents = bytes(2 << 20);
        bucket.faults.addAll(faults);
        repository.put("files/a", out -> out.write(contents));
        bucket.faults.addAll(faults);
        assertThat(get("files/a")).isEqualTo(contents);
        bucket.faults.addAll(faults);
        assertThat(repository.list("files")).hasSize(1);
        bucket.faults.addAll(faults);
        repository.delete("files/a");
        assertThat(bucket.faults).isEmpty();
        assertThat(bucket.objects).isEmpty();
    }

    @Test
    void aDownloadContinuesAsLongAsItAdvances() throws IOException {
        bucket.objects.put("kv/a", bytes(100_000));
        bucket.faults.addAll(Collections.nCopies(ATTEMPTS + 2, bucket.half()));
        assertThat(get("a")).isEqualTo(bytes(100_000));
        assertThat(bucket.requests.get(1).getFirst("Range")).isEqualTo("bytes=50000-");
    }

    @Test
    void aDownloadThatNeverAdvancesFailsAndDoesNotJustEnd() {
        bucket.objects.put("kv/a", bytes(1));
        bucket.faults.addAll(Collections.nCopies(2 * ATTEMPTS, bucket.half()));
        assertThatThrownBy(() -> get("a"))
                .isExactlyInstanceOf(IOException.class)
                .hasMessageContaining("s3://bucket/kv/a broke 6 times at byte 0");
    }

    @Test
    void aDownloadDoesNotJoinTwoVersionsOfAnObject() throws IOException {
        bucket.objects.put("kv/a", bytes(1_000));
        bucket.faults.add(bucket.half());
        try (InputStream in = repository.get("a")) {
            bucket.objects.put("kv/a", new byte[1_000]);
            assertThatThrownBy(in::readAllBytes).hasMessageContaining("was replaced");
        }
    }

    @Test
    void aStoreThatNeverAnswersTimesOut() throws IOException {
        bucket.faults.addAll(Collections.nCopies(4, _ -> {}));
        try (Repository impatient = open(bucket, new Patience(2, Duration.ofMillis(1), Duration.ofMillis(100)))) {
            assertThatThrownBy(() -> impatient.get("a")).hasMessageContaining("gave no complete answer");
            assertThatThrownBy(() -> impatient.put("a", out -> out.write(1)))
                    .isExactlyInstanceOf(IOException.class)
                    .hasMessageContaining("gave no complete answer");
        }
    }

    @Test
    void anOutageIsNotPermanent() {
        bucket.faults.addAll(Collections.nCopies(ATTEMPTS, FakeBucket.error(503, "ServiceUnavailable")));
        assertThatThrownBy(() -> repository.list("files"))
                .isExactlyInstanceOf(IOException.class)
                .hasMessage("Cannot list s3://bucket/kv/files: " + bucket.endpoint()
                        + " answered 503 ServiceUnavailable (The store says no). Try again later.");
    }

    @ParameterizedTest
    @CsvSource({
        "404, NoSuchBucket, Create the bucket bucket",
        "403, AccessDenied, that they may list the bucket",
        "403, InvalidAccessKeyId, Check AWS_ACCESS_KEY_ID",
        "400, AuthorizationHeaderMalformed, Set AWS_REGION",
        "404, '', Check --s3-endpoint"
    })
    void aRefusalNamesItsRemedyAndIsNotRetried(int status, String code, String remedy) {
        bucket.faults.addAll(Collections.nCopies(
                3, code.isEmpty() ? FakeBucket.page(status, "Not here") : FakeBucket.error(status, code)));
        assertThatThrownBy(() -> get("a")).isInstanceOf(BackupException.class).hasMessageContaining(remedy);
        assertThatThrownBy(() -> repository.put("a", out -> out.write(1)))
                .isInstanceOf(BackupException.class)
                .hasMessageContainingAll("Cannot write s3://bucket/kv/a", code, remedy);
        assertThatThrownBy(() -> repository.deleteAll(List.of("a")))
                .isInstanceOf(BackupException.class)
                .hasMessageContaining(remedy);
        assertThat(bucket.requests).hasSize(3);
    }

    /** The provider of the credentials may have a new token by then. */
    @Test
    void anExpiredTokenIsRetriedAndThenNamesItsRemedy() throws IOException {
        bucket.faults.add(FakeBucket.error(400, "ExpiredToken"));
        repository.put("a", out -> out.write(1));
        bucket.faults.addAll(Collections.nCopies(ATTEMPTS, FakeBucket.error(400, "ExpiredToken")));
        assertThatThrownBy(() -> get("a"))
                .isInstanceOf(BackupException.class)
                .hasMessageContaining("Renew AWS_SESSION_TOKEN");
        assertThat(bucket.requests).hasSize(2 + ATTEMPTS);
    }

    @Test
    void theWordsOfARefusalAreShownWithoutControlCharacters() {
        bucket.faults.add(
                FakeBucket.page(400, "<Error><Code>No&#x9b;2J</Code><Message>a&#10;b&#x202e;</Message></Error>"));
        assertThatThrownBy(() -> get("a")).hasMessageContaining("400 No\\x9b2J (a\\nb\\u{202e})");
    }

    @Test
    void manyObjectsAreDeletedAlsoIfSomeAreMissing() throws IOException {
        List<String> names = IntStream.range(0, 20).mapToObj(i -> "log/" + i).toList();
        names.forEach(name -> bucket.objects.put("kv/" + name, new byte[1]));
        bucket.objects.put("kv/stays", new byte[1]);
        repository.deleteAll(names);
        assertThat(bucket.objects).containsOnlyKeys("kv/stays");
        bucket.faults.add(FakeBucket.error(404, "NoSuchKey"));
        repository.deleteAll(names);
    }

    @Test
    void anInterruptedThreadSendsNothing() {
        Thread.currentThread().interrupt();
        try {
            assertThatThrownBy(() -> repository.list("")).isInstanceOf(InterruptedIOException.class);
        } finally {
            assertThat(Thread.interrupted()).isTrue();
        }
        assertThat(bucket.requests).isEmpty();
    }

    @Test
    void aMissingTemporaryDirectoryIsNamed() throws IOException {
        Files.delete(temporary);
        assertThatThrownBy(() -> repository.put("a", out -> out.write(new byte[2 << 20])))
                .hasMessageContainingAll(temporary.toString(), "Set TMPDIR");
    }

    @Test
    void aStoreWithItsOwnAuthorityNeedsTheBundle() throws Exception {
        X509Bundle authority = new CertificateBuilder()
                .subject("CN=authority")
                .setIsCertificateAuthority(true)
                .buildSelfSigned();
        X509Bundle certificate = new CertificateBuilder()
                .subject("CN=store")
                .addSanIpAddress("127.0.0.1")
                .buildIssuedBy(authority);
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(certificate.toKeyManagerFactory().getKeyManagers(), null, null);
        try (FakeBucket secure = FakeBucket.withTls(tls)) {
            try (Repository untrusting = open(secure, new Patience(2, QUICK.firstDelay(), QUICK.timeout()))) {
                assertThatThrownBy(() -> untrusting.list(""))
                        .isInstanceOf(BackupException.class)
                        .hasMessageContaining("set AWS_CA_BUNDLE");
            }
            Path bundle = Files.writeString(temporary.resolve("ca.pem"), authority.getCertificatePEM());
            environment.put("AWS_CA_BUNDLE", bundle.toString());
            try (Repository trusting = open(secure, QUICK)) {
                trusting.put("a", out -> out.write(bytes(2 << 20)));
            }
            assertThat(secure.objects.get("kv/a")).isEqualTo(bytes(2 << 20));
        }
    }

    private byte[] get(String name) throws IOException {
        try (InputStream in = repository.get(name)) {
            return in.readAllBytes();
        }
    }

    private static byte[] bytes(int size) {
        byte[] bytes = new byte[size];
        new Random(size).nextBytes(bytes);
        return bytes;
    }
}
