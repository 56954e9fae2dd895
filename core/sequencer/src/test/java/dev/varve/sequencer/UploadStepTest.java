package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.UploadRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An upload of three pieces with chunks of four bytes, on a log that the test commits step by step. */
class UploadStepTest {

    private static final byte[] KEY = {'k'};
    private static final long GENERATION = 7;
    private static final String OLD = "old";
    private static final String ABSENT = "absent";
    private static final String NEW = "abcdef\0\0\0\0\0\0ghijk\0";

    private static final List<UploadStep> STEPS = List.of(
            piece(0, "abcd", "ef"),
            piece(2, "", "ghij"),
            piece(4, "k"),
            new UploadStep.Finish(KEY, GENERATION, NEW.length(), 2, 4, 0, null));

    @SuppressWarnings("NullAway.Init")
    private static Store encoding;

    /** What happens before a step, and what the key holds in the end if a piece was stored by then. */
    private enum Event {
        SWEEP(NEW),
        PUT(NEW),
        NEW_LEADER(NEW),
        REPEATED_PIECE(NEW),
        SWEEP_AFTER_LEASE(OLD),
        DISCARD(OLD),
        RANGE_DELETE(ABSENT);

        final String result;

        Event(String result) {
            this.result = result;
        }
    }

    private static final class Node {
        final FakeLog log = new FakeLog();
        final WriteSequencer sequencer = new WriteSequencer(log, log, Runnable::run, SequencerLimits.defaults());

        Node() {
            log.encoder = encoding.writer()::encode;
            log.timeMicros = 1;
            log.preload(KEY, OLD.getBytes(ISO_8859_1));
        }

        Answer submit(Write write) {
            Answer answer = new Answer();
            sequencer.submit(write.command(Sender.ANONYMOUS), Durability.MAJORITY, answer);
            return answer;
        }

        Answer write(Operation operation) {
            Answer answer = submit(new Write().add(operation));
            log.commitAll();
            assertThat(answer.given).isTrue();
            return answer;
        }

        void cause(Event event) {
            switch (event) {
                case SWEEP -> sweepAfter(UploadRows.LEASE_MICROS - 1);
                case SWEEP_AFTER_LEASE -> sweepAfter(UploadRows.LEASE_MICROS);
                case PUT -> submit(new Write().put(KEY, OLD.getBytes(ISO_8859_1)));
                case REPEATED_PIECE -> submit(new Write().add(STEPS.getFirst()));
                case DISCARD -> submit(new Write().add(new UploadStep.Discard(KEY, GENERATION)));
                case RANGE_DELETE -> submit(new Write().deleteRange(KeyRange.all()));
                case NEW_LEADER -> {
                    sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "deposed"));
                    sequencer.resume(log);
                }
            }
        }

        void sweepAfter(long micros) {
            log.timeMicros += micros;
            sequencer.sweeper().submit(new Generation(KEY, GENERATION), new ArrayDeque<>(), _ -> {});
        }

        String value(byte[] key) {
            Stored stored = log.stored(key);
            Head head = Head.of(stored);
            if (head == null) {
                return stored == null ? ABSENT : new String(requireNonNull(stored.value()), ISO_8859_1);
            }
            return new String(
                    new ChunkedString(KeyRows.reading(log, key, head)).read(0, (int) head.size()), ISO_8859_1);
        }
    }

    @BeforeAll
    static void open(@TempDir Path directory) {
        encoding = Store.open(directory, StoreOptions.defaults());
    }

    @AfterAll
    static void close() {
        encoding.close();
    }

    private static UploadStep piece(int firstIndex, String... chunks) {
        List<byte[]> bytes =
                Stream.of(chunks).map(chunk -> chunk.getBytes(ISO_8859_1)).toList();
        return new UploadStep.PutChunks(KEY, GENERATION, firstIndex, bytes, 9);
    }

    /** Causes each event before each step, committed or still pending. Returns the cases that end wrongly. */
    private static List<String> wrongCases() {
        List<String> wrong = new ArrayList<>();
        for (Event event : Event.values()) {
            for (int step = 0; step < STEPS.size(); step++) {
                for (boolean commits : List.of(true, false)) {
                    if (!endsRightly(event, step, commits)) {
                        wrong.add((commits ? "committed " : "pending ") + event + " before step " + step);
                    }
                }
            }
        }
        return wrong;
    }

    private static boolean endsRightly(Event event, int step, boolean commits) {
        Node node = new Node();
        STEPS.subList(0, step).forEach(node::write);
        node.cause(event);
        if (commits) {
            node.log.commitAll();
        }
        STEPS.subList(step, STEPS.size() - 1).forEach(node::write);
        assertThat(node.value(KEY)).isIn(OLD, ABSENT);
        StoreException failure = node.write(STEPS.getLast()).failure;
        node.sweepAfter(UploadRows.LEASE_MICROS);
        node.log.commitAll();

        String expected = step == 0 ? NEW : event.result;
        return node.value(KEY).equals(expected)
                && (expected.equals(NEW)
                        ? failure == null && node.log.rows.size() == 4
                        : failure != null && UploadLost.reason(failure) != null && node.log.rows.isEmpty());
    }

    @Test
    void whateverHappensBeforeAStepTheValueIsWholeAndNoRowIsLeft() {
        assertThat(wrongCases()).isEmpty();
    }

    @Test
    void eachPieceRenewsTheLease() {
        Node node = new Node();
        for (UploadStep step : STEPS) {
            node.cause(Event.SWEEP);
            node.write(step);
        }
        assertThat(node.value(KEY)).isEqualTo(NEW);
    }

    @Test
    void commandsBehindAPendingFinishSeeTheStringWithoutItsLease() {
        Node node = new Node();
        byte[] copy = {'c'};
        STEPS.subList(0, 3).forEach(node::write);
        node.submit(new Write().add(STEPS.getLast()));
        node.submit(new Write().add(new Operation.Copy(KEY, copy, false, true)));
        node.submit(new Write().add(new Operation.WriteAt(KEY, 0, new byte[] {'A'})));
        List.of(Event.REPEATED_PIECE, Event.DISCARD, Event.SWEEP_AFTER_LEASE).forEach(node::cause);
        node.log.commitAll();

        assertThat(node.value(KEY)).isEqualTo("A" + NEW.substring(1));
        assertThat(node.value(copy)).isEqualTo(NEW);
        assertThat(node.log.rows).hasSize(8);
        assertThat(requireNonNull(Head.of(node.log.stored(KEY))).sizeBytes()).isEqualTo(4 * 5 + 11);
    }

    @Test
    void aFinishDeletesTheFormerChunksAndZerosNeedNone() {
        Node node = new Node();
        STEPS.forEach(node::write);
        node.write(new UploadStep.PutChunks(KEY, 8, 0, List.of(new byte[0]), 0));
        node.write(new UploadStep.Finish(KEY, 8, 3, 2, 0, 500, null));

        assertThat(node.value(KEY)).isEqualTo("\0\0\0");
        assertThat(node.log.rows).isEmpty();
        assertThat(node.log.deadline(KEY)).isEqualTo(501);
    }

    @Test
    void theBytesOfTheStepsNeverChange() {
        String upload = " 00000001 6b 0000000000000007 ";
        assertBytes(STEPS.get(1), "06 01" + upload + "00000002 00000009 00000002 00000000 00000004 6768696a");
        assertBytes(
                new UploadStep.Finish(KEY, GENERATION, 18, 2, 4, UploadStep.Finish.AFTER_SET, KEY),
                "06 02" + upload + "00000012 02 00000004 ffffffffffffffff");
        assertBytes(new UploadStep.Discard(KEY, GENERATION), "06 03" + upload);
    }

    private static void assertBytes(UploadStep step, String hex) {
        byte[] bytes = HexFormat.of().parseHex(hex.replace(" ", ""));
        assertThat(step.encode()).isEqualTo(bytes);
        assertThat(UploadStep.decode(ByteBuffer.wrap(bytes).position(1)).encode())
                .isEqualTo(bytes);
        for (int length = 1; length < bytes.length; length++) {
            ByteBuffer cut = ByteBuffer.wrap(Arrays.copyOfRange(bytes, 1, length));
            assertThatIllegalArgumentException().isThrownBy(() -> UploadStep.decode(cut));
        }
    }
}
