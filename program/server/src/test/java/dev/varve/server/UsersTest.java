package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.security.Provider;
import java.security.Security;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Users, their secrets and their rights, against a real server on which {@code anonymous} has no rights. */
class UsersTest extends SharedServer {

    private static final String REVOKE = "{\"rights\":[]}";

    private String admin;

    @BeforeAll
    void revokeAnonymous() throws IOException {
        connect();
        admin = add(null, "root", "{\"admin\":true}");
        assertThat(call("PUT", "/v1/users/anonymous", null, REVOKE).status()).isEqualTo(200);
        disconnect();
    }

    private Answer call(String method, String target, @Nullable String secret, String body, String... headers)
            throws IOException {
        List<String> all = new ArrayList<>(List.of(headers));
        if (secret != null) {
            all.add("Authorization: Bearer " + secret + "\r\n");
        }
        all.add("Content-Length: " + body.length() + "\r\n");
        return client.exchange(head(method + " " + target, all.toArray(String[]::new)) + body);
    }

    private Answer get(String target, @Nullable String secret) throws IOException {
        return call("GET", target, secret, "");
    }

    /** Adds a user with a secret, and returns that. */
    private String add(@Nullable String by, String name, String... rights) throws IOException {
        String body = "{\"rights\":[" + String.join(",", rights) + "]}";
        Answer added = call("PUT", "/v1/users/" + name, by, body, "If-None-Match: *\r\n");
        assertThat(added.status()).as(added.text()).isEqualTo(200);
        return secret(by, name, "");
    }

    private String secret(@Nullable String by, String name, String query) throws IOException {
        Answer secret = call("POST", "/v1/users/" + name + "/secrets" + query, by, "");
        assertThat(secret.status()).as(secret.text()).isEqualTo(200);
        return secret.text().replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    // ---- Secrets ----

    @Test
    void everyRequestWithoutAValidSecretGetsTheSameAnswer() throws IOException {
        String secret = add(admin, "gone", "{\"admin\":true}");
        String wrong = secret.substring(0, secret.length() - 1) + (secret.endsWith("A") ? "B" : "A");
        String expired = secret(admin, "gone", "?expires=1s");
        Answer none = get("/read?key=a", null);

        assertProblem(none, 401, "unauthenticated");
        assertThat(none.header("www-authenticate")).isNotEmpty();
        assertThat(get("/read?key=a", secret).status()).isEqualTo(404);
        assertThat(get("/read?key=a", wrong).text()).isEqualTo(none.text());
        assertThat(get("/read?key=a", "vrv_unknown0_" + wrong.substring(13)).text())
                .isEqualTo(none.text());
        assertThat(get("/read?key=a", "no secret at all").text()).isEqualTo(none.text());
        for (long end = System.nanoTime() + 20_000_000_000L;
                get("/read?key=a", expired).status() != 401; ) {
            assertThat(System.nanoTime()).isLessThan(end); // On the same connection, which remembers the secret.
        }
        assertThat(get("/read?key=a", expired).text()).isEqualTo(none.text());

        call("PUT", "/v1/users/gone", admin, "{\"disabled\":true,\"rights\":[{\"admin\":true}]}");
        assertThat(get("/read?key=a", secret).text()).isEqualTo(none.text());
        assertThat(call("DELETE", "/v1/users/gone", admin, "").status()).isEqualTo(204);
        assertThat(get("/read?key=a", secret).text()).isEqualTo(none.text());
    }

    /** The hash takes nearly all the time of a check, so the time shows no stranger whether a user or an id exists. */
    @Test
    void everyRefusalComputesOneHash() throws IOException {
        String secret = add(admin, "timed");
        String disabled = add(admin, "off");
        String expired = secret(admin, "timed", "?expires=1s");
        call("PUT", "/v1/users/off", admin, "{\"disabled\":true,\"rights\":[]}");
        List<String> refused = List.of(
                "vrv_unknown0_" + secret.substring(13),
                secret.substring(0, 13) + expired.substring(13),
                disabled,
                expired);
        HttpCluster.until("the secret has expired", () -> {
            try {
                return get("/read?key=a", expired).status() == 401;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        CountedHashes hashes = new CountedHashes();
        Security.insertProviderAt(hashes, 1);
        try {
            for (String each : refused) {
                disconnect(); // A connection remembers its last secret.
                connect();
                hashes.count.set(0);
                assertThat(get("/read?key=a", each).status()).isEqualTo(401);
                assertThat(hashes.count).as("refusal %d", refused.indexOf(each)).hasValue(1);
            }
        } finally {
            Security.removeProvider(hashes.getName());
        }
    }

    @Test
    void noHashIsComputedForWhatCannotBeASecret() throws IOException {
        CountedHashes hashes = new CountedHashes();
        Security.insertProviderAt(hashes, 1);
        try {
            String wrong = admin.substring(0, admin.length() - 2) + "00";
            get("/read?key=a", wrong);
            assertThat(hashes.count).as("of a wrong secret").hasValue(1);
            List<String> malformed = List.of(
                    "Bearer " + wrong + "0",
                    "Bearer " + wrong.substring(1),
                    "Bearer " + wrong.replace("vrv_", "VRV_"),
                    "Bearer " + wrong.substring(0, 55) + "\u00e4",
                    "Bearer " + wrong.substring(0, 55) + "=",
                    "Basic " + Base64.getEncoder().encodeToString(wrong.getBytes(ISO_8859_1)),
                    "Digest " + wrong,
                    "Bearer " + "x".repeat(1000),
                    "Bearer " + "x".repeat(1024));
            for (String header : malformed) {
                assertThat(client.exchange(head("GET /read?key=a", "Authorization: " + header + "\r\n"))
                                .status())
                        .isIn(400, 401);
            }
            String line = "Authorization: Bearer " + wrong + "\r\n";
            assertThat(client.exchange(head("GET /read?key=a", line, line)).status())
                    .isEqualTo(400);
            assertThat(hashes.count).hasValue(1);
        } finally {
            Security.removeProvider(hashes.getName());
        }
    }

    /** Counts the uses of SHA-256 in this process. */
    private static final class CountedHashes extends Provider {

        private static final long serialVersionUID = 1L;

        private final AtomicInteger count = new AtomicInteger();

        CountedHashes() {
            super("counted", "1", "");
            putService(new Service(this, "MessageDigest", "SHA-256", "none", null, null) {
                @Override
                public Object newInstance(@Nullable Object parameter) throws NoSuchAlgorithmException {
                    count.incrementAndGet();
                    return MessageDigest.getInstance("SHA-256", Security.getProvider("SUN"));
                }
            });
        }
    }

    @Test
    void aSecretIsTakenAsBearerAndAsAnyUsersPassword() throws IOException {
        String pair = Base64.getEncoder().encodeToString(("whoever:" + admin).getBytes(ISO_8859_1));
        assertThat(client.exchange(head("GET /v1/whoami", "Authorization: Basic " + pair + "\r\n"))
                        .text())
                .isEqualTo("{\"name\":\"root\",\"rights\":[{\"admin\":true}]}\n");
        assertThat(client.exchange(head("GET /v1/whoami", "authorization: bearer " + admin + "\r\n"))
                        .status())
                .isEqualTo(200);
    }

    @ParameterizedTest
    @ValueSource(strings = {"Digest abc", "Basic bm9jb2xvbg==", "Basic ~~~", "Bearer", "", "Bearer \u00e4\u00ff"})
    void aHeaderWithoutASecretIs401(String header) throws IOException {
        assertProblem(
                client.exchange(head("GET /read?key=a", "Authorization: " + header + "\r\n")), 401, "unauthenticated");
    }

    @Test
    void anAmbiguousOrLongHeaderIsRefused() throws IOException {
        String line = "Authorization: Bearer " + admin + "\r\n";
        assertProblem(client.exchange(head("GET /read?key=a", line, line)), 400, "malformed-request");
        assertProblem(
                client.exchange(head("GET /read?key=a", "Authorization: Bearer " + "x".repeat(1024) + "\r\n")),
                400,
                "malformed-request");
        for (int characters : new int[] {8192, 1 << 20}) {
            String header = "Authorization: Bearer " + "x".repeat(characters) + "\r\n";
            try (RawClient other = new RawClient(server.httpAddress())) {
                assertThat(other.exchange(head("GET /read?key=a", header)).status())
                        .isEqualTo(431);
            }
        }
        assertThat(client.exchange(head("GET /read?key=a", "Authorization: Bearer a\0b\r\n"))
                        .status())
                .isEqualTo(400);
    }

    @Test
    void aUserHasFourSecretsAtMost() throws IOException {
        String first = add(admin, "four");
        for (int i = 0; i < 3; i++) {
            secret(admin, "four", "?expires=90d");
        }
        assertProblem(call("POST", "/v1/users/four/secrets", admin, ""), 400, "invalid-argument");
        String id = first.substring(4, 12);
        assertThat(get("/v1/users/four", admin).text()).contains("{\"id\":\"" + id + "\",\"created\":\"");
        assertThat(call("DELETE", "/v1/users/four/secrets/" + id, admin, "").status())
                .isEqualTo(204);
        assertProblem(call("DELETE", "/v1/users/four/secrets/" + id, admin, ""), 404, "user-not-found");
        assertProblem(get("/v1/whoami", first), 401, "unauthenticated");
    }

    // ---- Rights ----

    @Test
    void keysAreReadOnlyBelowThePrefix() throws IOException {
        String app = add(admin, "reader", "{\"read\":\"app/\"}");
        call("PUT", "/put?key=app0", admin, "x");
        assertThat(get("/range?start=app/&end=app/z", app).status()).isEqualTo(200);
        assertThat(get("/read?key=app/%FF", app).status()).isEqualTo(404);
        assertProblem(get("/range?start=a&end=z", app), 403, "not-allowed");
        assertProblem(get("/range?start=app/&end=app0", app), 403, "not-allowed");
        assertProblem(get("/range?start=app&end=app/z", app), 403, "not-allowed");
        assertThat(get("/read?key=app0", app).text())
                .isEqualTo(get("/read?key=app1", app).text().replace("app1", "app0"));
        assertProblem(get("/read?key=app0", app), 403, "not-allowed");
        assertProblem(call("PUT", "/put?key=app/a", app, "x"), 403, "not-allowed");
    }

    @Test
    void rangesMustLieWithinAPrefixOfTheUser() throws IOException {
        String reader = add(admin, "ranger", "{\"read\":\"app/\"}");
        String writer = add(admin, "sweeper", "{\"write\":\"app/\"}");
        for (String range : List.of("prefix=app/", "prefix=app/a", "start=app/&end=app0", "start=app/x&end=app/y")) {
            assertThat(get("/v1/keys?" + range, reader).status()).isEqualTo(200);
            assertProblem(call("DELETE", "/v1/keys?" + range, reader, ""), 403, "not-allowed");
            assertThat(call("DELETE", "/v1/keys?" + range, writer, "").status()).isEqualTo(204);
        }
        for (String range : List.of("prefix=app", "start=app/&end=app1", "start=a&end=z", "all=true&start=app/")) {
            assertProblem(get("/v1/keys?" + range.replace("all=true&", ""), reader), 403, "not-allowed");
            assertProblem(call("DELETE", "/v1/keys?" + range, writer, ""), 403, "not-allowed");
        }
        assertProblem(get("/v1/keys", reader), 403, "not-allowed");
        assertProblem(get("/v1/keys?count_only=true", reader), 403, "not-allowed");
        assertProblem(call("DELETE", "/v1/keys?all=true", writer, ""), 403, "not-allowed");
    }

    @Test
    void aConditionNeedsTheRightToWrite() throws IOException {
        String app = add(admin, "conditions", "{\"read\":\"\"}", "{\"write\":\"c/\"}");
        assertThat(call("PUT", "/v1/key?key=c/a", app, "x", "If-None-Match: *\r\n")
                        .status())
                .isEqualTo(204);
        assertThat(get("/v1/key?key=d", app).status()).isEqualTo(404);
        assertProblem(call("PUT", "/v1/key?key=d", app, "x", "If-Match: *\r\n"), 403, "not-allowed");
        assertProblem(call("DELETE", "/v1/key?key=d", app, "", "If-Match: *\r\n"), 403, "not-allowed");
        String batch = "{\"if\":[{\"key\":\"KEY\",\"exists\":true}],\"do\":[{\"delete\":{\"key\":\"c/b\"}}]}";
        assertThat(call("POST", "/v1/batch", app, batch.replace("KEY", "c/a")).status())
                .isEqualTo(200);
        String foreign =
                "{\"if\":[{\"key\":\"d\",\"exists\":false}],\"do\":[{\"put\":{\"key\":\"c/new\",\"value\":\"1\"}}]}";
        assertProblem(call("POST", "/v1/batch", app, foreign), 403, "not-allowed");
        assertThat(get("/v1/key?key=c/new", app).status()).isEqualTo(404);
        String range = "{\"do\":[{\"deleteRange\":{\"prefix\":\"c\"}}]}";
        assertProblem(call("POST", "/v1/batch", app, range), 403, "not-allowed");
    }

    @Test
    void aBatchWithOneForeignKeyWritesNothing() throws IOException {
        String app = add(admin, "writer", "{\"write\":\"w/\"}");
        assertThat(call("POST", "/batchput", app, "{\"w/a\":\"1\",\"w/b\":\"2\"}")
                        .status())
                .isEqualTo(200);
        assertProblem(call("POST", "/batchput", app, "{\"w/c\":\"1\",\"v\":\"2\"}"), 403, "not-allowed");
        assertThat(get("/read?key=w/c", app).status()).isEqualTo(404);
        assertThat(get("/read?key=w/a", app).text()).isEqualTo("1");
        assertThat(call("DELETE", "/delete?key=w/a", app, "").status()).isEqualTo(200);
        assertProblem(call("DELETE", "/delete?key=x", app, ""), 403, "not-allowed");
    }

    @Test
    void aRefusalComesBeforeTheBody() throws IOException {
        client.send(head("PUT /put?key=a", "Content-Length: 5\r\n", "Expect: 100-continue\r\n"));
        assertProblem(client.answer(), 401, "unauthenticated");
    }

    @Test
    void probesNeedNoSecretAndShowNoDetails() throws IOException {
        for (String target : List.of("/", "/livez", "/readyz")) {
            assertThat(get(target, null).status()).isEqualTo(200);
            assertThat(get(target, "wrong").status()).isEqualTo(200);
        }
        assertThat(call("OPTIONS", "/put", null, "").status()).isEqualTo(200);
        assertProblem(get("/metrics", null), 401, "unauthenticated");
        assertProblem(get("/no/such/route", "wrong"), 401, "unauthenticated");
        assertProblem(get("/no/such/route", null), 404, "no-such-route");
    }

    @Test
    void clientsWithoutASecretAreFoundAndProbesAreNone() throws IOException {
        long before = anonymousRequests();
        get("/readyz", null);
        get("/read?key=a", admin);
        assertThat(anonymousRequests()).isEqualTo(before);
        get("/read?key=a", null);
        get("/read?key=b", null);
        assertThat(anonymousRequests()).isEqualTo(before + 2);
        assertThat(get("/v1/users/anonymous", admin).text())
                .containsPattern(
                        "\"secrets\":\\[],\"requests\":\\[\\{\"address\":\"127.0.0.1\",\"time\":\"20[^\"]*Z\"}]}");
    }

    private long anonymousRequests() throws IOException {
        return get("/metrics", admin)
                .text()
                .lines()
                .filter(line -> line.startsWith("varve_anonymous_requests_total "))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(line.indexOf(' '))))
                .sum();
    }

    @Test
    void anIdempotencyKeyBelongsToItsUser() throws IOException {
        String one = add(admin, "one", "{\"write\":\"\"}");
        String two = add(admin, "two", "{\"write\":\"\"}");
        for (String key : List.of("same", "@0123456789abcdefghijkl/7/1")) {
            for (String route : List.of("/put", "/v1/key")) {
                String header = "Idempotency-Key: " + key + route.length() + "\r\n";
                String target = route + "?key=idem";
                Answer first = call("PUT", target, one, "1", header);
                Answer other = call("PUT", target, two, "2", header);
                assertThat(other.status()).as(other.text()).isIn(200, 204);
                assertThat(other.header("varve-revision")).isNotEqualTo(first.header("varve-revision"));
                assertThat(call("PUT", target, one, "1", header).header("varve-revision"))
                        .isEqualTo(first.header("varve-revision"));
                assertThat(get("/read?key=idem", one).text()).isEqualTo("2");
            }
        }
    }

    // ---- Changing users ----

    @Test
    void aUserIsChangedUnderConditions() throws IOException {
        add(admin, "ann");
        assertProblem(call("PUT", "/v1/users/ann", admin, REVOKE, "If-None-Match: *\r\n"), 412, "precondition-failed");
        Answer seen = get("/v1/users/ann", admin);
        String match = "If-Match: " + seen.header("etag") + "\r\n";
        String rights = "{\"rights\":[{\"read\":\"conf/\"},{\"monitor\":true}]}";
        Answer changed = call("PUT", "/v1/users/ann", admin, rights, match);
        assertThat(changed.text())
                .startsWith("{\"name\":\"ann\",\"disabled\":false,\"rights\":[{\"read\":\"conf/\"},{\"monitor\":true}]"
                        + ",\"secrets\":[{\"id\":\"");
        assertProblem(call("PUT", "/v1/users/ann", admin, rights, match), 412, "precondition-failed");
        assertProblem(call("PUT", "/v1/users/nobody", admin, rights, match), 412, "precondition-failed");
        assertThat(get("/v1/users", admin).text()).contains("\"name\":\"ann\"", "\"name\":\"anonymous\"");
    }

    @Test
    void theLastAdministratorIsKept() throws IOException {
        assertProblem(call("DELETE", "/v1/users/root", admin, ""), 409, "last-admin");
        assertProblem(call("PUT", "/v1/users/root", admin, REVOKE), 409, "last-admin");
        add(admin, "other", "{\"admin\":true}");
        assertThat(call("PUT", "/v1/users/other", admin, REVOKE).status()).isEqualTo(200);
    }

    @Test
    void theLastSecretOfTheLastAdministratorIsKept() throws IOException {
        assertProblem(call("DELETE", "/v1/users/root/secrets/" + admin.substring(4, 12), admin, ""), 409, "last-admin");
        String second = secret(admin, "root", "");
        assertThat(call("DELETE", "/v1/users/root/secrets/" + second.substring(4, 12), admin, "")
                        .status())
                .isEqualTo(204);
    }

    @Test
    void whatIsNoUserIsRefused() throws IOException {
        assertProblem(call("PUT", "/v1/users/Ann", admin, REVOKE), 400, "invalid-argument");
        assertProblem(call("PUT", "/v1/users/ann", admin, "{}"), 400, "malformed-body");
        assertProblem(call("PUT", "/v1/users/ann", admin, "{\"rights\":[{\"fly\":true}]}"), 400, "malformed-body");
        assertProblem(get("/v1/users/nobody", admin), 404, "user-not-found");
        assertProblem(call("DELETE", "/v1/users/nobody", admin, ""), 404, "user-not-found");
        assertProblem(call("DELETE", "/v1/users/anonymous", admin, ""), 400, "invalid-argument");
        assertProblem(call("PUT", "/v1/users/ann", null, REVOKE), 401, "unauthenticated");
        String app = add(admin, "plain", "{\"write\":\"\"}");
        assertProblem(call("PUT", "/v1/users/ann", app, REVOKE), 403, "not-allowed");
    }
}
