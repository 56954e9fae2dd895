package dev.varve.http.routes;

import dev.varve.http.net.Refusals;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.ReadJson;
import dev.varve.protocol.Routes;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.keys.MultiReader;
import dev.varve.service.keys.RangeEntries;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/** Answers one {@code POST /v1/read}. Used only on the connection's event loop, except to parse a large body. */
final class ReadHandler implements MultiReader {

    static final List<Endpoint> ENDPOINTS = List.of(Endpoint.readByBody(Routes.V1_READ, BodyRule.READ, parameters -> {
        ReadTerms terms = parameters.reads();
        return (connection, request, body) -> new ReadHandler(connection, request, terms).begin(body);
    }));

    private static final int PARSED_ON_LOOP_BYTES_MAX = 64 << 10;

    /** A request that holds memory must not wait for more. So a larger body gets the memory of its answer at once. */
    private static final int SMALL_BODY_BYTES_MAX = 2 << 10;

    /** The memory of a key or a range besides its bytes: its queries or operations, and their results. */
    private static final int OBJECTS_BYTES = 256;

    /** The JSON of a key or a range has at least this size. */
    private static final int NAMED_BYTES_MIN = 3;

    private final HttpConnection connection;
    private final Request request;
    private final ReadTerms terms;

    /** The memory that the request holds for its keys and ranges; 0 if it holds that of its answer too. */
    private long smallBytes;

    private int keyCount;
    private List<RangeQuery> ranges = List.of();

    private ReadHandler(HttpConnection connection, Request request, ReadTerms terms) {
        this.connection = connection;
        this.request = request;
        this.terms = terms;
    }

    /** Returns the memory that a request with a body of this size reserves. */
    static long memoryBytes(long bodyBytes) {
        long named = Math.min(bodyBytes / NAMED_BYTES_MIN, ReadJson.KEYS_MAX + ReadJson.RANGES_MAX);
        return 3 * bodyBytes + OBJECTS_BYTES * named + (bodyBytes > SMALL_BODY_BYTES_MAX ? KeyHandler.RANGE_BYTES : 0);
    }

    /** Returns how much of its lease the keys of a large body keep while the answer waits for memory; otherwise 0. */
    static long keptBytes(long leaseBytes) {
        long bytes = leaseBytes - KeyHandler.RANGE_BYTES;
        return bytes > memoryBytes(SMALL_BODY_BYTES_MAX) ? bytes : 0;
    }

    private void begin(byte[] body) {
        smallBytes =
                body.length > SMALL_BODY_BYTES_MAX ? 0 : connection.reader().leaseBytes();
        if (body.length <= PARSED_ON_LOOP_BYTES_MAX) {
            parse(body).run();
        } else {
            connection.server().readPool().run(connection.tenant(), this, () -> parse(body));
        }
    }

    /** Returns the next step. */
    private Runnable parse(byte[] body) {
        try {
            ReadJson.Read read = ReadJson.parse(body);
            SizeLimits limits = connection.server().limits();
            read.keys().forEach(key -> Limits.checkKey(key, limits));
            List<RangeQuery> queries =
                    read.ranges().stream().map(range -> query(range, limits)).toList();
            return () -> read(read.keys(), queries);
        } catch (ProblemException e) {
            return () -> connection.fail(request, e.problem());
        }
    }

    private static RangeQuery query(ReadJson.Range asked, SizeLimits limits) {
        Limits.checkBound(asked.after(), limits);
        RangeQuery range = Limits.range(asked.prefix(), asked.start(), asked.end(), limits);
        RangeQuery page = (asked.reverse() ? range.descending() : range)
                .after(asked.after())
                .limit(asked.limit())
                .withCollections();
        return asked.keysOnly() ? page.keysOnly() : page;
    }

    private void read(List<byte[]> keys, List<RangeQuery> queries) {
        keyCount = keys.size();
        ranges = queries;
        connection.setBodyKeys(keys);
        connection.server().keys().read(request.caller(), keys, queries, terms, this);
    }

    // ---- Called by the service ----

    @Override
    public void strings(List<@Nullable Found> strings, long revision) {
        answer(new StringsSource(strings, connection.server().keys().incarnation(), revision), -1, false);
    }

    @Override
    public void range(RangeEntries entries, long revision, long lag) {
        BodySource source = new RangeSource(entries, new RangeForm.Read(keyCount, ranges));
        withMemory(KeyHandler.RANGE_BYTES, () -> answer(source, lag, true));
    }

    private void answer(BodySource source, long lag, boolean onPool) {
        connection
                .keys()
                .startStream(new AnswerStream(connection, request, source, AnswerWriter.JSON, lag, -1, onPool));
    }

    @Override
    public long memoryFor(int valueBytes) {
        if (valueBytes > KeyHandler.RANGE_BYTES) {
            throw new ServiceException(ServiceException.Kind.TOO_LARGE, "the values must be streamed");
        }
        return valueBytes <= KeyHandler.WHOLE_VALUE_BYTES_MAX ? 0 : valueBytes;
    }

    @Override
    public void withMemory(long bytes, Runnable then) {
        if (smallBytes == 0) {
            then.run();
        } else {
            connection.keys().withMemory(smallBytes + bytes, then);
        }
    }

    @Override
    public void waitsFor(Wait wait) {
        connection.waitsFor(wait);
    }

    @Override
    public void cancelIfClientLeaves(Future<?> task) {
        connection.cancelIfClientLeaves(task);
    }

    @Override
    public Executor suspend() {
        return connection.suspend(Refusals.deadlineExceeded());
    }

    @Override
    public void failed(ServiceException failure) {
        connection.fail(request, Problems.of(failure));
    }
}
