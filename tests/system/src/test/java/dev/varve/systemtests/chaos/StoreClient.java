package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.systemtests.Program;
import dev.varve.testkit.history.Operation;
import dev.varve.testkit.history.Outcome;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Sends operations to a node, once, and says honestly what came of it. Thread-safe. */
class StoreClient implements AutoCloseable {

    /** What the server may usually take. */
    static final Duration TIMEOUT = Duration.ofSeconds(4);

    /** The client waits so much longer than the server may take. */
    private static final Duration MARGIN = Duration.ofSeconds(2);

    private static final Pattern ENTRY = Pattern.compile("\\{\"key\":\"([^\"]*)\",\"value\":\"([^\"]*)\"}");
    private static final Pattern CODE = Pattern.compile("\"code\":\"([^\"]*)\"");
    private static final Pattern DAMAGE = Pattern.compile("\"code\":\"corruption\"|^-ERR .*corruption: ");

    private final Tags tags = new Tags();
    private final AtomicLong damagesTold = new AtomicLong();
    private final HttpClient http = HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .connectTimeout(Duration.ofSeconds(2))
            .build();

    /**
     * What a node answered.
     *
     * @param revision 0 if it named none
     * @param trouble what should never be answered, or null
     */
    record Answer(Outcome outcome, long revision, @Nullable String trouble) {

        static Answer of(Outcome outcome) {
            return new Answer(outcome, 0, null);
        }
    }

    /** The consistency of a read, and the time that the server may take for any call. */
    record Terms(String consistency, Duration timeout) {

        static final Terms USUAL = new Terms("linearizable", TIMEOUT);
    }

    /** An answer as it came. Its revision is 0 if it names none. */
    record Response(int status, String body, long revision) {

        /** The status of a request that was not sent. */
        static final int UNSENT = 0;

        /** The status of a request without an answer. */
        static final int LOST = -1;
    }

    /** Sends any request. It gets the usual timeout, unless its target has one. */
    Response exchange(String url, String method, String target, @Nullable String body, @Nullable String idempotencyKey)
            throws InterruptedException {
        return request(
                url,
                method,
                target,
                body,
                idempotencyKey == null ? Map.of() : Map.of("Idempotency-Key", idempotencyKey));
    }

    /** Like {@link #exchange}, with any headers. */
    Response request(String url, String method, String target, @Nullable String body, Map<String, String> headers)
            throws InterruptedException {
        boolean isLong = target.contains("timeout=");
        String timeout = isLong ? "" : (target.contains("?") ? "&" : "?") + "timeout=" + TIMEOUT.toMillis() + "ms";
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url + target + timeout))
                .method(method, body == null ? BodyPublishers.noBody() : BodyPublishers.ofString(body))
                .timeout(isLong ? Duration.ofSeconds(Program.PATIENCE_SECONDS) : TIMEOUT.plus(MARGIN));
        headers.forEach(request::header);
        try {
            HttpResponse<String> response = http.send(request.build(), BodyHandlers.ofString(UTF_8));
            return new Response(response.statusCode(), response.body(), revision(response));
        } catch (ConnectException nothingSent) {
            return new Response(Response.UNSENT, "", 0);
        } catch (IOException brokenOrLate) {
            return new Response(Response.LOST, brokenOrLate.toString(), 0);
        }
    }

    /** Returns whether an error of either protocol says that data are damaged, and counts it if so. */
    boolean tellsOfDamage(String error) {
        boolean tells = DAMAGE.matcher(error).find();
        damagesTold.addAndGet(tells ? 1 : 0);
        return tells;
    }

    /**
     * Sends an operation.
     *
     * @param url of the node
     * @param idempotencyKey for a write that may be repeated, or null
     */
    Answer send(String url, Operation operation, @Nullable String idempotencyKey, Terms terms)
            throws InterruptedException {
        HttpRequest.Builder request = request(url, operation, terms).timeout(terms.timeout.plus(MARGIN));
        if (idempotencyKey != null) {
            request.header("Idempotency-Key", idempotencyKey);
        }
        try {
            return answer(operation, http.send(request.build(), BodyHandlers.ofString(UTF_8)));
        } catch (ConnectException nothingSent) {
            return Answer.of(Outcome.refused());
        } catch (IOException brokenOrLate) {
            return Answer.of(Outcome.unknown());
        }
    }

    private HttpRequest.Builder request(String url, Operation operation, Terms terms) {
        String timeout = "timeout=" + terms.timeout.toMillis() + "ms";
        String key = "key=" + URLEncoder.encode(operation.keys().getFirst(), UTF_8) + "&" + timeout;
        String value = operation.value() == null ? "" : Payload.of(operation.value());
        HttpRequest.Builder builder = HttpRequest.newBuilder();
        return switch (operation.kind()) {
            case PUT_IF_ABSENT ->
                builder.uri(URI.create(url + "/put?" + key))
                        .header("If-None-Match", "*")
                        .PUT(BodyPublishers.ofString(value));
            case PUT -> {
                long lifetime = Payload.lifetimeMillis(operation.value());
                String path = lifetime == 0 ? "/put?" + key : "/v1/key?" + key + "&ttl=" + lifetime + "ms";
                yield builder.uri(URI.create(url + path)).PUT(BodyPublishers.ofString(value));
            }
            case PUT_IF_SAME ->
                builder.uri(URI.create(url + "/v1/key?" + key))
                        .header("If-Match", tags.of(String.valueOf(operation.expected())))
                        .PUT(BodyPublishers.ofString(value));
            case INCREMENT ->
                builder.uri(URI.create(url + "/v1/increment?" + key + "&by=" + operation.value()))
                        .POST(BodyPublishers.noBody());
            case EXPIRE -> throw new IllegalArgumentException("the store ends keys by itself");
            case DELETE -> builder.uri(URI.create(url + "/delete?" + key)).DELETE();
            case GET -> builder.uri(URI.create(url + "/v1/key?" + key + "&consistency=" + terms.consistency));
            case BATCH -> {
                boolean first = value.length() % 2 == 0; // A repetition must use the same route.
                String format = first ? "\"%s\":\"%s\"" : "{\"put\":{\"key\":\"%s\",\"value\":\"%s\"}}";
                String puts = operation.keys().stream()
                        .map(each -> format.formatted(each, value))
                        .collect(Collectors.joining(","));
                yield builder.uri(URI.create(url + (first ? "/batchput?" : "/v1/batch?") + timeout))
                        .POST(BodyPublishers.ofString(first ? "{" + puts + "}" : "{\"do\":[" + puts + "]}"));
            }
            case RANGE ->
                builder.uri(URI.create(url + "/range?start="
                        + URLEncoder.encode(operation.keys().getFirst(), UTF_8) + "&end="
                        + URLEncoder.encode(operation.keys().getLast(), UTF_8) + "&" + timeout + "&consistency="
                        + terms.consistency));
        };
    }

    /** The value of a key that was read last, or null. */
    @Nullable
    String lastRead(String key) {
        return tags.lastRead(key);
    }

    /** How many answers said that what they needed is damaged. */
    long damagesTold() {
        return damagesTold.get();
    }

    private Answer answer(Operation operation, HttpResponse<String> response) {
        String body = response.body();
        int status = response.statusCode();
        if (status == 200 || status == 204) {
            Outcome outcome = operation.kind().finds() ? found(operation, body) : Outcome.done();
            if (operation.kind() == Operation.Kind.GET) {
                response.headers()
                        .firstValue("ETag")
                        .ifPresent(tag -> tags.read(operation.keys().getFirst(), Payload.name(body), tag));
            }
            return new Answer(outcome, revision(response), null);
        }
        Matcher matcher = CODE.matcher(body);
        String code = matcher.find() ? matcher.group(1) : "";
        boolean missing = code.equals("key-not-found");
        if (missing && operation.kind() == Operation.Kind.GET) {
            List<@Nullable String> nothing = new ArrayList<>();
            nothing.add(null);
            return Answer.of(Outcome.found(nothing));
        }
        if (missing && operation.kind() == Operation.Kind.DELETE) {
            return Answer.of(Outcome.missed());
        }
        if (code.equals("precondition-failed") && operation.kind().conditional()) {
            return Answer.of(Outcome.missed());
        }
        if (tellsOfDamage(body)) {
            return Answer.of(Outcome.unknown());
        }
        return switch (status) {
            case 503, 507 -> Answer.of(Outcome.refused());
            case 504 -> Answer.of(Outcome.unknown());
            default -> new Answer(Outcome.unknown(), 0, status + " to " + operation + ": " + body);
        };
    }

    private static Outcome found(Operation operation, String body) {
        if (operation.kind() != Operation.Kind.RANGE) {
            return Outcome.found(List.of(Payload.name(body)));
        }
        Map<String, String> entries = entries(body);
        List<@Nullable String> found = new ArrayList<>();
        for (String key : operation.keys()) {
            String value = entries.get(key);
            found.add(value == null ? null : Payload.name(value));
        }
        return Outcome.found(found);
    }

    /** Returns the values in the answer to a range, by their keys. */
    static Map<String, String> entries(String body) {
        Map<String, String> entries = new HashMap<>();
        ENTRY.matcher(body).results().forEach(entry -> entries.put(entry.group(1), entry.group(2)));
        return entries;
    }

    /** Returns the last revision in the JSON of an answer. That is the revision of the whole answer. */
    static String revisionIn(String body) {
        return body.replaceFirst("(?s).*\"revision\":\"([^\"]+)\".*", "$1");
    }

    /** Returns the number in a revision. */
    static long revision(String token) {
        return Long.parseLong(token.substring(token.lastIndexOf('-') + 1));
    }

    private static long revision(HttpResponse<String> response) {
        return response.headers()
                .firstValue("Varve-Revision")
                .map(StoreClient::revision)
                .orElse(0L);
    }

    /** The body of a page of a node, or null if it does not give it within three seconds. */
    @Nullable
    String page(String url, String path) throws InterruptedException {
        try {
            HttpResponse<String> response = http.send(
                    HttpRequest.newBuilder(URI.create(url + path))
                            .timeout(Duration.ofSeconds(3))
                            .build(),
                    BodyHandlers.ofString(UTF_8));
            return response.statusCode() == 200 ? response.body() : null;
        } catch (IOException away) {
            return null;
        }
    }

    @Override
    public void close() {
        http.shutdownNow();
    }
}
