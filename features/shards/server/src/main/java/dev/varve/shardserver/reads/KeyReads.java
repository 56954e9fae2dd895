package dev.varve.shardserver.reads;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Caller;
import dev.varve.service.OperationsRead;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.storage.StoreException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * Takes a {@link KeyQuestion} to a replica. This node's replica answers within the call if it serves.
 * Otherwise the leader is asked, and if that fails, a task asks all replicas. One thread at a
 * time.
 */
final class KeyReads {

    private final ShardReads reads;
    private final Caller caller;
    private final ReadTerms terms;
    private final KeyQuestion question;
    private final ReadRequest reader;

    /** The size of the values for which the request has memory. */
    private int grantedBytes;

    private boolean lackedMemory;

    /** Only a question that is sent needs such an object. */
    private KeyReads(ShardReads reads, Caller caller, ReadTerms terms, KeyQuestion question) {
        this.reads = reads;
        this.caller = caller;
        this.terms = terms;
        this.question = question;
        this.reader = question.reader();
    }

    static void start(ShardReads reads, Caller caller, ReadTerms asked, KeyQuestion question) {
        try {
            ReadTerms terms = reads.inShards(asked, false);
            Descriptor shard = reads.shards.map().shardWith(question.homeKey()).descriptor();
            ShardReplica own = reads.serving(shard.id(), terms.consistency());
            if (!question.liesIn(shard)) {
                span(reads, caller, terms, question);
            } else if (own != null) {
                new RoutedReading(reads, caller, terms, own, question.reader(), question).begin(question);
            } else {
                send(reads, caller, terms, question);
            }
        } catch (StoreException | ServiceException e) {
            question.reader().failed(ServiceException.ofRead(e));
        }
    }

    /** Asks any replica. A read also comes here when this node's replica has lost its leader or the keys. */
    static void send(ShardReads reads, Caller caller, ReadTerms asked, KeyQuestion question) {
        ReadTerms terms = reads.inShards(asked, false);
        if (question.maySend(caller)) {
            new KeyReads(reads, caller, terms, question).ask(question.firstBytes());
        } else {
            span(reads, caller, terms, question);
        }
    }

    /** Reserves the memory for an answer before it is asked for. */
    private void ask(long bytes) {
        grantedBytes = (int) Math.min(bytes, Integer.MAX_VALUE);
        long memory = reader.memoryFor(grantedBytes);
        if (memory == 0) {
            askLeader();
        } else {
            reader.withMemory(memory, () -> Reading.guarded(reader, this::askLeader));
        }
    }

    /** The usual case needs no task, whose two thread switches would add about a third to the cost of a GET. */
    private void askLeader() {
        CompletableFuture<byte[]> sent = reads.replicas.sendToLeader(caller, terms, question, grantedBytes);
        Executor suspended = reader.suspend();
        var _ = sent.whenComplete((body, thrown) -> suspended.execute(() -> Reading.guarded(reader, () -> {
            ReadCodec.Answer answer = thrown == null ? ReadCodec.answer(body) : null;
            ServiceException failure = thrown == null ? null : ServiceException.ofFuture(thrown);
            if (answer != null && reads.hasUsers(answer.usersRevision())) {
                reads.shards.router().answered(answer.revision());
                tell(answer.result());
            } else if (failure == null
                    || Retries.mayPass(failure)
                    || failure.kind() == ServiceException.Kind.OVERLOADED) {
                reads.onTask(caller, reader, this::askAnyReplica);
            } else {
                failed(failure);
            }
        })));
    }

    /** Runs on a task, and returns the next step. */
    private Runnable askAnyReplica() {
        try {
            BodyReader answer = reads.replicas.ask(caller, terms, question, grantedBytes);
            return () -> tell(answer);
        } catch (ServiceException e) {
            return () -> failed(e);
        }
    }

    /** Asks for the exact size first. A large command may leave too little memory for a multiple of it. */
    private void failed(ServiceException failure) {
        long neededBytes = ReadCodec.neededBytes(failure);
        if (neededBytes > 0) {
            boolean grows = lackedMemory && question instanceof KeyQuestion.Operations;
            lackedMemory = true;
            ask(OperationsRead.bytesToTry(reader, neededBytes, grows));
        } else if (ReplicaReads.isSplit(failure) || ReplicaReads.isUnsendable(failure)) {
            span(reads, caller, terms, question);
        } else {
            reader.failed(failure);
        }
    }

    private void tell(BodyReader answer) {
        if (question.tell(answer)) {
            return;
        } else if (question instanceof KeyQuestion.Operations operations && !operations.areComplete()) {
            start(reads, caller, terms, operations.completed());
        } else {
            span(reads, caller, terms, question);
        }
    }

    private static void span(ShardReads reads, Caller caller, ReadTerms terms, KeyQuestion question) {
        question.span(new RoutedReading(reads, caller, terms, reads.served.replica(), question.reader(), null));
    }
}
