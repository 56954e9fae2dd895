package dev.varve.http.routes;

import dev.varve.http.net.Intake;
import dev.varve.http.net.Refusals;
import dev.varve.http.net.TransferLease;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.LongValue;
import dev.varve.protocol.Problem;
import dev.varve.service.ItemsQuery;
import dev.varve.service.ItemsReader;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.ValueReader;
import dev.varve.service.keys.Download;
import dev.varve.service.keys.RangeEntries;
import dev.varve.service.keys.RangeReader;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBufAllocator;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Handles the reads of one connection, one after the other, and answers with the results from the service. Used only on
 * the connection's event loop.
 */
public final class KeyHandler implements ValueReader, RangeReader, ItemsReader {

    /**
     * The maximum size of a value that is sent in one piece. A larger one is counted against the memory for requests,
     * and sent piece by piece.
     */
    static final int WHOLE_VALUE_BYTES_MAX = 32 << 10;

    /**
     * The memory of a range: its pieces in transit, and the entries that its cursor reads ahead. A long value needs
     * more.
     */
    static final long RANGE_BYTES = 512 << 10;

    /** The memory of a range with items. A part of short items takes several times its size as objects. */
    static final long ITEMS_BYTES = 2 << 20;

    /** The answer of {@code GET /range}. */
    static final RangeAnswer ARRAY =
            new RangeAnswer(AnswerWriter.JSON, entries -> new RangeSource(entries, new RangeForm.Array()));

    private static final Logger logger = LoggerFactory.getLogger(KeyHandler.class);

    private final HttpConnection connection;
    private @Nullable Request request;
    private ReadAnswer form = ReadAnswer.VALUE;
    private RangeAnswer rangeForm = ARRAY;
    private final KeyTags tags = new KeyTags();
    private @Nullable AnswerStream stream;

    // The last read of a value, in case it finds a chunked string.
    private byte @Nullable [] readKey;
    private @Nullable ReadTerms readTerms;

    /** Null unless that read needs only a part. */
    private @Nullable Partial partial;

    /** The download that no stream has taken over yet. */
    private @Nullable Download opening;

    /** Null unless the current request is a download. */
    private @Nullable TransferLease downloadMemory;

    KeyHandler(HttpConnection connection) {
        this.connection = connection;
    }

    /** How a route answers with the value of a key. */
    enum ReadAnswer {
        /** With the value alone, as bytes or JSON. */
        VALUE,
        /** With the value as bytes, and with revision and deadline of the key. */
        TAGGED
    }

    /** Answers with the value of a key, or with its length for {@code HEAD}. */
    void get(Request next, byte[] key, ReadTerms terms, ReadAnswer answer) {
        RequestHead head = next.head();
        String range = head == null || answer != ReadAnswer.TAGGED ? null : head.range();
        get(next, key, terms, answer, range == null ? null : new RangePart(range));
    }

    private void get(Request next, byte[] key, ReadTerms terms, ReadAnswer answer, @Nullable Partial wanted) {
        request = next;
        form = answer;
        partial = wanted;
        readKey = key;
        readTerms = terms;
        tags.clear();
        if (next.headOnly()) {
            connection.server().keys().length(next.caller(), key, terms, this);
        } else {
            connection.server().keys().get(next.caller(), key, terms, this);
        }
    }

    /**
     * How a route answers with a range.
     *
     * @param mediaType the type of the body
     * @param body produces the body
     * @param memoryBytes the memory that the body needs, besides that for long values
     */
    record RangeAnswer(String mediaType, Function<RangeEntries, BodySource> body, long memoryBytes) {

        RangeAnswer(String mediaType, Function<RangeEntries, BodySource> body) {
            this(mediaType, body, RANGE_BYTES);
        }
    }

    /** Answers with the entries of a range. */
    void range(Request next, RangeQuery range, ReadTerms terms, RangeAnswer answer) {
        request = next;
        rangeForm = answer;
        connection.server().keys().range(next.caller(), range, terms, this);
    }

    /** Answers with a page of the members of a collection. */
    void items(Request next, ItemsQuery query, ReadTerms terms) {
        request = next;
        form = ReadAnswer.TAGGED;
        connection.server().keys().items(next.caller(), query, terms, this);
    }

    // ---- Called by the service ----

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
    public long memoryFor(int valueBytes) {
        return valueBytes <= WHOLE_VALUE_BYTES_MAX ? 0 : Allocator.sizeOf(valueBytes);
    }

    @Override
    public void withMemory(long bytes, Runnable then) {
        connection.reader().releaseLease(); // A request that holds memory must not wait for more.
        connection.reader().withMemory(bytes, then);
    }

    @Override
    public void failed(ServiceException failure) {
        opening = null; // A download that fails has closed itself.
        connection.fail(present(), Problems.of(failure));
    }

    @Override
    public void absent() {
        connection.fail(present(), form == ReadAnswer.TAGGED ? Problems.noSuchKey() : Problems.keyNotFound());
    }

    @Override
    public void unchanged(long keyRevision, long expiresInMillis) {
        if (!answeredByCondition(keyRevision, expiresInMillis)) {
            throw new IllegalStateException("the known revision is one of If-None-Match");
        }
    }

    private boolean answeredByCondition(long keyRevision, long expiresInMillis) {
        return form == ReadAnswer.TAGGED
                ? ConditionalRead.answered(connection, present(), keyRevision, expiresInMillis)
                : ConditionalRead.answered(connection, present());
    }

    @Override
    public void length(int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag) {
        if (answeredByCondition(keyRevision, expiresInMillis)) {
            return;
        }
        Request answered = present();
        tag(keyRevision, expiresInMillis);
        if (!answered.headOnly()) {
            download(Objects.requireNonNull(readKey), Objects.requireNonNull(readTerms));
        } else if (wantsJson(answered)) {
            headOf(AnswerWriter.JSON, answered, revision, lag);
        } else {
            boolean close = connection.closesAfterThis();
            connection.send(
                    answered,
                    connection.answers().valueStart(allocator(), answered, close, tags, revision, lag, valueBytes));
        }
    }

    @Override
    public void value(byte[] value, long keyRevision, long expiresInMillis, long revision, long lag) {
        if (answeredByCondition(keyRevision, expiresInMillis)) {
            return;
        }
        Request answered = present();
        tag(keyRevision, expiresInMillis);
        boolean json = wantsJson(answered);
        ByteRange part = form == ReadAnswer.TAGGED
                ? ConditionalRead.part(connection, answered, keyRevision, value.length)
                : null;
        if (part != null) {
            part(answered, value, part.from(), part, revision, lag);
        } else if (value.length > WHOLE_VALUE_BYTES_MAX || json) {
            BodySource source = json ? ValueSource.json(value, revision) : ValueSource.raw(value, revision);
            startStream(new AnswerStream(
                    connection, answered, source, AnswerWriter.JSON, lag, json ? -1 : value.length, false));
        } else {
            boolean close = connection.closesAfterThis();
            connection.send(
                    answered, connection.answers().value(allocator(), answered, close, tags, revision, lag, value));
        }
    }

    @Override
    public @Nullable Partial partial() {
        return partial;
    }

    /** Reads only the part that the header {@code Range} selects. */
    private final class RangePart implements Partial {

        private final String header;

        RangePart(String header) {
            this.header = header;
        }

        @Override
        public int from(int valueBytes) {
            ByteRange range = ByteRange.of(header, valueBytes);
            return range == null ? 0 : range.from();
        }

        @Override
        public int length(int valueBytes) {
            ByteRange range = ByteRange.of(header, valueBytes);
            return range == null ? valueBytes : range.length();
        }

        @Override
        public void part(byte[] part, int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag) {
            if (answeredByCondition(keyRevision, expiresInMillis)) {
                return;
            }
            ByteRange range = ConditionalRead.part(connection, present(), keyRevision, valueBytes);
            if (range == null) { // If-Range names another revision.
                get(present(), Objects.requireNonNull(readKey), Objects.requireNonNull(readTerms), form, null);
            } else {
                tag(keyRevision, expiresInMillis);
                KeyHandler.this.part(present(), part, 0, range, revision, lag);
            }
        }
    }

    /** @param at where the part begins in the array */
    private void part(Request answered, byte[] bytes, int at, ByteRange part, long revision, long lag) {
        if (part.length() > 0) {
            tags.setPart(part);
            BodySource source = ValueSource.raw(bytes, at, part.length(), revision);
            startStream(new AnswerStream(connection, answered, source, AnswerWriter.JSON, lag, part.length(), false));
        } else {
            refuse(answered, part);
        }
    }

    private void refuse(Request answered, ByteRange part) {
        Problem problem = new Problem(
                ErrorCode.RANGE_NOT_SATISFIABLE,
                "The value has " + part.valueLength() + " bytes, and the header Range selects none of them.",
                "Ask for bytes from 0 to " + (part.valueLength() - 1) + ", or send no Range.");
        boolean close = connection.closesAfterThis();
        connection.write(connection.answers().unsatisfiable(allocator(), answered, close, problem, part));
        connection.count(answered, problem.code(), connection.loop().now());
        connection.completed();
    }

    @Override
    public void items(Page page, long revision, long lag) {
        Request answered = present();
        if (ConditionalRead.answered(connection, answered)) {
            return;
        }
        if (answered.headOnly()) {
            headOf(AnswerWriter.JSON, answered, revision, lag);
        } else {
            BodySource source = new ItemsSource(page, revision);
            startStream(new AnswerStream(connection, answered, source, AnswerWriter.JSON, lag, -1, false));
        }
    }

    private boolean wantsJson(Request answered) {
        return form == ReadAnswer.VALUE && answered.prefersJson();
    }

    private void tag(long keyRevision, long expiresInMillis) {
        if (form == ReadAnswer.TAGGED) {
            tags.set(keyRevision, expiresInMillis);
        }
    }

    /** What the headers of the current answer say about its key. */
    KeyTags tags() {
        return tags;
    }

    @Override
    public void range(RangeEntries entries, long revision, long lag) {
        Request answered = present();
        if (answered.headOnly()) {
            entries.close();
            headOf(rangeForm.mediaType(), answered, revision, lag);
            return;
        }
        withMemory(
                rangeForm.memoryBytes(),
                () -> startStream(new AnswerStream(
                        connection, answered, rangeForm.body().apply(entries), rangeForm.mediaType(), lag, -1, true)));
    }

    private Request present() {
        return Objects.requireNonNull(request, "there is a request while it is answered");
    }

    private void headOf(String mediaType, Request answered, long revision, long lag) {
        boolean close = connection.closesAfterThis();
        connection.send(
                answered, connection.answers().jsonStart(allocator(), answered, close, mediaType, revision, lag, -1));
    }

    // ---- Chunked strings ----

    private void download(byte[] key, ReadTerms terms) {
        connection.reader().releaseLease();
        TransferLease memory = new TransferLease(connection);
        downloadMemory = memory;
        Consumer<Download> open = download -> {
            opening = download;
            download.open(connection::later, found -> {
                opening = null;
                memory.reduce(download.memoryBytes());
                LongValue chunks = found.chunks();
                if (chunks == null) { // The key was replaced meanwhile.
                    download.close();
                    releaseDownload();
                    get(present(), key, terms, form);
                } else if (!streams(download, found, chunks)) {
                    download.close();
                }
            });
        };
        Runnable begin = () -> connection.server().keys().download(present().caller(), key, terms, this, open);
        if (memory.tryHold(Download.MEMORY_BYTES)) {
            begin.run();
        } else {
            Executor suspended = connection.suspend(TransferLease.noMemory());
            memory.await(Download.MEMORY_BYTES, () -> suspended.execute(begin));
        }
    }

    /** Frees the memory of a download, because its request has ended. */
    void releaseDownload() {
        if (downloadMemory != null) {
            downloadMemory.close();
            downloadMemory = null;
        }
    }

    /** Answers from the snapshot, which may be newer than the first read. Returns false if no bytes are needed. */
    private boolean streams(Download download, Download.Found found, LongValue chunks) {
        if (answeredByCondition(found.keyRevision(), found.expiresInMillis())) {
            return false;
        }
        Request answered = present();
        tag(found.keyRevision(), found.expiresInMillis());
        ByteRange part = form == ReadAnswer.TAGGED
                ? ConditionalRead.part(connection, answered, found.keyRevision(), chunks.length())
                : null;
        if (part != null && part.length() == 0) {
            refuse(answered, part);
            return false;
        } else if (part != null) {
            tags.setPart(part);
        }
        boolean json = wantsJson(answered);
        int length = part == null ? chunks.length() : part.length();
        BodySource source = json
                ? DownloadSource.json(download, chunks, found.revision())
                : DownloadSource.raw(download, chunks, part == null ? 0 : part.from(), length, found.revision());
        startStream(new AnswerStream(
                connection, answered, source, AnswerWriter.JSON, found.lag(), json ? -1 : length, true));
        return true;
    }

    // ---- Answers that are produced piece by piece ----

    /**
     * Answers with a body that is no key or range, and is produced on the read pool.
     *
     * @param rawBytes the length of a body of stored bytes; -1 for a body of the given media type
     * @param memoryBytes the memory that the answer needs
     */
    public void stream(Request next, BodySource source, String mediaType, long rawBytes, long memoryBytes) {
        tags.clear();
        if (!next.headOnly()) {
            withMemory(
                    memoryBytes,
                    () -> startStream(new AnswerStream(connection, next, source, mediaType, -1, rawBytes, true)));
        } else if (rawBytes < 0) {
            headOf(mediaType, next, source.revision(), -1);
        } else {
            boolean close = connection.closesAfterThis();
            connection.send(
                    next,
                    connection.answers().valueStart(allocator(), next, close, tags, source.revision(), -1, rawBytes));
        }
    }

    void startStream(AnswerStream begun) {
        stream = begun;
        if (!begun.start()) {
            stream = null;
            connection.fail(begun.request(), Refusals.overloaded("Too many reads are waiting for the disk."));
        }
    }

    void writable() {
        if (stream != null) {
            stream.goOn();
        }
    }

    void streamEnded(AnswerStream ended) {
        stream = null;
        connection.answered(ended.request());
    }

    /** Returns whether an answer is partly sent. */
    boolean isAnswering() {
        return stream != null && stream.started();
    }

    void streamFailed(AnswerStream failed, Throwable failure) {
        stream = null;
        Problem problem;
        if (failure instanceof ServiceException known) {
            problem = Problems.of(known);
        } else {
            logger.error("A read failed with an unexpected error", failure);
            problem = Problems.internal();
        }
        if (failed.started()) {
            logger.warn("Resetting a connection because its answer cannot be completed: {}", problem.detail());
            connection.count(failed.request(), problem.code(), connection.loop().now());
            connection.abort();
        } else {
            connection.fail(failed.request(), problem);
        }
    }

    /** Cancels the answer in progress if nothing of it has been sent. Returns whether it did. */
    boolean abandon() {
        if (opening != null) {
            opening.close();
            opening = null;
            return true;
        }
        AnswerStream running = stream;
        if (running == null || (running.started() && connection.reader().state() != Intake.State.CLOSED)) {
            return false;
        }
        running.cancel();
        stream = null;
        return true;
    }

    private ByteBufAllocator allocator() {
        return connection.channel().alloc();
    }
}
