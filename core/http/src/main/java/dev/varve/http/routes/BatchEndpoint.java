package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.BatchJson;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.protocol.ProblemException;
import dev.varve.protocol.Routes;
import dev.varve.sequencer.Write;
import dev.varve.service.WriteTerms;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.charset.StandardCharsets;
import java.util.BitSet;
import java.util.List;

/** The route below {@code /v1} for several changes that take effect together, if all conditions hold. */
final class BatchEndpoint {

    static final List<Endpoint> ENDPOINTS = List.of(
            Endpoint.write(Routes.BATCH, "POST", OperationKind.BATCH, BodyRule.OPERATIONS, BatchEndpoint::batch));

    private static final Problem UNMET = new Problem(
            ErrorCode.PRECONDITION_FAILED,
            "A condition of the batch does not hold: \"condition\" is its index in \"if\", counted from 0.",
            "The header ETag has the present revision of its key; without it, there is no such key. Nothing was"
                    + " changed.");

    private BatchEndpoint() {}

    private static Endpoint.Handler batch(Parameters parameters) {
        WriteTerms terms = parameters.writes();
        return (connection, request, json) -> connection.batches().begin(request, terms, json, BatchEndpoint::parse);
    }

    private static WriteAnswer parse(byte[] json, BatchBuilder batch) {
        BatchJson.parse(json, batch);
        Write write = batch.write();
        byte[] repeated = write.repeatedKey();
        if (repeated != null) {
            throw new ProblemException(
                    ErrorCode.REPEATED_KEY,
                    "The batch changes a key more than once, perhaps as part of a range: \""
                            + new String(repeated, 0, Math.min(repeated.length, 200), StandardCharsets.UTF_8) + "\".",
                    "Change each key once; nothing was changed.");
        }
        int changes = write.size();
        BitSet increments = batch.increments();
        BitSet operations = batch.operations();
        return new WriteAnswer(
                (answers, allocator, close, exchange) ->
                        results(answers, allocator, close, exchange, changes, increments, operations),
                UNMET,
                true,
                true);
    }

    private static ByteBuf results(
            AnswerWriter answers,
            ByteBufAllocator allocator,
            boolean close,
            Exchange exchange,
            int changes,
            BitSet increments,
            BitSet operations) {
        StringBuilder json = new StringBuilder(64 + 3 * changes);
        json.append("{\"revision\":\"")
                .append(answers.token(exchange.revision()))
                .append("\",\"results\":[");
        int operation = 0;
        for (int i = 0; i < changes; i++) {
            json.append(i == 0 ? "{" : ",{");
            if (increments.get(i)) {
                json.append("\"value\":\"").append(exchange.number(operation)).append('"');
            }
            json.append('}');
            operation += operations.get(i) ? 1 : 0;
        }
        return answers.results(
                allocator,
                close,
                exchange,
                AnswerWriter.utf8(json.append("]}\n").toString()));
    }
}
