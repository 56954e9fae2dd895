package dev.varve.quotas;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.quotas.LastReads;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.service.admin.Questions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The messages between the keepers of a cluster: {@code docs/formats/raft-messages.md}. A node sends its reports to all
 * others, which answer with theirs. Reads are never sent. A leader that has candidates for eviction asks for them.
 * Thread-safe, but only the keeper's thread starts exchanges.
 */
final class QuotaExchange {

    private static final Logger logger = LoggerFactory.getLogger(QuotaExchange.class);

    private static final int REPORTS = 1;
    private static final int READS = 2;

    private static final long REGULAR_NANOS = TimeUnit.SECONDS.toNanos(1);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final QuotaKeeper keeper;
    private final String ownName;
    private final @Nullable Questions peers;
    private CompletableFuture<?> running = CompletableFuture.completedFuture(true);
    private long startedNanos;
    private long regularNanos;

    /** @param peers null on a single server */
    QuotaExchange(QuotaKeeper keeper, String ownName, @Nullable Questions peers) {
        this.keeper = keeper;
        this.ownName = ownName;
        this.peers = peers;
        this.startedNanos = keeper.nanos() - REGULAR_NANOS;
        this.regularNanos = startedNanos;
    }

    /** Starts an exchange if one is due. Returns how soon it must be called again; the largest number for any time. */
    long startIfDue(Collection<Ledger> ledgers, boolean isSharded, long nowNanos) {
        if (peers == null || !running.isDone()) {
            return Long.MAX_VALUE;
        }
        boolean isRegular = nowNanos - regularNanos >= REGULAR_NANOS;
        List<Ledger> due = ledgers.stream()
                .filter(ledger -> isRegular || ledger.hasNews(isSharded))
                .toList();
        if (due.isEmpty()) {
            return Long.MAX_VALUE;
        } else if (nowNanos - startedNanos < PAUSE_NANOS) {
            return PAUSE_NANOS;
        }
        startedNanos = nowNanos;
        regularNanos = isRegular ? nowNanos : regularNanos;
        List<QuotaReport> sent = due.stream().map(Ledger::beginExchange).toList();
        byte[] question = QuotaReport.writeAll(new BodyWriter(256).u8(REPORTS).text(ownName), sent)
                .bytes();
        running = keeper.waking(peers.askOthers(Questions.Topic.QUOTAS, question)
                .thenAccept(answers -> {
                    answers.forEach((node, answer) -> merge(node, new BodyReader(answer)));
                    for (int i = 0; i < due.size(); i++) {
                        due.get(i).endExchange(sent.get(i));
                    }
                })
                .whenComplete((_, failure) -> {
                    if (failure != null) {
                        logger.debug("cannot exchange the use of quotas", failure);
                    }
                })
                .toCompletableFuture());
        return Long.MAX_VALUE;
    }

    /** Enters the reports of another node. Returns the ledgers that they concern. */
    private List<Ledger> merge(String node, BodyReader in) {
        List<Ledger> concerned = new ArrayList<>();
        for (QuotaReport report : QuotaReport.readAll(in)) {
            Ledger ledger = keeper.ledger(report.prefix());
            if (ledger != null) {
                ledger.merge(node, report, keeper.nanos());
                concerned.add(ledger);
            }
        }
        return concerned;
    }

    /** Returns when any node that answers has last read the keys with some hashes. */
    CompletableFuture<long[]> lastReads(QuotaMeter meter, long[] hashes) {
        if (peers == null || hashes.length == 0) {
            return CompletableFuture.completedFuture(ownReads(meter, hashes));
        }
        BodyWriter question = new BodyWriter(Long.BYTES * hashes.length + 64).u8(READS);
        return peers.askOthers(
                        Questions.Topic.QUOTAS,
                        QuotaReport.writeNumbers(
                                        question.shortBytes(meter.quota().prefix()), hashes)
                                .bytes())
                .thenApply(answers -> {
                    long[] latest = ownReads(meter, hashes);
                    for (byte[] answer : answers.values()) {
                        long[] times = QuotaReport.readNumbers(new BodyReader(answer));
                        Arrays.setAll(latest, i -> Math.max(latest[i], times[i]));
                    }
                    return latest;
                })
                .toCompletableFuture();
    }

    private static long[] ownReads(@Nullable QuotaMeter meter, long[] hashes) {
        LastReads reads = meter == null ? null : meter.reads();
        return reads == null
                ? new long[hashes.length]
                : Arrays.stream(hashes).map(reads::of).toArray();
    }

    /** Answers another node. The answer to an unknown kind of question is empty. */
    byte[] answer(byte[] question) {
        BodyReader in = new BodyReader(question);
        int kind = in.u8();
        if (kind == READS) {
            Ledger ledger = keeper.ledger(in.shortBytes());
            long[] times = ownReads(ledger == null ? null : ledger.meter, QuotaReport.readNumbers(in));
            return QuotaReport.writeNumbers(new BodyWriter(question.length), times)
                    .bytes();
        } else if (kind != REPORTS) {
            return new byte[0];
        }
        List<Ledger> concerned = merge(in.text(), in);
        if (!concerned.isEmpty()) {
            keeper.wake();
        }
        List<QuotaReport> own = concerned.stream().map(Ledger::report).toList();
        return QuotaReport.writeAll(new BodyWriter(256), own).bytes();
    }
}
