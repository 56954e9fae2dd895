package dev.varve.redisserver.resp;

import dev.varve.http.metrics.Tally;
import dev.varve.http.net.Refusals;
import dev.varve.protocol.Problem;
import dev.varve.redis.RedisCall;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import java.util.ArrayList;
import java.util.List;

/** A pipeline that only reads. It runs on this node, as of one revision. */
sealed class ReadPipeline extends Pipeline implements ResultsReader permits StreamedRead {

    /** @param deadlineNanos is extended by the time limit of scripts, which they share */
    ReadPipeline(RespConnection connection, List<PipedCommand> commands, long deadlineNanos) {
        super(connection, commands, deadlineNanos + extraNanos(commands));
    }

    private static long extraNanos(List<PipedCommand> commands) {
        long nanos = 0;
        for (int i = 0; i < commands.size(); i++) {
            nanos = Math.max(
                    nanos, EncodedOperation.extraNanosOf(commands.get(i).direct.operations()));
        }
        return nanos;
    }

    @Override
    void start() {
        PipedCommand first = commands.getFirst();
        List<Operation> operations = isShared() ? new ArrayList<>(commands.size()) : first.direct.operations();
        for (int i = 0; i < commands.size(); i++) {
            PipedCommand command = commands.get(i);
            command.submitted = command.direct;
            if (isShared()) {
                operations.addAll(command.direct.operations());
            }
        }
        connection
                .server()
                .keys()
                .read(first.caller, operations, new ReadTerms(first.consistency, null, null, deadlineNanos), this);
    }

    @Override
    public boolean downloads() {
        return !isShared()
                && !request().silent()
                && commands.getFirst().task instanceof RedisCall
                && StreamedRead.COMMANDS.contains(request().command());
    }

    @Override
    public void lookedUp(int hits, int misses) {
        connection.loop().metrics().add(Tally.HITS, hits);
        connection.loop().metrics().add(Tally.MISSES, misses);
    }

    @Override
    public void results(List<Result> results) {
        PipedCommand first = commands.getFirst();
        if (first.watched.isEmpty()) {
            succeed(results);
        } else {
            succeedIfUnchanged(first, results);
        }
    }

    /** Checks the watched keys after the read. If they are unchanged now, they were unchanged at its moment. */
    private void succeedIfUnchanged(PipedCommand command, List<Result> results) {
        List<Condition.Unchanged> keys = command.watched.stream()
                .filter(Condition.Unchanged.class::isInstance)
                .map(Condition.Unchanged.class::cast)
                .toList();
        ReadTerms terms = new ReadTerms(command.consistency, null, null, deadlineNanos);
        connection
                .server()
                .keys()
                .areUnchanged(command.caller, keys, terms, this, hold -> succeed(hold ? results : null));
    }

    @Override
    public void failed(ServiceException failure) {
        if (failure.kind() == ServiceException.Kind.TOO_LARGE && downloads()) {
            download(failure);
        } else {
            refuse(failure);
        }
    }

    /** Goes on with a reply that is too large to be assembled. */
    void download(ServiceException tooLarge) {
        StreamedRead streamed = new StreamedRead(connection, commands, deadlineNanos);
        connection.plans().replace(streamed);
        streamed.download(tooLarge);
    }

    final void refuse(ServiceException failure) {
        refuse(Refusals.ofRead(Errors.problem(failure)));
    }

    @Override
    Problem ifLate() {
        return Refusals.deadlineExceeded();
    }
}
