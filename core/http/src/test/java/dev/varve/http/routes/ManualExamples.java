package dev.varve.http.routes;

import dev.varve.http.metrics.OperationKind;
import dev.varve.service.Permission;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void route() {
        // @start region=route :
        Endpoint echo = Endpoint.read("/v1/echo", Permission.READ, OperationKind.READ, parameters -> {
            byte[] key = parameters.key();
            return (connection, request, body) -> connection.page(request, AnswerWriter.TEXT, key);
        });
        // @end
    }
}
