package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.protocol.BatchJson;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.Problem;
import dev.varve.protocol.Routes;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.Permission;
import dev.varve.service.WriteTerms;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The route below {@code /v1} for several changes that take effect together, if all conditions hold. */
final class BatchEndpoint {

    static final List<Endpoint> ENDPOINTS =
            List.of(Endpoint.write(Routes.BATCH, "POST", OperationKind.BATCH, BodyRule.OPERATIONS, BatchEndpoint::batch)
                    .admitting(Permission.READ)); // A batch with only conditions needs no more.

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
        batch.keepOrder();
        Write write = batch.write();
        BitSet increments = batch.increments();
        return new WriteAnswer(
                (answers, allocator, close, exchange) ->
                        results(answers, allocator, close, exchange, write, increments),
                UNMET,
                true,
                true);
    }

    private static ByteBuf results(
            AnswerWriter answers,
            ByteBufAllocator allocator,
            boolean close,
            Exchange exchange,
            Write write,
            BitSet increments) {
        StringBuilder json = new StringBuilder(64 + 3 * write.size()).append('{');
        if (exchange.revision() > 0 || !write.needsLevelTen()) { // Version 0.6.0 promises one for each of its batches.
            json.append("\"revision\":\"")
                    .append(answers.token(exchange.revision()))
                    .append("\",");
        }
        json.append("\"results\":[");
        List<@Nullable Result> results = increments.isEmpty() ? List.of() : write.resultsByChange(exchange.results());
        for (int i = 0; i < write.size(); i++) {
            json.append(i == 0 ? "{" : ",{");
            if (increments.get(i)) {
                json.append("\"value\":\"")
                        .append(Objects.requireNonNull(results.get(i)).number())
                        .append('"');
            }
            json.append('}');
        }
        return answers.results(
                allocator,
                close,
                exchange,
                AnswerWriter.utf8(json.append("]}\n").toString()));
    }
}
