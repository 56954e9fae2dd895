package dev.varve.service.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.BackupProgress;
import dev.varve.service.admin.Questions;
import java.util.Arrays;
import java.util.Comparator;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/**
 * The progress that {@code varve backup} has reported. A node keeps it in memory, so a node that has restarted needs
 * the others to know it. Thread-safe.
 */
final class ReportedProgress {

    private static final byte[] WHOLE = {0};
    private static final byte[] SUMMARY = {1};

    /** Written under this. */
    private volatile BackupProgress own = BackupProgress.NONE;

    synchronized void add(BackupProgress report) {
        own = own.after(report);
    }

    BackupProgress own() {
        return own;
    }

    byte[] answer(byte[] question) {
        return own(Arrays.equals(question, SUMMARY)).toJson().getBytes(UTF_8);
    }

    private BackupProgress own(boolean summary) {
        return summary ? own.summary() : own;
    }

    /** Applies the states of all nodes in the order of their last reports. */
    CompletionStage<BackupProgress> ofAll(Questions questions, boolean summary) {
        return questions
                .askOthers(Questions.Topic.BACKUPS, summary ? SUMMARY : WHOLE)
                .thenApply(answers -> Stream.concat(
                                answers.values().stream().map(json -> BackupProgress.parse(new String(json, UTF_8))),
                                Stream.of(own(summary)))
                        .sorted(Comparator.comparing(
                                BackupProgress::reported, Comparator.nullsFirst(Comparator.naturalOrder())))
                        .reduce(BackupProgress.NONE, BackupProgress::after));
    }
}
